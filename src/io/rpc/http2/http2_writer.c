/* SPDX-License-Identifier: MIT */
/* http2_writer.c -- see http2_writer.h. */
#include "http2_writer.h"

#include "http2_reader.h"

#define WRITER_KEPT_BYTES 4096u
#define TABLE_BYTES_DEFAULT 4096u
#define STATIC_FIELDS 61u
#define STATIC_STATUS_200 8u
#define INTEGER_BYTES_MAX 11u

/* These are the first bytes of HPACK's representations of a field (RFC 7541, 6). */
#define FIELD_INDEXED 0x80u
#define FIELD_ENTERS_TABLE 0x40u
#define FIELD_TABLE_SIZE 0x20u
#define FIELD_LITERAL 0x00u

static const struct http2_field STATUS_200 = HTTP2_FIELD(":status", "200");
static const struct http2_field TABLE_FIELDS[HTTP2_TABLE_FIELDS] = {
    HTTP2_FIELD("content-type", "application/grpc"), HTTP2_FIELD("grpc-status", "0")};

static void put_u32(uint8_t *bytes, uint32_t number)
{
    for (unsigned i = 0; i < 4; i++)
        bytes[i] = (uint8_t)(number >> (24 - 8 * i));
}

void http2_write_head(uint8_t *head, size_t length, uint8_t type, uint8_t flags, int32_t id)
{
    assert(length <= HTTP2_PAYLOAD_BYTES_MAX);
    put_u32(head, (uint32_t)length << 8 | type);
    head[4] = flags;
    put_u32(head + 5, (uint32_t)id);
}

/* Queues a frame, and returns the room for its payload, or NULL when out of memory. */
static uint8_t *add_frame(struct http2_writer *writer, uint8_t type, uint8_t flags, int32_t id,
                          size_t size)
{
    uint8_t *head = byte_buffer_reserve(&writer->bytes, HTTP2_HEAD_BYTES + size);

    if (head == NULL)
        return NULL;
    http2_write_head(head, size, type, flags, id);
    byte_buffer_grew(&writer->bytes, HTTP2_HEAD_BYTES + size);
    writer->frame_count++;
    return head + HTTP2_HEAD_BYTES;
}

void http2_write_frame(struct http2_writer *writer, uint8_t type, uint8_t flags, int32_t id,
                       const void *payload, size_t size)
{
    uint8_t *dest = add_frame(writer, type, flags, id, size);

    if (dest != NULL && size > 0)
        memcpy(dest, payload, size);
}

void http2_write_number(struct http2_writer *writer, uint8_t type, int32_t id, uint32_t number)
{
    uint8_t *dest = add_frame(writer, type, 0, id, sizeof(number));

    if (dest != NULL)
        put_u32(dest, number);
}

void http2_write_settings(struct http2_writer *writer, const struct http2_setting *settings,
                          size_t count)
{
    uint8_t *dest = add_frame(writer, NGHTTP2_SETTINGS, 0, 0, count * HTTP2_SETTING_BYTES);

    for (size_t i = 0; dest != NULL && i < count; i++, dest += HTTP2_SETTING_BYTES) {
        dest[0] = (uint8_t)(settings[i].id >> 8);
        dest[1] = (uint8_t)settings[i].id;
        put_u32(dest + 2, settings[i].value);
    }
}

void http2_write_goaway(struct http2_writer *writer, int32_t last_id, uint32_t code,
                        const char *reason)
{
    size_t size = strlen(reason);
    uint8_t *dest = add_frame(writer, NGHTTP2_GOAWAY, 0, 0, 2 * sizeof(code) + size);

    if (dest == NULL)
        return;
    put_u32(dest, (uint32_t)last_id);
    put_u32(dest + sizeof(code), code);
    memcpy(dest + 2 * sizeof(code), reason, size);
}

/* ---- header fields ---- */

void http2_writer_limit_table(struct http2_writer *writer, uint32_t bytes)
{
    if (bytes < TABLE_BYTES_DEFAULT && !writer->has_no_table)
        writer->has_no_table = writer->owes_table_size = true;
}

static inline bool is_field(const struct http2_field *field, const struct http2_field *known)
{
    return field->name_size == known->name_size && field->value_size == known->value_size &&
           memcmp(field->name, known->name, known->name_size) == 0 &&
           memcmp(field->value, known->value, known->value_size) == 0;
}

static uint8_t *put_size(uint8_t *at, size_t size)
{
    const size_t first_max = 127, more = 128;

    if (size >= first_max) {
        *at++ = (uint8_t)first_max;
        for (size -= first_max; size >= more; size /= more)
            *at++ = (uint8_t)(size % more + more);
    }
    *at++ = (uint8_t)size;
    return at;
}

static uint8_t *put_literal(uint8_t *at, uint8_t first_byte, const struct http2_field *field)
{
    *at++ = first_byte;
    at = put_size(at, field->name_size);
    for (size_t i = 0; i < field->name_size; i++) {
        char letter = field->name[i];

        *at++ = (uint8_t)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
    }
    at = put_size(at, field->value_size);
    memcpy(at, field->value, field->value_size);
    return at + field->value_size;
}

static uint8_t *put_table_field(struct http2_writer *writer, uint8_t *at, unsigned number)
{
    unsigned place = writer->places[number];

    if (writer->has_no_table)
        return put_literal(at, FIELD_LITERAL, &TABLE_FIELDS[number]);
    if (place == 0) {
        writer->places[number] = ++writer->place_count;
        return put_literal(at, FIELD_ENTERS_TABLE, &TABLE_FIELDS[number]);
    }
    /* Refer to the field by its index in HPACK's dynamic table. These indexes follow those of the
     * static table, and the newest entry has the lowest. */
    *at = (uint8_t)(FIELD_INDEXED | (STATIC_FIELDS + 1 + writer->place_count - place));
    return at + 1;
}

static uint8_t *put_field(struct http2_writer *writer, uint8_t *at, const struct http2_field *field)
{
    if (is_field(field, &STATUS_200)) {
        *at = FIELD_INDEXED | STATIC_STATUS_200;
        return at + 1;
    }
    if (is_field(field, &TABLE_FIELDS[0]))
        return put_table_field(writer, at, 0);
    if (is_field(field, &TABLE_FIELDS[1]))
        return put_table_field(writer, at, 1);
    return put_literal(at, FIELD_LITERAL, field);
}

/* Splits a header block into a HEADERS frame and CONTINUATION frames, in place, and returns
 * their total size. The block starts in `frames` after the room for one frame header. Its later
 * parts are moved towards the end to make room for their own frame headers, beginning with the
 * last part. */
static size_t cut_block(uint8_t *frames, size_t size, int32_t id, uint8_t first_flags)
{
    const size_t part_max = HTTP2_PAYLOAD_BYTES_MAX, whole = HTTP2_HEAD_BYTES + part_max;
    size_t last = size == 0 ? 0 : (size - 1) / part_max, part = size - last * part_max;
    uint8_t flags = NGHTTP2_FLAG_END_HEADERS;

    for (size_t i = last; i > 0; i--, part = part_max, flags = 0) {
        memmove(frames + i * whole + HTTP2_HEAD_BYTES, frames + HTTP2_HEAD_BYTES + i * part_max,
                part);
        http2_write_head(frames + i * whole, part, NGHTTP2_CONTINUATION, flags, id);
    }
    http2_write_head(frames, part, NGHTTP2_HEADERS, flags | first_flags, id);
    return size + (last + 1) * HTTP2_HEAD_BYTES;
}

void http2_write_fields(struct http2_writer *writer, int32_t id, const struct http2_field *fields,
                        size_t count, bool ends_stream)
{
    size_t most = 1;
    uint8_t *frames, *at;

    for (size_t i = 0; i < count; i++)
        most += 1 + 2 * INTEGER_BYTES_MAX + fields[i].name_size + fields[i].value_size;
    frames = byte_buffer_reserve(&writer->bytes,
                                 most + (most / HTTP2_PAYLOAD_BYTES_MAX + 1) * HTTP2_HEAD_BYTES);
    if (frames == NULL)
        return;
    at = frames + HTTP2_HEAD_BYTES;
    if (writer->owes_table_size)
        *at++ = FIELD_TABLE_SIZE;
    writer->owes_table_size = false;
    for (size_t i = 0; i < count; i++)
        at = put_field(writer, at, &fields[i]);
    byte_buffer_grew(&writer->bytes, cut_block(frames, (size_t)(at - frames) - HTTP2_HEAD_BYTES, id,
                                               ends_stream ? NGHTTP2_FLAG_END_STREAM : 0));
    writer->frame_count++;
}

size_t http2_writer_take(struct http2_writer *writer, uint8_t *target, size_t room)
{
    size_t size = writer->bytes.size - writer->taken;

    if (size > room)
        size = room;
    if (size == 0 || writer->bytes.failed)
        return 0;
    memcpy(target, writer->bytes.data + writer->taken, size);
    writer->taken += size;
    if (writer->taken == writer->bytes.size) {
        byte_buffer_reset(&writer->bytes, WRITER_KEPT_BYTES);
        writer->taken = 0;
        writer->frame_count = 0;
    }
    return size;
}
