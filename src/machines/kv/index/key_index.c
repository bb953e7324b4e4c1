/* SPDX-License-Identifier: MIT */
/* key_index.c -- stores a key's only revision in one word, and several revisions in a list that
 * grows by half.
 *
 * A list holds a "mark" for each revision: position << 3, plus 2 for a tombstone. A key with only
 * one revision stores its mark directly in the word. Positions are ordered by revision, and so are
 * marks. So binary search finds the key's state at a given revision.
 */
#include "key_index.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#define LIST KEY_INDEX_LIST
#define DELETED KEY_INDEX_DELETED
#define DOOMED KEY_INDEX_DOOMED
#define TAGS ((uint64_t)(LIST | DELETED | DOOMED))
#define POSITION_SHIFT KEY_INDEX_SHIFT

struct revisions {
    uint32_t count, capacity;
    uint64_t marks[];
};

static uint64_t mark_make(uint64_t position, bool tombstone)
{
    assert(position >> STORE_POSITION_BITS == 0);
    return position << POSITION_SHIFT | (tombstone ? DELETED : 0u);
}

static size_t revisions_size(uint32_t capacity)
{
    return offsetof(struct revisions, marks) + capacity * sizeof(uint64_t);
}

static struct revisions *list_of(struct key_index key_index)
{
    assert((key_index.word & LIST) != 0);
    return (struct revisions *)(uintptr_t)(key_index.word & ~TAGS);
}

struct key_index key_index_make(uint64_t position)
{
    return (struct key_index){mark_make(position, false)};
}

void key_index_bury(struct key_index *key_index)
{
    assert((key_index->word & TAGS) == 0);
    key_index->word |= DELETED;
}

void key_index_release(struct key_index *key_index, struct allocator *allocator)
{
    if ((key_index->word & LIST) != 0)
        allocator_free(allocator, list_of(*key_index),
                       revisions_size(list_of(*key_index)->capacity));
    key_index->word = 0;
}

/* Returns the key's list of revisions, with room for one more. If the key has no list yet, it is
 * made from the only revision. */
static struct revisions *list_grow(struct key_index key_index, struct allocator *allocator)
{
    struct revisions *list = NULL;
    uint32_t capacity = 2;

    if ((key_index.word & LIST) != 0) {
        list = list_of(key_index);
        if (list->count < list->capacity)
            return list;
        assert(list->capacity < UINT32_MAX / 2);
        capacity = list->capacity < 8 ? 2 * list->capacity : list->capacity + list->capacity / 2;
        list = allocator_resize(allocator, list, revisions_size(list->capacity),
                                revisions_size(capacity));
    } else {
        list = allocator_new(allocator, revisions_size(capacity));
        list->count = 1;
        list->marks[0] = key_index.word & ~(uint64_t)DOOMED;
    }
    list->capacity = capacity;
    return list;
}

void key_index_append(struct key_index *key_index, struct allocator *allocator, uint64_t position,
                      bool tombstone)
{
    struct revisions *list = list_grow(*key_index, allocator);

    assert(list->count < list->capacity);
    assert(list->marks[list->count - 1] >> POSITION_SHIFT < position);
    assert(((uintptr_t)list & TAGS) == 0);
    list->marks[list->count++] = mark_make(position, tombstone);
    key_index->word = (uint64_t)(uintptr_t)list | LIST | (tombstone ? DELETED : 0u);
}

/* If the key was put again after the deletion, its flags stay as they are. A second deletion may
 * have marked the key as doomed since that put. */
void key_index_bury_doomed(struct key_index *key_index, struct allocator *allocator,
                           uint64_t position)
{
    struct revisions *list = list_grow(*key_index, allocator);
    uint64_t tags = key_index->word & (DELETED | DOOMED);
    uint32_t at = list->count;

    assert(list->count < list->capacity);
    while (at > 0 && list->marks[at - 1] >> POSITION_SHIFT > position)
        at--;
    assert(at > 0); /* the deleted put precedes its tombstone */
    if (at == list->count)
        tags = DELETED;
    memmove(list->marks + at + 1, list->marks + at, (list->count - at) * sizeof(list->marks[0]));
    list->marks[at] = mark_make(position, true);
    list->count++;
    key_index->word = (uint64_t)(uintptr_t)list | LIST | tags;
}

uint64_t key_index_last(struct key_index key_index)
{
    if ((key_index.word & LIST) == 0)
        return key_index.word >> POSITION_SHIFT;
    assert(list_of(key_index)->count > 0);
    return list_of(key_index)->marks[list_of(key_index)->count - 1] >> POSITION_SHIFT;
}

void key_index_prefetch(struct key_index key_index)
{
    if ((key_index.word & LIST) != 0)
        __builtin_prefetch(list_of(key_index));
}

void key_index_prefetch_last(struct key_index key_index)
{
    if ((key_index.word & LIST) != 0)
        __builtin_prefetch(&list_of(key_index)->marks[list_of(key_index)->count - 1]);
}

/* Returns how many of these `count` revisions of a key existed at the moment that `horizon`
 * describes. */
static uint32_t marks_visible(const uint64_t *marks, uint32_t count, const struct store *store,
                              const struct horizon *horizon)
{
    uint32_t low = 0, high = count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (store_visible(store, horizon, marks[middle] >> POSITION_SHIFT))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the key's marks, one word for each revision, and their number in *ret_count. A single
 * mark is stored in the key_index itself. */
static uint64_t *marks_of(struct key_index *key_index, uint32_t *ret_count)
{
    *ret_count = 1;
    if ((key_index->word & LIST) == 0)
        return &key_index->word;
    *ret_count = list_of(*key_index)->count;
    return list_of(*key_index)->marks;
}

uint32_t key_index_count(struct key_index key_index, const struct store *store,
                         const struct horizon *horizon, uint64_t *ret_last, bool *ret_tombstone)
{
    uint32_t count;
    const uint64_t *marks = marks_of(&key_index, &count);
    uint32_t visible = marks_visible(marks, count, store, horizon);

    if (visible > 0) {
        *ret_last = marks[visible - 1] >> POSITION_SHIFT;
        *ret_tombstone = (marks[visible - 1] & DELETED) != 0;
    }
    return visible;
}

bool key_index_get(struct key_index key_index, const struct store *store,
                   const struct horizon *horizon, uint64_t *ret_position)
{
    bool tombstone;

    return key_index_count(key_index, store, horizon, ret_position, &tombstone) > 0 && !tombstone;
}

uint32_t key_index_size(struct key_index key_index)
{
    uint32_t count;

    (void)marks_of(&key_index, &count);
    return count;
}

uint64_t key_index_at(struct key_index key_index, uint32_t at)
{
    uint32_t count;
    const uint64_t *marks = marks_of(&key_index, &count);

    assert(at < count);
    return marks[at] >> POSITION_SHIFT;
}

void key_index_drop(struct key_index *key_index, struct allocator *allocator, uint32_t count)
{
    struct revisions *list;
    uint64_t last;

    if (count == 0)
        return;
    list = list_of(*key_index);
    assert(count < list->count);
    list->count -= count;
    memmove(list->marks, list->marks + count, list->count * sizeof(list->marks[0]));
    last = list->marks[0];
    if (list->count > 1)
        return;
    allocator_free(allocator, list, revisions_size(list->capacity));
    key_index->word = last;
}

uint64_t *key_index_find(struct key_index *key_index, uint64_t position)
{
    uint32_t low = 0, high;
    uint64_t *marks = marks_of(key_index, &high);
    uint32_t count = high;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (marks[middle] >> POSITION_SHIFT < position)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && marks[low] >> POSITION_SHIFT == position ? &marks[low] : NULL;
}

void key_index_move(uint64_t *mark, uint64_t position)
{
    assert((*mark & LIST) == 0);
    *mark = mark_make(position, (*mark & DELETED) != 0);
}

const uint64_t *key_index_marks(const struct key_index *key_index, uint32_t *ret_count)
{
    const struct revisions *list;

    *ret_count = 1;
    if ((key_index->word & LIST) == 0)
        return &key_index->word;
    list = list_of(*key_index);
    *ret_count = list->count;
    return list->marks;
}

/* ---- loading ---- */

struct key_index key_index_reserve(struct allocator *allocator, uint32_t count, bool tombstone)
{
    struct revisions *list = allocator_new(allocator, revisions_size(count));

    assert(count >= 2);
    assert(((uintptr_t)list & TAGS) == 0);
    list->count = 0;
    list->capacity = count;
    return (struct key_index){(uint64_t)(uintptr_t)list | LIST | (tombstone ? DELETED : 0u)};
}

bool key_index_load(struct key_index key_index, uint64_t mark, bool *ret_complete)
{
    struct revisions *list = list_of(key_index);

    assert(list->count < list->capacity);
    if ((mark & (LIST | DOOMED)) != 0 ||
        (list->count > 0 &&
         list->marks[list->count - 1] >> POSITION_SHIFT >= mark >> POSITION_SHIFT))
        return false;
    list->marks[list->count++] = mark;
    *ret_complete = list->count == list->capacity;
    return !*ret_complete || (mark & DELETED) == (key_index.word & DELETED);
}
