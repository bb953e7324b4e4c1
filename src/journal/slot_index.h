/* SPDX-License-Identifier: MIT */
/* slot_index.h -- maps each slot to the position of its last accept record in the journal.
 *
 * Slots are dense, so the index is an array in chunks, with 8 bytes for each slot. If memory runs
 * out, or a slot is absurdly far from the others, the index does not find that slot. It never
 * returns a wrong position. Chunks are freed when the journal is cut, so the array is only as long
 * as the journal.
 */
#ifndef DECREE_STORE_SLOT_INDEX_H
#define DECREE_STORE_SLOT_INDEX_H

#include <decree/paxos.h>

#define SLOT_INDEX_CHUNK_SLOTS 4096u

struct slot_index {
    /* An array of chunks. A slot's position is in chunks[slot / SLOT_INDEX_CHUNK_SLOTS -
     * first_chunk]. An entry is NULL if its chunk has no slots. */
    uint64_t **chunks;
    /* The number of the chunk in chunks[0]. Lookups find no slot of an earlier chunk. */
    uint64_t first_chunk;
    uint64_t chunk_count;
    /* The journal before this position is deleted, so lookups return no earlier position. */
    uint64_t lowest;
    /* The chunk that begins at slot 0 grows on demand. It now has room for this many slots. */
    uint32_t low_slots;
};

/* Frees the index. A zeroed struct is an empty index. */
void slot_index_release(struct slot_index *index);

/* These set and return the position of a slot. 0 means that the index has none. */
void slot_index_set(struct slot_index *index, decree_slot slot, uint64_t position);
uint64_t slot_index_get(const struct slot_index *index, decree_slot slot);

/* Forgets all positions below `position`, because that part of the journal was deleted. */
void slot_index_cut(struct slot_index *index, uint64_t position);

#endif
