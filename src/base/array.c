/* SPDX-License-Identifier: MIT */
/* array.c -- arrays that grow; see array.h. */
#include "array.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"

#define EXTENDED_ROOM_MIN 64u

bool array_grow(void *items, size_t *room, size_t count, size_t room_min, size_t item_bytes)
{
    size_t larger, bytes;
    void *memory;

    assert(count > *room);
    if (ckd_mul(&larger, *room, 2))
        return false;
    larger = (size_t)max_u64(max_u64(count, room_min), larger);
    if (ckd_mul(&bytes, larger, item_bytes))
        return false;
    memcpy(&memory, items, sizeof(memory));
    memory = realloc(memory, bytes);
    if (memory == NULL)
        return false;
    memcpy(items, &memory, sizeof(memory));
    *room = larger;
    return true;
}

bool array_grow_u32(void *items, uint32_t *room, size_t count, size_t room_min, size_t item_bytes)
{
    size_t wide = *room;

    if (max_u64(max_u64(count, room_min), 2 * (uint64_t)*room) > UINT32_MAX ||
        !array_grow(items, &wide, count, room_min, item_bytes))
        return false;
    *room = (uint32_t)wide;
    return true;
}

void array_extend(void *items, size_t *room, size_t count, size_t item_bytes)
{
    size_t before = *room;
    bool has_memory = array_grow(items, room, count, EXTENDED_ROOM_MIN, item_bytes);
    char *memory;

    assert(has_memory);
    memcpy(&memory, items, sizeof(memory));
    memset(memory + before * item_bytes, 0, (*room - before) * item_bytes);
}
