/* SPDX-License-Identifier: MIT */
/* http2_reader.h -- turns the bytes of a client into events, however the reads have split them (RFC
 * 9113, sections 4 and 6).
 *
 *     DATA           FRAME, BODY x N, BODY_END
 *     HEADERS        FRAME, BLOCK x N; likewise each CONTINUATION. The last BLOCK has is_last.
 *     SETTINGS       FRAME, SETTING x N, SETTINGS_END
 *     RST_STREAM, PING, GOAWAY, WINDOW_UPDATE
 *                    FRAME, CONTROL
 *     others         FRAME
 *
 * It checks what needs no knowledge of streams: sizes, padding, and the order of frames. It is pure, and copies
 * no more than the head of a frame. nghttp2's header supplies the names of the protocol's numbers.
 */
#ifndef DECREE_RPC_HTTP2_READER_H
#define DECREE_RPC_HTTP2_READER_H

#include <nghttp2/nghttp2.h>

#include "bytes.h"

#define HTTP2_HEAD_BYTES 9u
#define HTTP2_PAYLOAD_BYTES_MAX 16384u /* The largest payload of a frame, in both directions. */
#define HTTP2_PING_BYTES 8u
#define HTTP2_SETTING_BYTES 6u
#define HTTP2_NUMBER_MAX 0x7fffffffu /* the largest stream id and the largest window */

enum http2_event_type {
    HTTP2_EVENT_NONE, /* all bytes are taken */
    HTTP2_EVENT_FRAME,
    HTTP2_EVENT_BODY,
    HTTP2_EVENT_BODY_END,
    HTTP2_EVENT_BLOCK,
    HTTP2_EVENT_SETTING,
    HTTP2_EVENT_SETTINGS_END,
    HTTP2_EVENT_CONTROL,
    HTTP2_EVENT_FAULT /* the connection must end; the reader must not be called again */
};

struct http2_frame {
    uint32_t length;
    int32_t id;
    uint8_t type, flags;
};

struct http2_event {
    /* The bytes of an event BODY, BLOCK, SETTING or CONTROL. They are borrowed until the next
     * call. */
    const uint8_t *data;
    size_t size;
    bool is_last;
    uint32_t code; /* the HTTP/2 error code of an event FAULT */
    const char *reason;
};

struct http2_reader {         /* all zero at first */
    struct http2_frame frame; /* the frame that the event belongs to */
    uint32_t left;            /* the payload that remains, without the padding */
    uint32_t padding; /* The size of the padding. For DATA, this includes the Pad Length byte. */
    int32_t block_id; /* the stream whose header block still awaits a CONTINUATION, or 0 */
    uint8_t state, gathered;
    bool has_settings;
    uint8_t bytes[HTTP2_HEAD_BYTES];
};

/* Takes bytes from the input until there is an event. */
enum http2_event_type http2_reader_next(struct http2_reader *reader, struct reader *input,
                                        struct http2_event *ret_event);

static inline uint32_t http2_read_u32(const uint8_t *bytes)
{
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

#endif
