/* SPDX-License-Identifier: MIT */
/* spool.h -- implements a buffer for the part of a large answer that its client has not read
 * yet. Its blocks come from a heap that overflows into files (spill_heap.h). So a client that
 * reads slowly, or not at all, takes next to no memory.
 *
 * If both memory and disk run out, the spool is marked as failed, and drops all later bytes. So
 * the owner need not check each append, but only that mark at the end.
 */
#ifndef DECREE_CALLS_SPOOL_H
#define DECREE_CALLS_SPOOL_H

#include "allocator.h"
#include "grpc.h"

#define SPOOL_WORTH_BYTES \
    ((size_t)32 << 10) /* A smaller answer needs a spool only behind unread ones. */

struct spool_block {
    struct spool_block *next;
    uint16_t size, capacity;
    uint32_t references; /* the spools that begin with this block, and the blocks that lead to it */
    uint8_t bytes[];
};

struct spool { /* the owner sets heap, and zeros the rest */
    const struct allocator *heap;
    struct spool_block *first, *last;
    size_t size; /* the total of all appended bytes */
    size_t sent;
    uint16_t first_sent; /* the bytes of the first block that are sent */
    /* The size of a piece that a local caller has refused, or 0. It must get the same piece again. */
    uint16_t refused;
    bool failed;
};

/* Acts as realloc(), or as free() if size is 0. If heap is NULL, it uses the C library. */
void *spool_heap_resize(const struct allocator *heap, void *block, size_t size);

void spool_append(struct spool *spool, const uint8_t *data, size_t size);

/* Ends a spool that has some bytes with those of `tail`, without a copy. Nothing more may be
 * appended to either of them. */
void spool_append_shared(struct spool *spool, const struct spool *tail);

/* spool_front() returns the next unsent bytes, of which there must be some. spool_advance() counts
 * so many of them as sent. */
const uint8_t *spool_front(const struct spool *spool, size_t *ret_size);
void spool_advance(struct spool *spool, size_t size);

/* Sends some of the spool's blocks, and frees them. They are the next pieces of a message whose
 * total size is message_bytes. Returns 0 if the spool is then empty, and 1 if more can be sent
 * at once. Errors: as grpc_send_piece(). */
[[nodiscard]] int spool_send(struct spool *spool, struct grpc_call *call, size_t message_bytes);

/* Frees all blocks; the spool can be used again. */
void spool_release(struct spool *spool);

/* Also frees the spool itself, which is from malloc(). */
void spool_free(struct spool *spool);

#endif
