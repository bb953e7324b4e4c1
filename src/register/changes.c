/* SPDX-License-Identifier: MIT */
/* changes.c -- a ring of the versions that this node has recently voted for or learned; see
 * changes.h. */
#include "changes.h"

#include <assert.h>
#include <stdlib.h>

#define CAPACITY_MIN 16u

const struct change *changes_at(const struct changes *changes, uint64_t position)
{
    assert(position >= changes->first && position < changes->end);
    return &changes->ring[position & (changes->capacity - 1)];
}

static void changes_drop_oldest(struct changes *changes)
{
    decree_value_unref(changes_at(changes, changes->first)->name);
    changes->first++;
}

void changes_drop(struct changes *changes, uint64_t position)
{
    assert(position <= changes->end);
    while (changes->first < position)
        changes_drop_oldest(changes);
    if (changes->first < changes->end)
        return;
    free(changes->ring);
    changes->ring = NULL;
    changes->capacity = 0;
}

void changes_release(struct changes *changes)
{
    changes_drop(changes, changes->end);
}

static bool changes_grow(struct changes *changes)
{
    uint32_t capacity = changes->capacity == 0 ? CAPACITY_MIN : 2 * changes->capacity;
    struct change *ring = capacity > changes->capacity_max ? NULL
                                                           : malloc(capacity * sizeof(*ring));

    if (ring == NULL)
        return false;
    for (uint64_t position = changes->first; position < changes->end; position++)
        ring[position & (capacity - 1)] = *changes_at(changes, position);
    free(changes->ring);
    changes->ring = ring;
    changes->capacity = capacity;
    return true;
}

void changes_add(struct changes *changes, const struct cell *cell, uint64_t version)
{
    if (changes->end - changes->first == changes->capacity && !changes_grow(changes)) {
        if (changes->capacity == 0) {
            changes->first = ++changes->end;
            return;
        }
        changes_drop_oldest(changes);
    }
    changes->ring[changes->end++ & (changes->capacity - 1)] = (struct change){
        .name = decree_value_ref(cell->name), .version = version};
}
