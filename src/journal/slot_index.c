/* SPDX-License-Identifier: MIT */
/* slot_index.c -- maps slots to positions in the journal; see slot_index.h. */
#include "slot_index.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A slot is not indexed if it lies more than this many chunks ahead. That many chunks hold 67
 * million slots. */
#define CHUNKS_AHEAD_MAX 16384u
/* An empty index leaves room for this many chunks before its first slot, because slots arrive
 * nearly in order, but not quite. */
#define CHUNKS_BEFORE 16u

void slot_index_release(struct slot_index *index)
{
    for (uint64_t i = 0; i < index->chunk_count; i++)
        free(index->chunks[i]);
    free(index->chunks);
    *index = (struct slot_index){.chunks = NULL};
}

/* Grows the array `chunks` until it has the index `place`. */
static bool slot_index_grow(struct slot_index *index, uint64_t place)
{
    uint64_t count = index->chunk_count < 64 ? 64 : index->chunk_count;
    uint64_t **chunks;

    if (place - index->chunk_count > CHUNKS_AHEAD_MAX)
        return false;
    while (count <= place)
        count *= 2;
    chunks = realloc(index->chunks, (size_t)count * sizeof(*chunks));
    if (chunks == NULL)
        return false;
    memset(chunks + index->chunk_count, 0, (size_t)(count - index->chunk_count) * sizeof(*chunks));
    index->chunks = chunks;
    index->chunk_count = count;
    return true;
}

/* The first chunk grows in steps, to save memory: a process may have thousands of short logs. */
static bool slot_index_grow_low(struct slot_index *index, decree_slot slot)
{
    uint32_t count = 64;
    uint64_t *chunk;

    assert(index->first_chunk == 0);
    assert(slot < SLOT_INDEX_CHUNK_SLOTS);
    while (count <= slot)
        count *= 4;
    if ((chunk = realloc(index->chunks[0], count * sizeof(*chunk))) == NULL)
        return false;
    memset(chunk + index->low_slots, 0, (count - index->low_slots) * sizeof(*chunk));
    index->chunks[0] = chunk;
    index->low_slots = count;
    return true;
}

static uint32_t chunk_slots(const struct slot_index *index, uint64_t place)
{
    return index->first_chunk + place == 0 ? index->low_slots : SLOT_INDEX_CHUNK_SLOTS;
}

void slot_index_set(struct slot_index *index, decree_slot slot, uint64_t position)
{
    uint64_t chunk = slot / SLOT_INDEX_CHUNK_SLOTS, place;

    assert(slot > 0);
    assert(position > 0);
    if (index->chunk_count == 0)
        index->first_chunk = chunk > CHUNKS_BEFORE ? chunk - CHUNKS_BEFORE : 0;
    if (chunk < index->first_chunk)
        return;
    place = chunk - index->first_chunk;
    if (place >= index->chunk_count && !slot_index_grow(index, place))
        return;
    if (chunk == 0 && slot >= index->low_slots && !slot_index_grow_low(index, slot))
        return;
    if (index->chunks[place] == NULL) {
        index->chunks[place] = calloc(SLOT_INDEX_CHUNK_SLOTS, sizeof(uint64_t));
        if (index->chunks[place] == NULL)
            return;
    }
    index->chunks[place][slot % SLOT_INDEX_CHUNK_SLOTS] = position;
}

uint64_t slot_index_get(const struct slot_index *index, decree_slot slot)
{
    /* For a slot before first_chunk, this wraps around to a huge number. */
    uint64_t place = slot / SLOT_INDEX_CHUNK_SLOTS - index->first_chunk;
    uint64_t position;

    if (place >= index->chunk_count || index->chunks[place] == NULL ||
        slot % SLOT_INDEX_CHUNK_SLOTS >= chunk_slots(index, place))
        return 0;
    position = index->chunks[place][slot % SLOT_INDEX_CHUNK_SLOTS];
    return position < index->lowest ? 0 : position;
}

static bool chunk_is_cut(const uint64_t *chunk, uint32_t slots, uint64_t lowest)
{
    for (uint32_t i = 0; chunk != NULL && i < slots; i++)
        if (chunk[i] >= lowest)
            return false;
    return true;
}

void slot_index_cut(struct slot_index *index, uint64_t position)
{
    uint64_t gone = 0, last = index->chunk_count;

    assert(position >= index->lowest);
    index->lowest = position;
    while (last > 0 && index->chunks[last - 1] == NULL)
        last--;
    while (gone < last && chunk_is_cut(index->chunks[gone], chunk_slots(index, gone), position))
        free(index->chunks[gone++]);
    /* If no chunk is left, the index starts afresh. The next slots may be far ahead, for example
     * after a peer's state was loaded. */
    if (gone == last) {
        free(index->chunks);
        *index = (struct slot_index){.lowest = position};
        return;
    }
    if (gone == 0)
        return;
    index->chunk_count -= gone;
    index->first_chunk += gone;
    memmove(index->chunks, index->chunks + gone,
            (size_t)index->chunk_count * sizeof(*index->chunks));
}
