/* SPDX-License-Identifier: MIT */
/* request_inflate.c -- decompresses clients' requests with zlib; see request_inflate.h. */
#include "request_inflate.h"

#define ZLIB_CONST
#include <zlib.h>

#include <decree/error.h>

#define STEP_BYTES 16384u
#define GZIP_OR_ZLIB (MAX_WBITS + 32)

static int inflate_all(z_stream *stream, struct byte_buffer *out, size_t size_max)
{
    int result = Z_OK;

    while (result == Z_OK) {
        stream->next_out = byte_buffer_reserve(out, STEP_BYTES);
        stream->avail_out = STEP_BYTES;
        if (stream->next_out == NULL)
            return DECREE_NOMEM;
        result = inflate(stream, Z_NO_FLUSH);
        byte_buffer_grew(out, STEP_BYTES - stream->avail_out);
        if (out->size > size_max)
            return DECREE_TOO_LARGE;
        /* A gzip message may consist of several streams. */
        if (result == Z_STREAM_END && stream->avail_in > 0)
            result = inflateReset(stream);
    }
    if (result == Z_STREAM_END)
        return 0;
    return result == Z_MEM_ERROR ? DECREE_NOMEM : DECREE_INVALID;
}

int request_inflate(struct byte_buffer *out, const uint8_t *data, uint32_t size, uint32_t bytes_max)
{
    z_stream stream = {.next_in = data, .avail_in = size};
    int error;

    if (inflateInit2(&stream, GZIP_OR_ZLIB) != Z_OK)
        return DECREE_NOMEM;
    error = inflate_all(&stream, out, out->size + bytes_max);
    (void)inflateEnd(&stream);
    return error;
}
