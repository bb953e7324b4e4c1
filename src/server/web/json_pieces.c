/* SPDX-License-Identifier: MIT */
/* json_pieces.c -- converts a message to JSON while it arrives in pieces; see json_pieces.h.
 *
 * To convert a small field, this file unpacks it as if it were a whole message, and converts
 * that message to JSON. It then copies the field's value out of the JSON.
 */
#include "json_pieces.h"

#include <assert.h>

#include "array.h"
#include "base64.h"
#include "bytes.h"
#include "protobuf_json.h"

/* A field up to this size is gathered and converted whole. Larger messages and bytes are converted
 * as they arrive. */
#define SMALL_FIELD_BYTES ((size_t)4 << 10)
#define HEAD_BYTES_MAX 20u /* This is enough for a field's tag, and its length or value. */
#define WIRE_VARINT 0u
#define WIRE_LENGTH 2u

struct json_level {
    const ProtobufCMessageDescriptor *descriptor;
    const ProtobufCFieldDescriptor *last; /* the field that was written last */
    size_t left; /* how many bytes of this message remain after the current field */
};

struct field_head {
    const ProtobufCFieldDescriptor *field;
    size_t size, body_size;
};

static void pieces_put(struct byte_buffer *out, const char *text)
{
    byte_buffer_append(out, text, strlen(text));
}

static struct json_level *pieces_level(const struct json_pieces *pieces)
{
    assert(pieces->depth > 0);
    return &pieces->levels[pieces->depth - 1];
}

static bool pieces_is_list(const ProtobufCFieldDescriptor *field)
{
    return field != NULL && field->label == PROTOBUF_C_LABEL_REPEATED;
}

/* Writes the punctuation and the name that precede a value of this field. */
static void pieces_put_name(struct json_level *level, const ProtobufCFieldDescriptor *field,
                            struct byte_buffer *out)
{
    if (level->last == field && pieces_is_list(field)) {
        pieces_put(out, ",");
        return;
    }
    pieces_put(out, pieces_is_list(level->last) ? "],\"" : level->last != NULL ? ",\"" : "\"");
    pieces_put(out, field->name);
    pieces_put(out, pieces_is_list(field) ? "\":[" : "\":");
    level->last = field;
}

void json_pieces_begin(struct json_pieces *pieces, const ProtobufCMessageDescriptor *descriptor,
                       size_t size, struct byte_buffer *out)
{
    assert(size > 0);
    if (!ARRAY_RESERVE(pieces->levels, pieces->level_capacity, pieces->depth + 1, 8)) {
        pieces->failed = out->failed = true;
        return;
    }
    pieces->levels[pieces->depth++] = (struct json_level){.descriptor = descriptor, .left = size};
    pieces_put(out, "{");
}

static void pieces_close_levels(struct json_pieces *pieces, struct byte_buffer *out)
{
    for (; pieces->depth > 0 && pieces_level(pieces)->left == 0; pieces->depth--)
        pieces_put(out, pieces_is_list(pieces_level(pieces)->last) ? "]}" : "}");
}

/* ---- large fields of bytes ---- */

static void pieces_put_base64(struct byte_buffer *out, const uint8_t *data, size_t size)
{
    uint8_t *dest = byte_buffer_reserve(out, base64_encoded_size(size));

    if (dest == NULL)
        return;
    base64_encode((char *)dest, data, size);
    byte_buffer_grew(out, base64_encoded_size(size));
}

/* Converts the next bytes of a large `bytes` field to base64. Returns the number of bytes that it
 * took. */
static size_t pieces_add_bytes(struct json_pieces *pieces, const uint8_t *data, size_t size,
                               struct byte_buffer *out)
{
    struct byte_buffer *group = &pieces->field;
    size_t taken = (size < pieces->bytes_left ? size : pieces->bytes_left) / 3 * 3;

    if (group->size == 0 && taken > 0) {
        pieces_put_base64(out, data, taken);
    } else {
        taken = 1;
        byte_buffer_append(group, data, 1);
    }
    pieces->bytes_left -= taken;
    if (group->size == 3 || (group->size > 0 && pieces->bytes_left == 0)) {
        pieces_put_base64(out, group->data, group->size);
        group->size = 0;
    }
    if (pieces->bytes_left == 0) {
        pieces_put(out, "\"");
        pieces_close_levels(pieces, out);
    }
    return taken;
}

/* ---- fields ---- */

/* Reads a field's tag, and its length or value. Returns false if these are incomplete or invalid.
 * Numbers of fixed size are refused, because etcd's messages have none. */
static bool pieces_read_head(struct json_pieces *pieces, struct field_head *ret_head)
{
    const struct json_level *level = pieces_level(pieces);
    struct field_head head = {0};
    struct reader reader;
    uint64_t tag, number;

    reader_init(&reader, pieces->field.data, pieces->field.size);
    tag = read_varint(&reader);
    number = read_varint(&reader);
    if (reader.failed) {
        pieces->failed = pieces->field.size >= HEAD_BYTES_MAX || pieces->field.size >= level->left;
        return false;
    }
    head.size = pieces->field.size - reader_left(&reader);
    head.field = protobuf_c_message_descriptor_get_field(level->descriptor, (unsigned)(tag >> 3));
    head.body_size = (tag & 7) == WIRE_LENGTH ? (size_t)number : 0;
    pieces->failed = head.field == NULL || ((tag & 7) != WIRE_LENGTH && (tag & 7) != WIRE_VARINT) ||
                     head.size > level->left || head.body_size > level->left - head.size;
    *ret_head = head;
    return !pieces->failed;
}

static void pieces_open_field(struct json_pieces *pieces, const struct field_head *head,
                              struct byte_buffer *out)
{
    pieces_level(pieces)->left -= head->size + head->body_size;
    pieces_put_name(pieces_level(pieces), head->field, out);
    pieces->field.size = 0;
    if (head->field->type == PROTOBUF_C_TYPE_MESSAGE) {
        json_pieces_begin(pieces, head->field->descriptor, head->body_size, out);
        return;
    }
    pieces_put(out, "\"");
    pieces->bytes_left = head->body_size;
}

/* Converts a complete small field. It makes the JSON of a message that has only this field, and
 * copies the value out of it. That JSON is {"name":VALUE} or {"name":[VALUE]}, or {} for a value
 * that JSON leaves out. */
static void pieces_convert_field(struct json_pieces *pieces, const ProtobufCFieldDescriptor *field,
                                 struct arena *arena, struct byte_buffer *out)
{
    struct json_level *level = pieces_level(pieces);
    size_t after = pieces_is_list(field) ? 2 : 1, before = strlen(field->name) + 3 + after;
    const ProtobufCMessage *message = protobuf_c_message_unpack(
        level->descriptor, &arena->allocator, pieces->field.size, pieces->field.data);

    pieces->text.size = 0;
    if (message != NULL)
        protobuf_json_write(&pieces->text, message);
    pieces->failed = message == NULL || pieces->text.failed;
    if (!pieces->failed && pieces->text.size > before + after) {
        pieces_put_name(level, field, out);
        byte_buffer_append(out, pieces->text.data + before, pieces->text.size - before - after);
    }
    level->left -= pieces->field.size;
    pieces->field.size = 0;
    pieces_close_levels(pieces, out);
}

/* Collects bytes of the next field. It converts a small field when that is complete, and begins a
 * large one as soon as possible. Returns the number of bytes that it took. */
static size_t pieces_add_to_field(struct json_pieces *pieces, const uint8_t *data, size_t size,
                                  struct arena *arena, struct byte_buffer *out)
{
    struct field_head head;
    size_t taken = 1, missing;

    byte_buffer_append(&pieces->field, data, 1);
    if (!pieces_read_head(pieces, &head))
        return taken;
    if (head.body_size > SMALL_FIELD_BYTES && (head.field->type == PROTOBUF_C_TYPE_MESSAGE ||
                                               head.field->type == PROTOBUF_C_TYPE_BYTES)) {
        pieces_open_field(pieces, &head, out);
        return taken;
    }
    missing = head.size + head.body_size - pieces->field.size;
    taken += missing < size - 1 ? missing : size - 1;
    byte_buffer_append(&pieces->field, data + 1, taken - 1);
    if (pieces->field.size == head.size + head.body_size)
        pieces_convert_field(pieces, head.field, arena, out);
    return taken;
}

void json_pieces_add(struct json_pieces *pieces, const uint8_t *data, size_t size,
                     struct arena *arena, struct byte_buffer *out)
{
    while (size > 0 && !pieces->failed && !pieces->field.failed && pieces->depth > 0) {
        size_t taken = pieces->bytes_left > 0 ? pieces_add_bytes(pieces, data, size, out)
                                              : pieces_add_to_field(pieces, data, size, arena, out);

        data += taken;
        size -= taken;
    }
    arena_reset(arena);
    out->failed = out->failed || pieces->failed || pieces->field.failed || size > 0;
}

void json_pieces_release(struct json_pieces *pieces)
{
    free(pieces->levels);
    byte_buffer_release(&pieces->field);
    byte_buffer_release(&pieces->text);
    *pieces = (struct json_pieces){0};
}
