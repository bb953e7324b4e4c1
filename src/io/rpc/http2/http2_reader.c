/* SPDX-License-Identifier: MIT */
/* http2_reader.c -- see http2_reader.h.
 *
 *     PREFACE -> HEAD -> [PREFIX ->] CONTENT -> REST -> HEAD
 *                     -> SETTINGS ----------------------^
 *                     -> CONTROL ------------> REST
 */
#include "http2_reader.h"

#include <assert.h>

#define PRIORITY_BYTES 5u
#define GOAWAY_BYTES_MIN 8u

enum reader_state {
    READER_PREFACE,
    READER_HEAD,
    READER_PREFIX, /* reads the Pad Length and priority fields that begin a payload */
    READER_CONTENT,
    READER_SETTINGS,
    READER_CONTROL,
    READER_REST /* skips the rest of the payload, such as padding */
};

static enum http2_event_type reader_fault(struct http2_event *ret_event, uint32_t code,
                                          const char *reason)
{
    ret_event->code = code;
    ret_event->reason = reason;
    return HTTP2_EVENT_FAULT;
}

/* Returns the next `size` bytes in one piece, or NULL if some of them have not arrived yet. */
static const uint8_t *reader_gather(struct http2_reader *reader, struct reader *input, size_t size)
{
    size_t part = size - reader->gathered;

    assert(size <= sizeof(reader->bytes));
    if (reader->gathered == 0 && reader_left(input) >= size)
        return read_bytes(input, size);
    if (part > reader_left(input))
        part = reader_left(input);
    memcpy(reader->bytes + reader->gathered, read_bytes(input, part), part);
    reader->gathered = (uint8_t)(reader->gathered + part);
    if (reader->gathered < size)
        return NULL;
    reader->gathered = 0;
    return reader->bytes;
}

static uint32_t prefix_bytes(const struct http2_frame *frame)
{
    bool has_priority = frame->type == NGHTTP2_HEADERS && (frame->flags & NGHTTP2_FLAG_PRIORITY);

    return ((frame->flags & NGHTTP2_FLAG_PADDED) ? 1 : 0) + (has_priority ? PRIORITY_BYTES : 0);
}

static uint32_t control_bytes(const struct http2_frame *frame)
{
    if (frame->type == NGHTTP2_GOAWAY)
        return GOAWAY_BYTES_MIN;
    return frame->type == NGHTTP2_PING ? HTTP2_PING_BYTES : sizeof(uint32_t);
}

static bool has_right_size(const struct http2_frame *frame)
{
    if (frame->length > HTTP2_PAYLOAD_BYTES_MAX)
        return false;
    switch (frame->type) {
    case NGHTTP2_DATA:
    case NGHTTP2_HEADERS:
        return frame->length >= prefix_bytes(frame);
    case NGHTTP2_PRIORITY:
        return frame->length == PRIORITY_BYTES;
    case NGHTTP2_SETTINGS:
        return (frame->flags & NGHTTP2_FLAG_ACK) ? frame->length == 0
                                                 : frame->length % HTTP2_SETTING_BYTES == 0;
    case NGHTTP2_GOAWAY:
        return frame->length >= control_bytes(frame);
    case NGHTTP2_RST_STREAM:
    case NGHTTP2_PING:
    case NGHTTP2_WINDOW_UPDATE:
        return frame->length == control_bytes(frame);
    default:
        return true;
    }
}

/* Returns the reason why this frame may not come now, or NULL if it may. */
static const char *misplacement(const struct http2_reader *reader, const struct http2_frame *frame)
{
    if (!reader->has_settings &&
        (frame->type != NGHTTP2_SETTINGS || (frame->flags & NGHTTP2_FLAG_ACK)))
        return "the first frame is not SETTINGS";
    if (reader->block_id != 0)
        return frame->type == NGHTTP2_CONTINUATION && frame->id == reader->block_id
                   ? NULL
                   : "another frame interrupts the headers of a request";
    switch (frame->type) {
    case NGHTTP2_DATA:
    case NGHTTP2_HEADERS:
    case NGHTTP2_PRIORITY:
    case NGHTTP2_RST_STREAM:
        return frame->id == 0 ? "a frame lacks the number of its stream" : NULL;
    case NGHTTP2_SETTINGS:
    case NGHTTP2_PING:
    case NGHTTP2_GOAWAY:
        return frame->id != 0 ? "a frame for the connection names a stream" : NULL;
    case NGHTTP2_PUSH_PROMISE:
        return "only a server may send PUSH_PROMISE";
    case NGHTTP2_CONTINUATION:
        return "CONTINUATION follows no headers";
    default:
        return NULL;
    }
}

static enum reader_state first_state(const struct http2_frame *frame)
{
    switch (frame->type) {
    case NGHTTP2_DATA:
    case NGHTTP2_HEADERS:
        return prefix_bytes(frame) > 0 ? READER_PREFIX : READER_CONTENT;
    case NGHTTP2_CONTINUATION:
        return READER_CONTENT;
    case NGHTTP2_SETTINGS:
        return READER_SETTINGS;
    case NGHTTP2_RST_STREAM:
    case NGHTTP2_PING:
    case NGHTTP2_GOAWAY:
    case NGHTTP2_WINDOW_UPDATE:
        return READER_CONTROL;
    default:
        return READER_REST;
    }
}

static enum http2_event_type read_head(struct http2_reader *reader, const uint8_t *head,
                                       struct http2_event *ret_event)
{
    struct http2_frame *frame = &reader->frame;
    const char *reason;

    *frame = (struct http2_frame){.length = http2_read_u32(head) >> 8,
                                  .type = head[3],
                                  .flags = head[4],
                                  .id = (int32_t)(http2_read_u32(head + 5) & HTTP2_NUMBER_MAX)};
    reason = misplacement(reader, frame);
    if (reason != NULL)
        return reader_fault(ret_event, NGHTTP2_PROTOCOL_ERROR, reason);
    if (!has_right_size(frame))
        return reader_fault(ret_event, NGHTTP2_FRAME_SIZE_ERROR, "a frame has a wrong size");
    if (frame->type == NGHTTP2_HEADERS || frame->type == NGHTTP2_CONTINUATION)
        reader->block_id = (frame->flags & NGHTTP2_FLAG_END_HEADERS) ? 0 : frame->id;
    reader->has_settings = true;
    reader->left = frame->length;
    reader->padding = 0;
    reader->state = (uint8_t)first_state(frame);
    return HTTP2_EVENT_FRAME;
}

/* Reads the padding's size at the start of a frame. Returns false if the padding is longer than the
 * frame. */
static bool read_prefix(struct http2_reader *reader, const uint8_t *prefix)
{
    reader->left -= prefix_bytes(&reader->frame);
    reader->state = READER_CONTENT;
    if ((reader->frame.flags & NGHTTP2_FLAG_PADDED) == 0)
        return true;
    if (prefix[0] > reader->left)
        return false;
    reader->left -= prefix[0];
    reader->padding = prefix[0] + 1u;
    return true;
}

static void end_content(struct http2_reader *reader)
{
    reader->left = reader->padding > 0 ? reader->padding - 1 : 0;
    reader->state = reader->left > 0 ? READER_REST : READER_HEAD;
}

static enum http2_event_type read_content(struct http2_reader *reader, struct reader *input,
                                          struct http2_event *ret_event)
{
    size_t size = reader_left(input) < reader->left ? reader_left(input) : reader->left;

    if (size == 0 && reader->left > 0)
        return HTTP2_EVENT_NONE;
    ret_event->data = read_bytes(input, size);
    ret_event->size = size;
    reader->left -= (uint32_t)size;
    if (reader->frame.type == NGHTTP2_DATA) {
        if (size > 0)
            return HTTP2_EVENT_BODY;
        end_content(reader);
        return HTTP2_EVENT_BODY_END;
    }
    ret_event->is_last = reader->left == 0 && reader->block_id == 0;
    if (reader->left == 0)
        end_content(reader);
    return HTTP2_EVENT_BLOCK;
}

static enum http2_event_type read_fixed(struct http2_reader *reader, struct reader *input,
                                        uint32_t size, enum http2_event_type type,
                                        struct http2_event *ret_event)
{
    ret_event->data = reader_gather(reader, input, size);
    if (ret_event->data == NULL)
        return HTTP2_EVENT_NONE;
    ret_event->size = size;
    reader->left -= size;
    if (type == HTTP2_EVENT_CONTROL)
        reader->state = READER_REST;
    return type;
}

/* Reads bytes of the client's preface. Returns false if a byte is wrong. */
static bool read_preface(struct http2_reader *reader, struct reader *input)
{
    while (reader->left < NGHTTP2_CLIENT_MAGIC_LEN && reader_left(input) > 0)
        if (read_u8(input) != (uint8_t)NGHTTP2_CLIENT_MAGIC[reader->left++])
            return false;
    if (reader->left == NGHTTP2_CLIENT_MAGIC_LEN)
        reader->state = READER_HEAD;
    return true;
}

static void skip_rest(struct http2_reader *reader, struct reader *input)
{
    size_t size = reader_left(input) < reader->left ? reader_left(input) : reader->left;

    read_bytes(input, size);
    reader->left -= (uint32_t)size;
    if (reader->left == 0)
        reader->state = READER_HEAD;
}

enum http2_event_type http2_reader_next(struct http2_reader *reader, struct reader *input,
                                        struct http2_event *ret_event)
{
    const uint8_t *bytes;

    if (reader->state == READER_PREFACE && !read_preface(reader, input))
        return reader_fault(ret_event, NGHTTP2_PROTOCOL_ERROR, "this is not the preface of HTTP/2");
    if (reader->state == READER_REST)
        skip_rest(reader, input);
    if (reader->state == READER_PREFIX &&
        (bytes = reader_gather(reader, input, prefix_bytes(&reader->frame))) != NULL &&
        !read_prefix(reader, bytes))
        return reader_fault(ret_event, NGHTTP2_PROTOCOL_ERROR,
                            "the padding is longer than its frame");
    switch (reader->state) {
    case READER_HEAD:
        bytes = reader_gather(reader, input, HTTP2_HEAD_BYTES);
        return bytes != NULL ? read_head(reader, bytes, ret_event) : HTTP2_EVENT_NONE;
    case READER_CONTENT:
        return read_content(reader, input, ret_event);
    case READER_CONTROL:
        return read_fixed(reader, input, control_bytes(&reader->frame), HTTP2_EVENT_CONTROL,
                          ret_event);
    case READER_SETTINGS:
        if (reader->left > 0)
            return read_fixed(reader, input, HTTP2_SETTING_BYTES, HTTP2_EVENT_SETTING, ret_event);
        reader->state = READER_HEAD;
        return HTTP2_EVENT_SETTINGS_END;
    default:
        assert(reader_left(input) == 0);
        return HTTP2_EVENT_NONE;
    }
}
