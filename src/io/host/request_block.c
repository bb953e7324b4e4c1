/* SPDX-License-Identifier: MIT */
/* request_block.c -- see request_block.h. There is no lock. Instead, a thread removes the open
 * block from struct request_blocks while it allocates from it, and then puts it back. A thread
 * that finds no block there opens a new one. */
#include "request_block.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>

#define LINE_BYTES 64u /* the size of a cache line */
#define BLOCK_BYTES (16u << 10)

struct request_block {
    /* The block's reference count. It starts at BLOCK_BYTES, which exceeds any possible number of
     * pieces. So allocating a piece need not write to this cache line. Closing the block subtracts
     * the references that no piece has used. */
    atomic_uint_least32_t pieces;
    uint8_t apart[LINE_BYTES];
    uint32_t used, taken;
    uint8_t bytes[];
};

static void forget_pieces(struct request_block *block, uint32_t count)
{
    if (atomic_fetch_sub_explicit(&block->pieces, count, memory_order_acq_rel) == count)
        free(block);
}

static void close_block(struct request_block *block)
{
    if (block != NULL)
        forget_pieces(block, BLOCK_BYTES - block->taken);
}

static struct request_block *open_block(void)
{
    struct request_block *block = malloc(sizeof(*block) + BLOCK_BYTES);

    if (block == NULL)
        return NULL;
    atomic_init(&block->pieces, BLOCK_BYTES);
    block->used = (uint32_t)(-(uintptr_t)block->bytes % LINE_BYTES);
    block->taken = 0;
    return block;
}

void *request_blocks_take(struct request_blocks *blocks, size_t size,
                          struct request_block **ret_block)
{
    struct request_block *block = atomic_exchange_explicit(&blocks->open, NULL,
                                                           memory_order_acquire);
    uint32_t rounded = ((uint32_t)size + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    void *piece;

    assert(size > 0 && size <= REQUEST_BLOCK_PIECE_BYTES_MAX);
    if (block == NULL || block->used + rounded > BLOCK_BYTES) {
        close_block(block);
        if ((block = open_block()) == NULL)
            return NULL;
    }
    piece = block->bytes + block->used;
    block->used += rounded;
    block->taken++;
    *ret_block = block;
    close_block(atomic_exchange_explicit(&blocks->open, block, memory_order_acq_rel));
    return piece;
}

void request_block_give_back(struct request_block *block)
{
    forget_pieces(block, 1);
}

void request_blocks_release(struct request_blocks *blocks)
{
    close_block(atomic_exchange_explicit(&blocks->open, NULL, memory_order_acquire));
}
