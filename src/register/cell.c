/* SPDX-License-Identifier: MIT */
/* cell.c -- see cell.h. */
#include "cell.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "ballot.h"

/* These constants estimate the memory that is used in addition to keys and values. They are the
 * same on all platforms, because they decide when a simulated node takes a checkpoint. */
#define CELL_BYTES 384u
#define ENTRY_BYTES 96u
/* The memory estimate for a vote is this many bytes plus the size of its key, because the vote's
 * journal record repeats the key. */
#define VOTE_BYTES 48u

static uint64_t cell_vote_bytes(const struct cell *cell, const struct decree_value *value)
{
    return value == NULL ? 0 : (uint64_t)VOTE_BYTES + cell->name->size + value->size;
}

static void cell_drop_value(struct cell *cell, struct decree_value *value)
{
    assert(*cell->kept_bytes >= cell_vote_bytes(cell, value));
    *cell->kept_bytes -= cell_vote_bytes(cell, value);
    decree_value_unref(value);
}

struct cell *cell_new(struct decree_register_key key, uint64_t hash, uint64_t *kept_bytes)
{
    struct cell *cell = calloc(1, sizeof(*cell));

    assert(key.size > 0);
    if (cell == NULL)
        return NULL;
    cell->name = decree_value_copy(key.data, key.size);
    if (cell->name == NULL) {
        free(cell);
        return NULL;
    }
    cell->entry.hash = hash;
    cell->kept_bytes = kept_bytes;
    cell->first = 1;
    *kept_bytes += CELL_BYTES + key.size;
    return cell;
}

void cell_free(struct cell *cell)
{
    if (cell == NULL)
        return;
    for (uint32_t i = 0; i < cell->count; i++)
        cell_drop_value(cell, cell->versions[cell->start + i].value);
    *cell->kept_bytes -= CELL_BYTES + cell->name->size + (uint64_t)cell->count * ENTRY_BYTES;
    decree_value_unref(cell->name);
    free(cell->versions);
    free(cell);
}

bool cell_has_name(const struct cell *cell, struct decree_register_key key)
{
    return cell->name->size == key.size && memcmp(cell->name->data, key.data, key.size) == 0;
}

bool cell_is_empty(const struct cell *cell)
{
    return cell->count == 0 && cell->first == 1 && cell->counter == 0 &&
           ballot_is_bottom(cell->promised) && cell->appends.head == NULL &&
           cell->others.head == NULL && cell->unannounced == 0 && cell->first_wanted == 0 &&
           cell->cursors == 0;
}

/* Returns how many entries of the cell are below `version`. The search first guesses the position
 * that the version has if no version is missing. */
static uint32_t cell_rank(const struct cell *cell, uint64_t version)
{
    const struct cell_version *versions;
    uint32_t low = 0, high = cell->count;

    if (cell->count == 0)
        return 0;
    versions = cell->versions + cell->start;
    if (version <= versions[0].version)
        return 0;
    if (version > versions[high - 1].version)
        return high;
    if (version - versions[0].version < high) {
        uint32_t guess = (uint32_t)(version - versions[0].version);

        if (versions[guess].version == version)
            return guess;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (versions[middle].version < version)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct cell_version *cell_find(const struct cell *cell, uint64_t version)
{
    uint32_t rank = cell_rank(cell, version);
    struct cell_version *found;

    if (rank == cell->count)
        return NULL;
    found = cell->versions + cell->start + rank;
    return found->version == version ? found : NULL;
}

const struct cell_version *cell_from(const struct cell *cell, uint64_t version)
{
    uint32_t rank = cell_rank(cell, version);

    return rank == cell->count ? NULL : cell->versions + cell->start + rank;
}

const struct cell_version *cell_below(const struct cell *cell, uint64_t version)
{
    uint32_t rank = cell_rank(cell, version);

    return rank == 0 ? NULL : cell->versions + cell->start + rank - 1;
}

/* Makes room for one more entry at the end of cell->versions. If half of the array is unused, the
 * entries move to its front. Returns false if memory runs out. */
static bool cell_make_room(struct cell *cell)
{
    if (cell->start + cell->count < cell->room)
        return true;
    if (cell->start > cell->count) {
        memmove(cell->versions, cell->versions + cell->start,
                cell->count * sizeof(*cell->versions));
        cell->start = 0;
        return true;
    }
    return ARRAY_RESERVE(cell->versions, cell->room, cell->start + cell->count + 1, 1);
}

struct cell_version *cell_make(struct cell *cell, uint64_t version)
{
    uint32_t rank = cell_rank(cell, version);
    struct cell_version *made = cell_find(cell, version);

    assert(version >= cell->first);
    if (made != NULL)
        return made;
    if (!cell_make_room(cell))
        return NULL;
    made = cell->versions + cell->start + rank;
    assert(cell->start + cell->count < cell->room);
    assert(rank == 0 || made[-1].version < version);
    assert(rank == cell->count || made->version > version);
    memmove(made + 1, made, (cell->count - rank) * sizeof(*made));
    *made = (struct cell_version){.version = version};
    cell->count++;
    *cell->kept_bytes += ENTRY_BYTES;
    return made;
}

uint64_t cell_next(const struct cell *cell, uint64_t version)
{
    for (uint32_t i = cell_rank(cell, version + 1); i < cell->count; i++)
        if (cell_version_is_filled(&cell->versions[cell->start + i]))
            return cell->versions[cell->start + i].version;
    return 0;
}

struct decree_ballot cell_promised(const struct cell *cell, uint64_t version)
{
    const struct cell_version *found = cell_find(cell, version);

    if (found != NULL && ballot_compare(found->promised, cell->promised) > 0)
        return found->promised;
    return cell->promised;
}

void cell_promise(struct cell *cell, struct cell_version *version, bool wide,
                  struct decree_ballot ballot)
{
    struct decree_ballot *promised = wide ? &cell->promised : &version->promised;

    assert(wide || version != NULL);
    if (ballot_compare(ballot, *promised) > 0)
        *promised = ballot;
}

static uint64_t cell_filled_below(const struct cell *cell, const struct cell_version *version)
{
    while (version != NULL && !cell_version_is_filled(version))
        version = cell_before(cell, version);
    return version == NULL ? 0 : version->version;
}

void cell_vote(struct cell *cell, struct cell_version *version, struct decree_ballot ballot,
               struct decree_register_mark mark, struct decree_value *value)
{
    assert(value != NULL);
    assert(!ballot_is_bottom(ballot));
    assert(ballot_is_bottom(version->voted) == (version->value == NULL));
    decree_value_ref(value);
    *cell->kept_bytes += cell_vote_bytes(cell, value);
    if (version->version <= cell->chosen) {
        cell->filled -= cell_version_is_filled(version);
        cell->filled += !mark_is_blank(mark);
    }
    cell_drop_value(cell, version->value);
    version->value = value;
    version->voted = ballot;
    version->mark = mark;
    if (mark_is_named(mark) && version->version > cell->named)
        cell->named = version->version;
    if (!mark_is_blank(mark) && version->version > cell->latest)
        cell->latest = version->version;
    else if (mark_is_blank(mark) && version->version == cell->latest)
        cell->latest = cell_filled_below(cell, version);
}

void cell_decide(struct cell *cell, struct cell_version *version)
{
    assert(version->value != NULL);
    version->decided = true;
    for (const struct cell_version *at = version; at != NULL && at->version > cell->chosen;
         at = cell_before(cell, at))
        cell->filled += cell_version_is_filled(at);
    if (version->version > cell->chosen)
        cell->chosen = version->version;
    assert(cell->filled <= cell->count);
}

/* Shrinks the array of versions when three quarters of it are unused. */
static void cell_shrink(struct cell *cell)
{
    struct cell_version *versions;

    if (cell->count == 0 || cell->count > cell->room / 4)
        return;
    memmove(cell->versions, cell->versions + cell->start, cell->count * sizeof(*versions));
    cell->start = 0;
    versions = realloc(cell->versions, cell->count * sizeof(*versions));
    if (versions == NULL)
        return;
    cell->versions = versions;
    cell->room = cell->count;
}

void cell_compact(struct cell *cell, uint64_t first)
{
    assert(first <= cell->chosen);
    while (cell->count > 0 && cell->versions[cell->start].version < first) {
        cell->filled -= cell_version_is_filled(&cell->versions[cell->start]);
        cell_drop_value(cell, cell->versions[cell->start].value);
        cell->start++;
        cell->count--;
        *cell->kept_bytes -= ENTRY_BYTES;
    }
    assert(cell->filled <= cell->count);
    assert(cell->chosen == 0 || cell->count > 0);
    cell_shrink(cell);
    if (first > cell->first)
        cell->first = first;
}

uint64_t cell_keep_from(const struct cell *cell, uint64_t keep)
{
    uint64_t version = 0;

    if (keep == 0 || cell->filled <= keep)
        return cell->first;
    for (uint32_t left = cell->filled; left >= keep; left--)
        version = cell_next(cell, version);
    return version;
}
