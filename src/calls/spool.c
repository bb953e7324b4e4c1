/* SPDX-License-Identifier: MIT */
/* spool.c -- buffers the part of an answer that its client has not read yet; see spool.h. */
#include "spool.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"

#define SPOOL_BLOCK_BYTES (((size_t)16 << 10) - sizeof(struct spool_block))

void *spool_heap_resize(const struct allocator *heap, void *block, size_t size)
{
    if (heap != NULL)
        return heap->resize(heap->context, block, size);
    return libc_resize(NULL, block, size);
}

/* The first block has no spare room, because many spools have only a few bytes of their own. */
static struct spool_block *spool_add_block(struct spool *spool, size_t wanted)
{
    size_t capacity = spool->size == 0 && wanted < SPOOL_BLOCK_BYTES ? wanted : SPOOL_BLOCK_BYTES;
    struct spool_block *block = spool_heap_resize(spool->heap, NULL, sizeof(*block) + capacity);

    spool->failed = block == NULL;
    if (block == NULL)
        return NULL;
    block->next = NULL;
    block->size = 0;
    block->capacity = (uint16_t)capacity;
    block->references = 1;
    if (spool->last != NULL)
        spool->last->next = block;
    else
        spool->first = block;
    spool->last = block;
    return block;
}

void spool_append(struct spool *spool, const uint8_t *data, size_t size)
{
    while (size > 0 && !spool->failed) {
        struct spool_block *block = spool->last;
        size_t part;

        if (block == NULL || block->size == block->capacity)
            block = spool_add_block(spool, size);
        if (block == NULL)
            return;
        part = (size_t)min_u64(size, (size_t)block->capacity - block->size);
        memcpy(block->bytes + block->size, data, part);
        block->size += (uint16_t)part;
        spool->size += part;
        data += part;
        size -= part;
    }
}

void spool_append_shared(struct spool *spool, const struct spool *tail)
{
    spool->failed = spool->failed || tail->failed;
    if (spool->failed)
        return;
    assert(spool->last != NULL && tail->first != NULL && tail->sent == 0);
    tail->first->references++;
    spool->last->next = tail->first;
    spool->last = tail->last;
    spool->size += tail->size;
}

static void spool_drop_first(struct spool *spool)
{
    struct spool_block *block = spool->first;

    spool->first = block->next;
    spool->first_sent = 0;
    if (spool->first == NULL)
        spool->last = NULL;
    if (--block->references == 0)
        (void)spool_heap_resize(spool->heap, block, 0);
    else if (block->next != NULL)
        block->next->references++;
}

const uint8_t *spool_front(const struct spool *spool, size_t *ret_size)
{
    *ret_size = (size_t)spool->first->size - spool->first_sent;
    return spool->first->bytes + spool->first_sent;
}

void spool_advance(struct spool *spool, size_t size)
{
    spool->sent += size;
    spool->first_sent += (uint16_t)size;
    if (spool->first_sent == spool->first->size)
        spool_drop_first(spool);
}

void spool_release(struct spool *spool)
{
    while (spool->first != NULL)
        spool_drop_first(spool);
    *spool = (struct spool){.heap = spool->heap};
}

void spool_free(struct spool *spool)
{
    spool_release(spool);
    free(spool);
}
