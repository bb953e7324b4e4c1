/* SPDX-License-Identifier: MIT */
/* request_block.h -- allocates small requests next to each other in blocks.
 *
 * One thread fills a request, the loop reads it, and the journal's thread reads it again. If each
 * request comes from malloc(), the requests are scattered in memory, and each step waits for the
 * cache of another core. In a block, the processor prefetches the next requests.
 *
 * A block is freed with the last of its pieces. So it suits only pieces that live about equally long. Any thread may call all
 * functions.
 */
#ifndef DECREE_NODE_REQUEST_BLOCK_H
#define DECREE_NODE_REQUEST_BLOCK_H

#include <stdatomic.h>
#include <stddef.h>

#define REQUEST_BLOCK_PIECE_BYTES_MAX 1024u

struct request_block;

struct request_blocks { /* begins as all zero */
    /* The block that new pieces come from. It is NULL if there is none, or while a thread takes a
     * piece of it. */
    _Atomic(struct request_block *) open;
};

/* Allocates a piece, and returns it and its block. Returns NULL when out of memory. */
void *request_blocks_take(struct request_blocks *blocks, size_t size,
                          struct request_block **ret_block);

/* Frees one piece of the block. Call this once for each piece. */
void request_block_give_back(struct request_block *block);

/* Gives up the block from which new pieces are allocated. Pieces that are still in use stay
 * valid. */
void request_blocks_release(struct request_blocks *blocks);

#endif
