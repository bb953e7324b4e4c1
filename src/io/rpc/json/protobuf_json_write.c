/* SPDX-License-Identifier: MIT */
/* protobuf_json_write.c -- converts protobuf messages to JSON.
 *
 *     protobuf_json_write()    protobuf's own style    -> a buffer, for the gateway and between members
 *     protobuf_json_print()    the caller's style      -> a stream, a portion at a time
 */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>

#include <decree/error.h>

#include "base64.h"
#include "protobuf_json.h"
#include "utf8.h"

#define WHOLE_BYTES 24u /* The longest integer has 20 digits, a sign and two quotes. */
#define PORTION_BYTES ((size_t)64 << 10)

struct json_writer {
    struct byte_buffer *out;
    const struct protobuf_json_style *style;
    /* This stream gets the contents of `out` in portions. If it is NULL, all output stays in
     * `out`. */
    FILE *stream;
};

static const struct protobuf_json_style protobuf_style = {.wrapped = NULL};

static void put_text(struct byte_buffer *out, const char *text)
{
    byte_buffer_append(out, text, strlen(text));
}

/* ---- numbers ---- */

static void put_whole(struct byte_buffer *out, bool is_negative, uint64_t magnitude, bool is_quoted)
{
    char text[WHOLE_BYTES];
    size_t at = sizeof(text);

    if (is_quoted)
        text[--at] = '"';
    do {
        text[--at] = (char)('0' + magnitude % 10);
        magnitude /= 10;
    } while (magnitude > 0);
    if (is_negative)
        text[--at] = '-';
    if (is_quoted)
        text[--at] = '"';
    byte_buffer_append(out, text + at, sizeof(text) - at);
}

static void put_signed(struct byte_buffer *out, int64_t number, bool is_quoted)
{
    put_whole(out, number < 0, number < 0 ? 0 - (uint64_t)number : (uint64_t)number, is_quoted);
}

/* ---- text ---- */

static bool is_plain(uint8_t character, bool escapes_html)
{
    if (escapes_html && (character == '<' || character == '>' || character == '&'))
        return false;
    return character >= 0x20 && character < 0x80 && character != '"' && character != '\\';
}

/* Writes one character of a JSON string that may need an escape, or that is not ASCII. Returns how
 * many bytes of `text` it has consumed. */
static size_t put_special(struct byte_buffer *out, const uint8_t *text, bool escapes_html)
{
    size_t size = utf8_character(text, SIZE_MAX);
    char escape[8];

    if (size == 0) {
        put_text(out, "\\ufffd");
        return 1;
    }
    if (text[0] == '"' || text[0] == '\\') {
        byte_buffer_append(out, "\\", 1);
    } else if (text[0] == '\n' || text[0] == '\r' || text[0] == '\t') {
        put_text(out, text[0] == '\n' ? "\\n" : text[0] == '\r' ? "\\r" : "\\t");
        return 1;
    } else if (escapes_html && text[0] == 0xe2 && text[1] == 0x80 && (text[2] | 1) == 0xa9) {
        put_text(out, text[2] == 0xa8 ? "\\u2028" : "\\u2029");
        return size;
    } else if (text[0] < 0x80) {
        (void)snprintf(escape, sizeof(escape), "\\u%04x", text[0]);
        put_text(out, escape);
        return 1;
    }
    byte_buffer_append(out, text, size);
    return size;
}

static void put_string(struct byte_buffer *out, const char *string, bool escapes_html)
{
    const uint8_t *at = (const uint8_t *)(string == NULL ? "" : string);

    byte_buffer_append(out, "\"", 1);
    while (*at != '\0') {
        size_t plain = 0;

        while (is_plain(at[plain], escapes_html))
            plain++;
        byte_buffer_append(out, at, plain);
        at += plain;
        if (*at != '\0')
            at += put_special(out, at, escapes_html);
    }
    byte_buffer_append(out, "\"", 1);
}

void protobuf_json_write_string(struct byte_buffer *out, const char *string)
{
    put_string(out, string, protobuf_style.escapes_html);
}

static void put_bytes(struct byte_buffer *out, const ProtobufCBinaryData *bytes)
{
    size_t size = base64_encoded_size(bytes->len);
    char *text = (char *)byte_buffer_reserve(out, size + 2);

    if (text == NULL)
        return;
    text[0] = '"';
    base64_encode(text + 1, bytes->data, bytes->len);
    text[size + 1] = '"';
    byte_buffer_grew(out, size + 2);
}

/* ---- values ---- */

static void put_message(const struct json_writer *writer, const ProtobufCMessage *message);

static void put_enum(const struct json_writer *writer, const ProtobufCEnumDescriptor *descriptor,
                     int number)
{
    const ProtobufCEnumValue *value = NULL;

    if (!writer->style->plain_numbers)
        value = protobuf_c_enum_descriptor_get_value(descriptor, number);
    if (value != NULL)
        put_string(writer->out, value->name, false);
    else
        put_signed(writer->out, number, false);
}

static void put_value(const struct json_writer *writer, const ProtobufCFieldDescriptor *field,
                      const void *value)
{
    struct byte_buffer *out = writer->out;

    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        put_signed(out, *(const int32_t *)value, false);
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        put_signed(out, *(const int64_t *)value, !writer->style->plain_numbers);
        break;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        put_whole(out, false, *(const uint32_t *)value, false);
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        put_whole(out, false, *(const uint64_t *)value, !writer->style->plain_numbers);
        break;
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        assert(0 && "no message has a floating-point field");
        break;
    case PROTOBUF_C_TYPE_BOOL:
        put_text(out, *(const protobuf_c_boolean *)value ? "true" : "false");
        break;
    case PROTOBUF_C_TYPE_ENUM:
        put_enum(writer, field->descriptor, *(const int *)value);
        break;
    case PROTOBUF_C_TYPE_STRING:
        put_string(out, *(char *const *)value, writer->style->escapes_html);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        put_bytes(out, value);
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        put_message(writer, *(ProtobufCMessage *const *)value);
        break;
    }
}

size_t protobuf_json_value_size(const ProtobufCFieldDescriptor *field)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        return sizeof(uint32_t);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return sizeof(uint64_t);
    case PROTOBUF_C_TYPE_FLOAT:
        return sizeof(float);
    case PROTOBUF_C_TYPE_DOUBLE:
        return sizeof(double);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_ENUM:
        return sizeof(int);
    case PROTOBUF_C_TYPE_STRING:
        return sizeof(char *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(ProtobufCMessage *);
    }
    assert(0 && "unknown type of protobuf-c");
    return 0;
}

/* Returns true if the field has its default value, such as 0 or "", which proto3 leaves out. */
static bool is_zero(const ProtobufCFieldDescriptor *field, const void *value)
{
    const uint8_t *bytes = value;
    size_t size = protobuf_json_value_size(field);

    if (field->type == PROTOBUF_C_TYPE_STRING)
        return *(char *const *)value == NULL || **(char *const *)value == '\0';
    if (field->type == PROTOBUF_C_TYPE_BYTES)
        return ((const ProtobufCBinaryData *)value)->len == 0;
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != 0)
            return false;
    }
    return true;
}

bool protobuf_json_is_set(const ProtobufCFieldDescriptor *field, const void *message)
{
    const void *value = (const uint8_t *)message + field->offset;
    const void *quantifier = (const uint8_t *)message + field->quantifier_offset;

    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return *(const size_t *)quantifier > 0;
    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
        return *(const uint32_t *)quantifier == field->id;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return *(void *const *)value != NULL;
    if (field->label == PROTOBUF_C_LABEL_REQUIRED)
        return true;
    if (field->label == PROTOBUF_C_LABEL_OPTIONAL && field->type == PROTOBUF_C_TYPE_STRING)
        return *(void *const *)value != NULL && *(void *const *)value != field->default_value;
    if (field->label == PROTOBUF_C_LABEL_OPTIONAL)
        return *(const protobuf_c_boolean *)quantifier;
    return !is_zero(field, value);
}

/* ---- messages ---- */

/* Writes the buffer to the stream once it has least_bytes. */
static void drain(const struct json_writer *writer, size_t least_bytes)
{
    if (writer->stream == NULL || writer->out->failed || writer->out->size < least_bytes)
        return;
    fwrite(writer->out->data, 1, writer->out->size, writer->stream);
    writer->out->size = 0;
}

/* Writes a field's name. Names are identifiers, so nothing in them needs an escape. */
static void put_name(struct byte_buffer *out, const char *name)
{
    size_t size = strlen(name);
    char *text = (char *)byte_buffer_reserve(out, size + 3);

    if (text == NULL)
        return;
    text[0] = '"';
    memcpy(text + 1, name, size);
    text[size + 1] = '"';
    text[size + 2] = ':';
    byte_buffer_grew(out, size + 3);
}

/* Writes a name in Go's style, such as "ResponsePut" for "response_put". */
static void put_go_name(struct byte_buffer *out, const char *name)
{
    byte_buffer_append(out, "\"", 1);
    for (const char *at = name; *at != '\0'; at++) {
        char letter = at == name || at[-1] == '_' ? (char)toupper((unsigned char)*at) : *at;

        if (letter != '_')
            byte_buffer_append(out, &letter, 1);
    }
    byte_buffer_append(out, "\":", 2);
}

static void put_list(const struct json_writer *writer, const ProtobufCFieldDescriptor *field,
                     const uint8_t *values, size_t count)
{
    size_t value_size = protobuf_json_value_size(field);

    byte_buffer_append(writer->out, "[", 1);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            byte_buffer_append(writer->out, ",", 1);
        put_value(writer, field, values + i * value_size);
        drain(writer, PORTION_BYTES);
    }
    byte_buffer_append(writer->out, "]", 1);
}

static void put_field(const struct json_writer *writer, const ProtobufCFieldDescriptor *field,
                      const ProtobufCMessage *message)
{
    const uint8_t *value = (const uint8_t *)message + field->offset;
    const void *quantifier = (const uint8_t *)message + field->quantifier_offset;

    if (message->descriptor == writer->style->wrapped) {
        put_name(writer->out, writer->style->wrapper);
        byte_buffer_append(writer->out, "{", 1);
        if (writer->style->keeps_wrapped_names)
            put_name(writer->out, field->name);
        else
            put_go_name(writer->out, field->name);
        put_value(writer, field, value);
        byte_buffer_append(writer->out, "}", 1);
        return;
    }
    put_name(writer->out, field->name);
    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        put_list(writer, field, *(const uint8_t *const *)(const void *)value,
                 *(const size_t *)quantifier);
    else
        put_value(writer, field, value);
}

static void put_message(const struct json_writer *writer, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *descriptor;
    bool is_first = true;

    byte_buffer_append(writer->out, "{", 1);
    if (message != NULL) {
        descriptor = message->descriptor;
        assert(descriptor->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC);
        for (unsigned i = 0; i < descriptor->n_fields; i++) {
            if (!protobuf_json_is_set(&descriptor->fields[i], message))
                continue;
            if (!is_first)
                byte_buffer_append(writer->out, ",", 1);
            put_field(writer, &descriptor->fields[i], message);
            is_first = false;
        }
    }
    byte_buffer_append(writer->out, "}", 1);
}

void protobuf_json_write(struct byte_buffer *out, const ProtobufCMessage *message)
{
    const struct json_writer writer = {.out = out, .style = &protobuf_style};

    put_message(&writer, message);
}

int protobuf_json_print(FILE *stream, ProtobufCType type, const void *value,
                        const struct protobuf_json_style *style)
{
    struct byte_buffer text = {0};
    const struct json_writer writer = {.out = &text, .style = style, .stream = stream};
    const ProtobufCFieldDescriptor field = {.type = type};
    int error;

    assert(type != PROTOBUF_C_TYPE_ENUM || style->plain_numbers);
    put_value(&writer, &field, value);
    drain(&writer, 0);
    error = text.failed ? DECREE_NOMEM : 0;
    byte_buffer_release(&text);
    return error;
}
