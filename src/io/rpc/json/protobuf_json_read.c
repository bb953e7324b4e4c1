/* SPDX-License-Identifier: MIT */
/* protobuf_json_read.c -- converts JSON to protobuf messages.
 *
 * A cursor walks over the text along with the descriptor. Each function that reads a value begins
 * at its first token, and leaves the cursor at its last.
 */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "base64.h"
#include "json_number.h"
#include "protobuf_json.h"

#define DEPTH_DEFAULT 64u
#define MESSAGE_FIELDS_MAX 128u
#define NAME_BYTES_MAX 128u /* the limit for a field's name */
/* The limit for a field's path in an error text, which leaves room for the reason. */
#define PATH_BYTES_MAX 192u

_Static_assert(PROTOBUF_JSON_SENTENCE_BYTES >= JSON_ERROR_TEXT_BYTES, "a syntax error fits");

struct protobuf_json_document {
    struct json_cursor cursor; /* at the object with this index */
    size_t index, count;
    bool is_list;
};

struct place { /* a position in the message, for the path in an error text */
    const struct place *up;
    const char *name; /* the field's name; NULL if this is element `index` of an array */
    size_t index;
};

struct json_decoder {
    struct arena *arena;
    char *sentence;
};

/* ---- error texts ---- */

static size_t print_path(const struct place *place, char *text, size_t size)
{
    size_t used = 0;
    int count;

    if (place->up != NULL)
        used = print_path(place->up, text, size);
    if (place->name == NULL && place->up == NULL)
        return 0; /* the top object has no path */
    if (place->name != NULL)
        count = snprintf(text + used, size - used, "%s%s", used > 0 ? "." : "", place->name);
    else
        count = snprintf(text + used, size - used, "[%zu]", place->index);
    used += (size_t)count;
    return used < size ? used : size - 1;
}

static int refuse(struct json_decoder *reading, const struct place *place, const char *what)
{
    size_t used = print_path(place, reading->sentence, PATH_BYTES_MAX);

    (void)snprintf(reading->sentence + used, PROTOBUF_JSON_SENTENCE_BYTES - used, "%s%s",
                   used > 0 ? ": " : "", what);
    return DECREE_INVALID;
}

static void *take(struct json_decoder *reading, size_t size)
{
    void *memory = arena_alloc(reading->arena, size > 0 ? size : 1);

    if (memory == NULL)
        (void)snprintf(reading->sentence, PROTOBUF_JSON_SENTENCE_BYTES,
                       "needs more memory than allowed");
    return memory;
}

/* ---- values ---- */

static int read_enum(struct json_decoder *reading, const struct place *place,
                     struct json_cursor *json, const ProtobufCEnumDescriptor *descriptor,
                     int *ret_number)
{
    const ProtobufCEnumValue *value = NULL;
    char name[NAME_BYTES_MAX];

    if (json->kind == '"' && json_copy_text(json, name, sizeof(name)))
        value = protobuf_c_enum_descriptor_get_value_by_name(descriptor, name);
    if (value != NULL)
        *ret_number = value->value;
    else if (json_number_read(json, PROTOBUF_C_TYPE_INT32, ret_number) != NULL)
        return refuse(reading, place, "not a known name of this enum");
    return 0;
}

static int read_string(struct json_decoder *reading, const struct place *place,
                       struct json_cursor *json, char **ret_string)
{
    size_t size = json->end - json->begin;
    char *string;

    if (json->kind != '"')
        return refuse(reading, place, "not a string");
    string = take(reading, size);
    if (string == NULL)
        return DECREE_NOMEM;
    if (!json_copy_text(json, string, size))
        return refuse(reading, place, "has a zero byte");
    *ret_string = string;
    return 0;
}

static int read_bytes(struct json_decoder *reading, const struct place *place,
                      struct json_cursor *json, ProtobufCBinaryData *ret_bytes)
{
    const char *text = json->text + json->begin + 1;
    bool has_escapes;
    uint8_t *data;
    size_t size;

    if (json->kind != '"')
        return refuse(reading, place, "not a string in base64");
    size = json->end - json->begin - 2;
    has_escapes = memchr(text, '\\', size) != NULL;
    data = take(reading, has_escapes ? size : base64_decoded_size_max(size));
    if (data == NULL)
        return DECREE_NOMEM;
    /* Some writers escape each slash. The copy is decoded in place, because it only shrinks. */
    if (has_escapes && json_copy_text(json, (char *)data, size)) {
        text = (const char *)data;
        size = strlen(text);
    }
    if (!base64_decode(data, &ret_bytes->len, text, size))
        return refuse(reading, place, "not base64");
    ret_bytes->data = data;
    return 0;
}

static int read_message(struct json_decoder *reading, const struct place *place,
                        struct json_cursor *json, const ProtobufCMessageDescriptor *descriptor,
                        ProtobufCMessage **ret_message);

static int read_value(struct json_decoder *reading, const struct place *place,
                      struct json_cursor *json, const ProtobufCFieldDescriptor *field,
                      void *ret_value)
{
    const char *wrong;

    switch (field->type) {
    case PROTOBUF_C_TYPE_BOOL:
        if (json->kind != 't' && json->kind != 'f')
            return refuse(reading, place, "not true or false");
        *(protobuf_c_boolean *)ret_value = json->kind == 't';
        return 0;
    case PROTOBUF_C_TYPE_ENUM:
        return read_enum(reading, place, json, field->descriptor, ret_value);
    case PROTOBUF_C_TYPE_STRING:
        return read_string(reading, place, json, ret_value);
    case PROTOBUF_C_TYPE_BYTES:
        return read_bytes(reading, place, json, ret_value);
    case PROTOBUF_C_TYPE_MESSAGE:
        return read_message(reading, place, json, field->descriptor, ret_value);
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        wrong = json_number_read(json, field->type, ret_value);
        return wrong == NULL ? 0 : refuse(reading, place, wrong);
    }
    return refuse(reading, place, "of an unsupported type");
}

/* ---- fields ---- */

static int read_repeated(struct json_decoder *reading, const struct place *place,
                         struct json_cursor *json, const ProtobufCFieldDescriptor *field,
                         uint8_t *message)
{
    size_t count = 0, capacity = 0, size = protobuf_json_value_size(field);
    uint8_t *values = NULL;

    if (json->kind != '[')
        return refuse(reading, place, "not a list");
    for (; json_next(json); count++) {
        struct place at = {.up = place, .index = count};
        int error;

        if (count == capacity) {
            const uint8_t *old = values;

            capacity = 2 * capacity + 2;
            values = take(reading, capacity * size);
            if (values == NULL)
                return DECREE_NOMEM;
            if (old != NULL)
                memcpy(values, old, count * size);
        }
        error = read_value(reading, &at, json, field, values + count * size);
        if (error != 0)
            return error;
    }
    *(void **)(void *)(message + field->offset) = values;
    *(size_t *)(void *)(message + field->quantifier_offset) = count;
    return 0;
}

/* Marks a oneof's field or an optional field as present. Refuses a second field of the same
 * oneof. */
static int mark_set(struct json_decoder *reading, const struct place *place,
                    const ProtobufCFieldDescriptor *field, uint8_t *message)
{
    void *quantifier = message + field->quantifier_offset;

    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
        if (*(uint32_t *)quantifier != 0)
            return refuse(reading, place, "cannot be combined with another field in this message");
        *(uint32_t *)quantifier = field->id;
    } else if (field->label == PROTOBUF_C_LABEL_OPTIONAL && field->type != PROTOBUF_C_TYPE_STRING &&
               field->type != PROTOBUF_C_TYPE_MESSAGE) {
        *(protobuf_c_boolean *)quantifier = 1;
    }
    return 0;
}

static int read_field(struct json_decoder *reading, const struct place *place,
                      struct json_cursor *json, const ProtobufCFieldDescriptor *field,
                      uint8_t *message)
{
    int error;

    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_repeated(reading, place, json, field, message);
    error = mark_set(reading, place, field, message);
    return error != 0 ? error : read_value(reading, place, json, field, message + field->offset);
}

enum spelling { SPELLED_AS_PROTO = 1, SPELLED_IN_CAMEL_CASE };

/* Compares a text with the camelCase of a name, such as createRevision for create_revision. */
static bool is_camel_case_of(const char *text, const char *name)
{
    for (bool raise = false; *name != '\0'; raise = *name++ == '_')
        if (*name != '_' && *text++ != (char)(raise ? toupper((unsigned char)*name) : *name))
            return false;
    return *text == '\0';
}

/* Reads a name and its value. `seen` has the spelling of each field that has come so far. */
static int read_member(struct json_decoder *reading, const struct place *place,
                       struct json_cursor *json, ProtobufCMessage *message, uint8_t *seen)
{
    char name[NAME_BYTES_MAX];
    bool is_name = json_copy_text(json, name, sizeof(name));

    for (unsigned i = 0; is_name && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        uint8_t spelling = strcmp(name, field->name) == 0 ? SPELLED_AS_PROTO
                                                          : SPELLED_IN_CAMEL_CASE;
        struct place at = {.up = place, .name = field->name};

        if (spelling != SPELLED_AS_PROTO && !is_camel_case_of(name, field->name))
            continue;
        if (seen[i] == spelling)
            return json_refuse(json, "duplicate object key", reading->sentence);
        if (seen[i] != 0)
            return refuse(reading, &at, "appears twice, in both spellings");
        seen[i] = spelling;
        (void)json_next(json);
        return json->kind == 'n' ? 0 : read_field(reading, &at, json, field, (uint8_t *)message);
    }
    (void)json_next(json);
    json_skip(json);
    return 0;
}

static int read_message(struct json_decoder *reading, const struct place *place,
                        struct json_cursor *json, const ProtobufCMessageDescriptor *descriptor,
                        ProtobufCMessage **ret_message)
{
    uint8_t seen[MESSAGE_FIELDS_MAX] = {0};
    ProtobufCMessage *message;

    assert(descriptor->n_fields <= MESSAGE_FIELDS_MAX);
    if (json->kind != '{')
        return refuse(reading, place, "not an object");
    message = take(reading, descriptor->sizeof_message);
    if (message == NULL)
        return DECREE_NOMEM;
    protobuf_c_message_init(descriptor, message);
    while (json_next(json)) {
        int error = read_member(reading, place, json, message, seen);

        if (error != 0)
            return error;
    }
    *ret_message = message;
    return 0;
}

/* ---- documents ---- */

static uint32_t depth_max_of(const struct protobuf_json_limits *limits)
{
    return limits != NULL && limits->depth_max != 0 ? limits->depth_max : DEPTH_DEFAULT;
}

int protobuf_json_open(struct protobuf_json_document **ret_document, const char *text, size_t size,
                       const struct protobuf_json_limits *limits, char *sentence)
{
    struct protobuf_json_document *document;
    struct json_cursor json;
    int error = json_check(text, size, depth_max_of(limits), sentence, &json);

    if (error != 0)
        return error;
    document = malloc(sizeof(*document));
    if (document == NULL) {
        (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES, "out of memory");
        return DECREE_NOMEM;
    }
    *document = (struct protobuf_json_document){.cursor = json, .is_list = json.kind == '['};
    for (; document->is_list && json_next(&json); json_skip(&json))
        if (document->count++ == 0)
            document->cursor = json;
    *ret_document = document;
    return 0;
}

void protobuf_json_close(struct protobuf_json_document *document)
{
    free(document);
}

size_t protobuf_json_count(const struct protobuf_json_document *document)
{
    return document->is_list ? document->count : 1;
}

int protobuf_json_message(ProtobufCMessage **ret_message, struct protobuf_json_document *document,
                          size_t index, const ProtobufCMessageDescriptor *descriptor,
                          struct arena *arena, char *sentence)
{
    struct json_decoder reading = {.arena = arena, .sentence = sentence};
    struct place list = {.name = ""}, element = {.up = &list, .index = index}, alone = {0};
    struct json_cursor json;

    assert(document->index <= index && index < protobuf_json_count(document));
    assert(descriptor->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC);
    for (; document->index < index; document->index++) {
        json_skip(&document->cursor);
        (void)json_next(&document->cursor);
    }
    json = document->cursor;
    return read_message(&reading, document->is_list ? &element : &alone, &json, descriptor,
                        ret_message);
}

int protobuf_json_read(ProtobufCMessage **ret_message, const char *text, size_t size,
                       const struct protobuf_json_limits *limits,
                       const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                       char *sentence)
{
    struct protobuf_json_document document = {0};
    int error = json_check(text, size, depth_max_of(limits), sentence, &document.cursor);

    return error != 0
               ? error
               : protobuf_json_message(ret_message, &document, 0, descriptor, arena, sentence);
}
