/* SPDX-License-Identifier: MIT */
/* arena.h -- an allocator for one decoded message, which frees all its memory at once.
 *
 * protobuf-c asks for many small pieces and frees each; an arena hands them out one after the other
 * and frees nothing until the reset. The first block stays for the next message. bytes_max bounds
 * what a hostile message, small on the wire and large in memory, can ask for: beyond it,
 * allocations fail.
 */
#ifndef DECREE_CALLS_ARENA_H
#define DECREE_CALLS_ARENA_H

#include <stdbool.h>

#include <protobuf-c/protobuf-c.h>

struct arena_block;

struct arena {
    ProtobufCAllocator allocator; /* to be given to protobuf-c */
    /* The block in use is first, and the one that survives a reset is last. */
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
