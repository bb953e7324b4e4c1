/* SPDX-License-Identifier: MIT */
/* image_out.h -- the output buffer of an image's writer. It holds one chunk, and counts the work of
 * the present call. */
#ifndef DECREE_KV_IMAGE_OUT_H
#define DECREE_KV_IMAGE_OUT_H

#include "image_format.h"

#define IMAGE_WORK_NS 200000u /* A call of image_writer_read() ends after this much work. */

struct image_out {
    uint8_t *data; /* the chunk: its head and its contents */
    size_t capacity, size;
    /* `ready` is the size of a complete chunk, or 0. `sent` is how much of it the reader has
     * got. */
    size_t ready, sent;
    uint64_t checksum; /* the checksum of the previous chunk */
    /* The time that the present call has worked so far. It is a generous estimate, because the
     * code in machines/kv/ has no clock. */
    uint32_t work_ns;
    bool failed; /* out of memory */
};

/* Initializes the buffer, and puts the image's header into it. */
void image_out_init(struct image_out *out, uint32_t version);
void image_out_release(struct image_out *out);

/* Makes room for `size` more bytes in the chunk, and returns it. Returns NULL when out of
 * memory. */
uint8_t *image_out_add(struct image_out *out, size_t size);

/* Completes the chunk, unless it is empty. No more may be added until all of it is sent. */
void image_out_complete(struct image_out *out, enum image_kind kind);

/* Sends bytes of the complete chunk. Returns their number. */
size_t image_out_send(struct image_out *out, uint8_t *data, size_t size);

static inline size_t image_out_contents(const struct image_out *out)
{
    return out->size == 0 ? 0 : out->size - IMAGE_CHUNK_HEAD_BYTES;
}

#endif
