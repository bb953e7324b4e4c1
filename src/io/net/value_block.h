/* SPDX-License-Identifier: MIT */
/* value_block.h -- the values of one received message, in one block of memory.
 *
 *     block = value_block_new(count, size, chunk)      once
 *     value = value_block_add(block, data, size)       count times, with size bytes in all
 *
 * Without a chunk the bytes are copied into the block. With a chunk they stay there, and the block references it. The
 * block is freed with the last of its values.
 */
#ifndef DECREE_NET_VALUE_BLOCK_H
#define DECREE_NET_VALUE_BLOCK_H

#include <decree/paxos.h>

#include "chunk.h"

struct value_block;

/* Allocates a block for `count` values, at least 1. `chunk` may be NULL. Returns NULL when out of
 * memory. */
struct value_block *value_block_new(uint32_t count, size_t size, struct chunk *chunk);

/* Makes the next value of the block, and returns it with one reference. */
struct decree_value *value_block_add(struct value_block *block, const uint8_t *data, uint32_t size);

#endif
