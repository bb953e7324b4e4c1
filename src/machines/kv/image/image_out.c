/* SPDX-License-Identifier: MIT */
/* image_out.c -- see image_out.h. */
#include "image_out.h"

#include <assert.h>
#include <stdlib.h>

#define BYTES_PER_NS 4u /* the estimated speed of copying the image's bytes to the caller */

static bool make_room(struct image_out *out, size_t needed)
{
    size_t capacity = 2 * (IMAGE_RECORDS_BYTES + IMAGE_CHUNK_HEAD_BYTES);
    uint8_t *data;

    if (needed <= out->capacity)
        return true;
    if (capacity < needed)
        capacity = needed;
    data = realloc(out->data, capacity);
    if (data == NULL) {
        out->failed = true;
        return false;
    }
    out->data = data;
    out->capacity = capacity;
    return true;
}

void image_out_init(struct image_out *out, uint32_t version)
{
    *out = (struct image_out){0};
    if (!make_room(out, IMAGE_HEADER_BYTES))
        return;
    memset(out->data, 0, IMAGE_HEADER_BYTES);
    memcpy(out->data, IMAGE_MAGIC, sizeof(IMAGE_MAGIC) - 1);
    image_put_u32(out->data + 8, version);
    out->checksum = checksum(out->data, IMAGE_HEADER_SUMMED, 0);
    image_put_u64(out->data + IMAGE_HEADER_SUMMED, out->checksum);
    out->ready = IMAGE_HEADER_BYTES;
}

void image_out_release(struct image_out *out)
{
    free(out->data);
    out->data = NULL;
}

uint8_t *image_out_add(struct image_out *out, size_t size)
{
    size_t before = out->size == 0 ? IMAGE_CHUNK_HEAD_BYTES : out->size;

    assert(out->ready == 0);
    if (!make_room(out, before + size))
        return NULL;
    out->size = before + size;
    return out->data + before;
}

void image_out_complete(struct image_out *out, enum image_kind kind)
{
    size_t contents = image_out_contents(out);

    if (contents == 0 || out->failed)
        return;
    assert(contents <= UINT32_MAX);
    memset(out->data, 0, IMAGE_CHUNK_HEAD_BYTES);
    image_put_u32(out->data, (uint32_t)contents);
    out->data[4] = (uint8_t)kind;
    out->checksum = image_chunk_checksum(out->data, out->data + IMAGE_CHUNK_HEAD_BYTES, contents,
                                         out->checksum);
    image_put_u64(out->data + IMAGE_CHUNK_SUMMED, out->checksum);
    out->ready = out->size;
    out->size = 0;
}

size_t image_out_send(struct image_out *out, uint8_t *data, size_t size)
{
    size_t part = out->ready - out->sent;

    if (part > size)
        part = size;
    if (part > 0)
        memcpy(data, out->data + out->sent, part);
    out->sent += part;
    out->work_ns += (uint32_t)(part / BYTES_PER_NS);
    if (out->sent == out->ready)
        out->sent = out->ready = 0;
    return part;
}
