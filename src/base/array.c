/* SPDX-License-Identifier: MIT */
/* array.c -- arrays that grow; see array.h. */
#include "array.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"

#define EXTENDED_CAPACITY_MIN 64u

bool array_grow(void *items, size_t *capacity, size_t count, size_t capacity_min, size_t item_bytes)
{
    size_t larger, bytes;
    void *memory;

    assert(count > *capacity);
    if (ckd_mul(&larger, *capacity, 2))
        return false;
    larger = (size_t)max_u64(max_u64(count, capacity_min), larger);
    if (ckd_mul(&bytes, larger, item_bytes))
        return false;
    memcpy(&memory, items, sizeof(memory));
    memory = realloc(memory, bytes);
    if (memory == NULL)
        return false;
    memcpy(items, &memory, sizeof(memory));
    *capacity = larger;
    return true;
}

bool array_grow_u32(void *items, uint32_t *capacity, size_t count, size_t capacity_min,
                    size_t item_bytes)
{
    size_t wide = *capacity;

    if (max_u64(max_u64(count, capacity_min), 2 * (uint64_t)*capacity) > UINT32_MAX ||
        !array_grow(items, &wide, count, capacity_min, item_bytes))
        return false;
    *capacity = (uint32_t)wide;
    return true;
}

void array_extend(void *items, size_t *capacity, size_t count, size_t item_bytes)
{
    size_t before = *capacity;
    bool has_memory = array_grow(items, capacity, count, EXTENDED_CAPACITY_MIN, item_bytes);
    char *memory;

    assert(has_memory);
    memcpy(&memory, items, sizeof(memory));
    memset(memory + before * item_bytes, 0, (*capacity - before) * item_bytes);
}
