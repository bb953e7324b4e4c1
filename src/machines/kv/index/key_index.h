/* SPDX-License-Identifier: MIT */
/* key_index.h -- the revisions of one key, oldest first, as positions in the store.
 *
 * The revisions form generations. A generation runs from the put that creates the key to the
 * tombstone that deletes it, and a later put begins the next generation. The records store
 * create_revision and version, so a key_index only has to know which revisions are tombstones.
 *
 * Most keys have only one revision, so a key_index is a single word:
 *
 *   bit 0 clear   bits 3..63 the position of the only revision
 *   bit 0 set     with bits 0 to 2 cleared, the address of the list of all revisions
 *   bit 1         the latest revision is a tombstone: the key is deleted
 *   bit 2         the key is doomed: deleted too, but its tombstone comes later (deletion.c)
 */
#ifndef DECREE_KV_KEY_INDEX_H
#define DECREE_KV_KEY_INDEX_H

#include <stdint.h>

#include "allocator.h"
#include "store.h"

struct key_index {
    uint64_t word;
};

/* A mark is the entry for one revision in a key_index. It is (position << KEY_INDEX_SHIFT), plus
 * KEY_INDEX_DELETED if the revision is a tombstone. */
#define KEY_INDEX_LIST 1u
#define KEY_INDEX_DELETED 2u
#define KEY_INDEX_DOOMED 4u
#define KEY_INDEX_SHIFT 3u

/* Makes the key_index of a key whose first revision is the put at this position. */
struct key_index key_index_make(uint64_t position);

/* Marks the key's only revision as a tombstone. A compaction may leave a key in that state. */
void key_index_bury(struct key_index *key_index);

/* Frees the list of revisions, if the key has one. */
void key_index_release(struct key_index *key_index, struct allocator *allocator);

/* Adds the next revision. */
void key_index_append(struct key_index *key_index, struct allocator *allocator, uint64_t position,
                      bool tombstone);

/* Adds the tombstone of a key that key_index_doom() has marked as deleted. The key may have got
 * newer revisions meanwhile; the tombstone is then inserted before them. */
void key_index_bury_doomed(struct key_index *key_index, struct allocator *allocator,
                           uint64_t position);

/* Returns the position of the latest revision, which may be a put or a tombstone. */
uint64_t key_index_last(struct key_index key_index);

/* These prefetch what key_index_last() reads: the head of the list of revisions, and the list's
 * last entry. key_index_prefetch_last() reads the head, so call key_index_prefetch() some time
 * before it. */
void key_index_prefetch(struct key_index key_index);
void key_index_prefetch_last(struct key_index key_index);

/* Finds the put that gave the key its value at the moment that `horizon` describes (store.h).
 * Returns false if the key did not exist then. */
bool key_index_get(struct key_index key_index, const struct store *store,
                   const struct horizon *horizon, uint64_t *ret_position);

/* Returns how many revisions the key had at the moment that `horizon` describes. If it had any,
 * *ret_last is the position of the last one, and *ret_tombstone says whether that is a
 * tombstone. */
uint32_t key_index_count(struct key_index key_index, const struct store *store,
                         const struct horizon *horizon, uint64_t *ret_last, bool *ret_tombstone);

/* Returns the position of the revision with this index. The oldest has the index 0. */
uint64_t key_index_at(struct key_index key_index, uint32_t at);
uint32_t key_index_size(struct key_index key_index);

/* Drops the oldest revisions; at least one stays. */
void key_index_drop(struct key_index *key_index, struct allocator *allocator, uint32_t count);

/* Returns the mark of the revision at this position, or NULL if the key has no such revision. The
 * result is for key_index_move(), and is valid until the key_index changes. */
uint64_t *key_index_find(struct key_index *key_index, uint64_t position);

/* Notes that the revision's record has moved to this position. */
void key_index_move(uint64_t *mark, uint64_t position);

/* Returns the marks of all revisions, oldest first. They are valid until the key_index changes. If
 * there is only one, it may have KEY_INDEX_DOOMED too. */
const uint64_t *key_index_marks(const struct key_index *key_index, uint32_t *ret_count);

/* Makes a key_index with room for `count` revisions, at least 2, which key_index_load() then adds.
 * `tombstone` says whether the latest is a tombstone. */
struct key_index key_index_reserve(struct allocator *allocator, uint32_t count, bool tombstone);

/* Adds the next revision to a key_index from key_index_reserve(). Returns false if the mark is
 * invalid or out of order. *ret_complete says whether all revisions are there now. */
bool key_index_load(struct key_index key_index, uint64_t mark, bool *ret_complete);

/* Returns true if the key exists now. */
static inline bool key_index_alive(struct key_index key_index)
{
    return (key_index.word & (KEY_INDEX_DELETED | KEY_INDEX_DOOMED)) == 0;
}

/* Marks a live key as deleted, before its tombstone is written. Such a key is called doomed. Returns
 * false, and changes nothing, if the key is not live. */
static inline bool key_index_doom(struct key_index *key_index)
{
    bool is_alive = key_index_alive(*key_index);

    key_index->word |= (uint64_t)is_alive * KEY_INDEX_DOOMED;
    return is_alive;
}

static inline bool key_index_is_doomed(struct key_index key_index)
{
    return (key_index.word & KEY_INDEX_DOOMED) != 0;
}

#endif
