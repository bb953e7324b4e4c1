/* SPDX-License-Identifier: MIT */
/* arena.h -- an allocator for one decoded message, which frees all its memory at once.
 *
 * protobuf-c makes many small allocations. The arena takes them from large blocks, and frees
 * nothing until it is reset. It keeps the first block for the next message. Allocations fail beyond
 * bytes_max, because a hostile message can be small on the wire and huge in memory.
 */
#ifndef DECREE_CALLS_ARENA_H
#define DECREE_CALLS_ARENA_H

#include <protobuf-c/protobuf-c.h>

struct arena_block;

struct arena {
    ProtobufCAllocator allocator; /* to be given to protobuf-c */
    /* The list of blocks, newest first. The last one survives a reset. */
    struct arena_block *blocks;
    size_t bytes, bytes_max; /* the size of all blocks, and its limit */
    size_t first_block_bytes;
    bool exhausted; /* An allocation has failed since the last reset. */
};

void arena_init(struct arena *arena, size_t bytes_max);

/* Makes an arena whose first block is small. That suits many arenas that mostly hold little. */
void arena_init_small(struct arena *arena, size_t bytes_max);

void arena_release(struct arena *arena);

/* Returns memory that is aligned for any type and not zeroed, or NULL. */
void *arena_alloc(struct arena *arena, size_t size);

/* Frees all allocations at once. */
void arena_reset(struct arena *arena);

#endif
