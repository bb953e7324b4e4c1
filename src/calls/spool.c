/* SPDX-License-Identifier: MIT */
/* spool.c -- buffers the part of an answer that its client has not read yet; see spool.h. */
#include "spool.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "arithmetic.h"

#define SPOOL_BLOCK_BYTES (((size_t)16 << 10) - sizeof(struct spool_block))
/* One call of spool_send() sends at most this many blocks. */
#define BLOCKS_PER_CALL 32u

void *spool_heap_resize(const struct allocator *heap, void *block, size_t size)
{
    if (heap != NULL)
        return heap->resize(heap->context, block, size);
    if (size > 0)
        return realloc(block, size);
    free(block);
    return NULL;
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

/* Sends as much of the first block as the call has room for. */
static int spool_send_piece(struct spool *spool, struct grpc_call *call, size_t message_bytes)
{
    size_t left;
    const uint8_t *data = spool_front(spool, &left);
    size_t room = spool->refused > 0 ? spool->refused
                  : call->opened     ? grpc_stream_room(call)
                                     : left;
    const struct grpc_piece piece = {data, (size_t)min_u64(left, room), spool->sent, message_bytes};
    int error;

    if (room == 0) {
        grpc_stream_await_room(call);
        return DECREE_FULL;
    }
    error = grpc_send_piece(call, &piece);
    spool->refused = error != 0 && call->is_local ? (uint16_t)piece.size : 0;
    if (error == 0)
        spool_advance(spool, piece.size);
    return error;
}

int spool_send(struct spool *spool, struct grpc_call *call, size_t message_bytes)
{
    if (spool->failed)
        return DECREE_NOMEM;
    assert(spool->size <= message_bytes);
    for (unsigned i = 0; i < BLOCKS_PER_CALL && spool->first != NULL; i++) {
        int error = spool_send_piece(spool, call, message_bytes);

        if (error != 0)
            return error;
    }
    return spool->first != NULL;
}

void spool_release(struct spool *spool)
{
    while (spool->first != NULL)
        spool_drop_first(spool);
    *spool = (struct spool){.heap = spool->heap};
}
