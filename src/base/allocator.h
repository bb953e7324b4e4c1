/* SPDX-License-Identifier: MIT */
/* allocator.h -- an allocator that never fails, as for all memory of machines/kv/. It counts the bytes, and calls a
 * function when memory runs out. Callers know the sizes of their blocks, so blocks have no
 * headers. */
#ifndef DECREE_BASE_ALLOCATOR_H
#define DECREE_BASE_ALLOCATOR_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

struct allocator {
    void *context;
    void *(*resize)(void *context, void *memory, size_t size);
    /* If this is NULL, running out of memory fails an assertion. */
    void (*out_of_memory)(void *context, size_t size);
    uint64_t bytes; /* the total size of all blocks that are allocated now */
};

static inline void *libc_resize(void *, void *memory, size_t size)
{
    if (size > 0)
        return realloc(memory, size);
    free(memory);
    return NULL;
}

/* Resizes memory from old_size to new_size bytes. To allocate, pass NULL and an old_size of 0.
 * Never returns NULL. */
static inline void *allocator_resize(struct allocator *allocator, void *memory, size_t old_size,
                                     size_t new_size)
{
    void *resized;

    assert(new_size > 0);
    resized = allocator->resize(allocator->context, memory, new_size);
    if (resized == NULL && allocator->out_of_memory != NULL)
        allocator->out_of_memory(allocator->context, new_size);
    assert(resized != NULL && "out of memory: a replica cannot go on");
    allocator->bytes += (uint64_t)new_size - old_size;
    return resized;
}

static inline void *allocator_new(struct allocator *allocator, size_t size)
{
    return allocator_resize(allocator, NULL, 0, size);
}

/* Doubles the capacity of an array. *capacity is a number of elements, not of bytes. */
static inline void *allocator_grow(struct allocator *allocator, void *array, size_t *capacity,
                                   size_t element_size)
{
    size_t old_capacity = *capacity;

    *capacity = old_capacity == 0 ? 4 : 2 * old_capacity;
    return allocator_resize(allocator, array, old_capacity * element_size,
                            *capacity * element_size);
}

/* Frees a block of this size. NULL is allowed. */
static inline void allocator_free(struct allocator *allocator, void *memory, size_t size)
{
    if (memory == NULL)
        return;
    assert(allocator->bytes >= size);
    allocator->bytes -= size;
    (void)allocator->resize(allocator->context, memory, 0);
}

#endif
