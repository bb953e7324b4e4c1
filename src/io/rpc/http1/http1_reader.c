/* SPDX-License-Identifier: MIT */
/* http1_reader.c -- see http1_reader.h. This file limits the size of headers, chunk lines and
 * trailers, because llhttp does not. */
#include "http1_reader.h"

#include <assert.h>

#include "http1_parser.h"

void http1_reader_init(struct http1_reader *reader, enum http1_kind kind,
                       const struct http1_reader_calls *calls, void *context)
{
    assert(calls->head != NULL && calls->body != NULL);
    *reader = (struct http1_reader){
        .calls = calls, .context = context, .kind = kind, .outcome = HTTP1_READ_MORE};
    http1_parser_init(reader);
}

/* Parses a slice of the input, and enforces HTTP1_FRAMING_BYTES_MAX. A slice that contains any
 * part of a body resets the count, and its other bytes are not counted. So up to twice the limit
 * can pass after a body. */
static size_t http1_reader_feed_slice(struct http1_reader *reader, const uint8_t *bytes,
                                      size_t size)
{
    size_t room = HTTP1_FRAMING_BYTES_MAX - reader->framing_bytes;
    size_t taken;

    assert(room > 0);
    reader->body_pieces = 0;
    taken = http1_parser_feed(reader, (const char *)bytes, size < room ? size : room);
    assert(taken <= size);
    reader->framing_bytes += taken;
    if (reader->body_pieces > 0 || reader->outcome != HTTP1_READ_MORE)
        reader->framing_bytes = 0;
    if (reader->framing_bytes == HTTP1_FRAMING_BYTES_MAX)
        reader->outcome = HTTP1_READ_TOO_LONG;
    return taken;
}

size_t http1_reader_feed(struct http1_reader *reader, const uint8_t *bytes, size_t size)
{
    size_t taken;

    if (reader->outcome != HTTP1_READ_MORE && reader->outcome != HTTP1_READ_WHOLE)
        return 0;
    reader->outcome = HTTP1_READ_MORE;
    taken = http1_reader_feed_slice(reader, bytes, size);
    while (taken < size && reader->outcome == HTTP1_READ_MORE)
        taken += http1_reader_feed_slice(reader, bytes + taken, size - taken);
    return taken;
}
