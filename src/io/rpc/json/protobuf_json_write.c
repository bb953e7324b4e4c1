/* SPDX-License-Identifier: MIT */
/* protobuf_json_write.c -- converts protobuf messages to JSON; see protobuf_json.h. */
#include <assert.h>
#include <ctype.h>

#include "protobuf_json.h"

static void put_enum(struct json_writer *json, const char *name,
                     const ProtobufCEnumDescriptor *descriptor, int number,
                     const struct protobuf_json_style *style)
{
    const ProtobufCEnumValue *value = NULL;

    if (!style->plain_numbers)
        value = protobuf_c_enum_descriptor_get_value(descriptor, number);
    if (value != NULL)
        json_put_text(json, name, value->name);
    else
        json_put_signed(json, name, number);
}

static void put_value(struct json_writer *json, const char *name,
                      const ProtobufCFieldDescriptor *field, const void *value,
                      const struct protobuf_json_style *style)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
        json_put_signed(json, name, *(const int32_t *)value);
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        if (style->plain_numbers)
            json_put_signed(json, name, *(const int64_t *)value);
        else
            json_put_quoted_signed(json, name, *(const int64_t *)value);
        break;
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
        json_put_unsigned(json, name, *(const uint32_t *)value);
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        if (style->plain_numbers)
            json_put_unsigned(json, name, *(const uint64_t *)value);
        else
            json_put_quoted_unsigned(json, name, *(const uint64_t *)value);
        break;
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        assert(0 && "no message has a floating-point field");
        break;
    case PROTOBUF_C_TYPE_BOOL:
        json_put_bool(json, name, *(const protobuf_c_boolean *)value);
        break;
    case PROTOBUF_C_TYPE_ENUM:
        put_enum(json, name, field->descriptor, *(const int *)value, style);
        break;
    case PROTOBUF_C_TYPE_STRING:
        json_put_text(json, name, *(char *const *)value);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        json_put_base64(json, name, ((const ProtobufCBinaryData *)value)->data,
                        ((const ProtobufCBinaryData *)value)->len);
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        protobuf_json_put(json, name, *(ProtobufCMessage *const *)value, style);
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

/* Writes the field in an object of its own. Go's name for "response_put" is "ResponsePut". */
static void put_wrapped(struct json_writer *json, const ProtobufCFieldDescriptor *field,
                        const void *value, const struct protobuf_json_style *style)
{
    char go_name[64] = "", *end = go_name;

    assert(strlen(field->name) < sizeof(go_name));
    for (const char *at = field->name; *at != '\0'; at++)
        if (*at != '_')
            *end++ = at == field->name || at[-1] == '_' ? (char)toupper((unsigned char)*at) : *at;
    json_begin_object(json, style->wrapper);
    put_value(json, style->keeps_wrapped_names ? field->name : go_name, field, value, style);
    json_end_object(json);
}

static void put_list(struct json_writer *json, const ProtobufCFieldDescriptor *field,
                     const uint8_t *message, const struct protobuf_json_style *style)
{
    const uint8_t *values = *(const uint8_t *const *)(const void *)(message + field->offset);
    size_t count = *(const size_t *)(const void *)(message + field->quantifier_offset);
    size_t value_size = protobuf_json_value_size(field);

    json_begin_array(json, field->name);
    for (size_t i = 0; i < count; i++)
        put_value(json, NULL, field, values + i * value_size, style);
    json_end_array(json);
}

void protobuf_json_put_fields(struct json_writer *json, const ProtobufCMessage *message,
                              const struct protobuf_json_style *style)
{
    const uint8_t *bytes = (const uint8_t *)message;

    if (message == NULL)
        return;
    assert(message->descriptor->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC);
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

        if (!protobuf_json_is_set(field, message))
            continue;
        if (message->descriptor == style->wrapped)
            put_wrapped(json, field, bytes + field->offset, style);
        else if (field->label == PROTOBUF_C_LABEL_REPEATED)
            put_list(json, field, bytes, style);
        else
            put_value(json, field->name, field, bytes + field->offset, style);
    }
}

void protobuf_json_put(struct json_writer *json, const char *name, const ProtobufCMessage *message,
                       const struct protobuf_json_style *style)
{
    json_begin_object(json, name);
    protobuf_json_put_fields(json, message, style);
    json_end_object(json);
}

void protobuf_json_write(struct byte_buffer *out, const ProtobufCMessage *message)
{
    struct json_writer json = {.text = *out};

    protobuf_json_put(&json, NULL, message, &(struct protobuf_json_style){});
    *out = json.text;
}
