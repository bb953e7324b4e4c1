/* SPDX-License-Identifier: MIT */
/* image_format.h -- the constants and helpers that the writer and the loader of images share.
 * image.h defines the format. */
#ifndef DECREE_KV_IMAGE_FORMAT_H
#define DECREE_KV_IMAGE_FORMAT_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "checksum.h"

#define IMAGE_MAGIC "decreeI\n"
#define IMAGE_VERSION 1u
#define IMAGE_VERSION_WITH_EXTENSION 2u
#define IMAGE_VERSION_LIST 3u
#define IMAGE_VERSION_WITH_DAMAGE 4u
/* An image of version 4 has an entry of this size for each value that may be damaged: its revision
 * and its checksum. */
#define IMAGE_SUM_BYTES 24u
#define IMAGE_HEADER_BYTES 24u
#define IMAGE_HEADER_SUMMED 16u
#define IMAGE_CHUNK_HEAD_BYTES 16u
/* A chunk's checksum covers this many bytes of the chunk's head, and all of its contents. */
#define IMAGE_CHUNK_SUMMED 8u
#define IMAGE_LEAF_HEAD_BYTES 17u
#define IMAGE_REVISIONS_HEAD_BYTES 5u
#define IMAGE_END_BYTES 16u
#define IMAGE_RECORDS_BYTES (64u << 10) /* A chunk of records has at most this size. */
#define IMAGE_LEAVES_BYTES (32u << 10)  /* A chunk of leaves is complete when it has this size. */

enum image_kind {
    IMAGE_REST = 1,
    IMAGE_SLAB,
    IMAGE_RECORDS,
    IMAGE_LEAVES,
    IMAGE_END,
    IMAGE_EXTENSION,
    IMAGE_LIST
};

enum image_entry { IMAGE_ENTRY_FILE = 1, IMAGE_ENTRY_SLAB };

/* These read and write little-endian numbers. Compilers turn each into one instruction. */

static inline uint32_t image_get_u32(const uint8_t *at)
{
    return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static inline uint64_t image_get_u64(const uint8_t *at)
{
    return (uint64_t)image_get_u32(at) | (uint64_t)image_get_u32(at + 4) << 32;
}

static inline void image_put_u32(uint8_t *at, uint32_t number)
{
    at[0] = (uint8_t)number;
    at[1] = (uint8_t)(number >> 8);
    at[2] = (uint8_t)(number >> 16);
    at[3] = (uint8_t)(number >> 24);
}

static inline void image_put_u64(uint8_t *at, uint64_t number)
{
    image_put_u32(at, (uint32_t)number);
    image_put_u32(at + 4, (uint32_t)(number >> 32));
}

/* Returns the checksum of a chunk. Its head and its contents need not be adjacent in memory. */
static inline uint64_t image_chunk_checksum(const uint8_t *head, const uint8_t *contents,
                                            size_t size, uint64_t seed)
{
    return checksum(contents, size, checksum(head, IMAGE_CHUNK_SUMMED, seed));
}

#endif
