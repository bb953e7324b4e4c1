/* SPDX-License-Identifier: MIT */
/* protobuf_json_read.c -- converts JSON to protobuf messages.
 *
 * jansson makes a tree of the text, and the tree is walked along with the descriptor. The tree
 * needs many times as much memory as the text, so the text is scanned first to estimate that
 * memory. Each bracket, comma and colon outside of strings stands for a part of the tree, whose
 * size is roughly known.
 */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>

#include <decree/error.h>

#include "base64.h"
#include "json_number.h"
#include "protobuf_json.h"

#define DEPTH_DEFAULT 64u
#define MEMORY_DEFAULT (64u << 20)
/* The estimated memory of an empty object or array in jansson's tree. */
#define CONTAINER_BYTES 256u
/* The estimated memory of a name or a value, without its text. */
#define ENTRY_BYTES 128u
#define NAME_BYTES_MAX 128u /* the limit for a field's name */
/* The limit for a field's path in an error text, which leaves room for the reason. */
#define PATH_BYTES_MAX 192u

struct protobuf_json_document {
    json_t *root;
};

struct place { /* a position in the tree, for the path in an error text */
    const struct place *up;
    const char *name; /* the field's name; NULL if this is element `index` of an array */
    size_t index;
};

struct reading {
    struct arena *arena;
    char *sentence;
};

static const struct protobuf_json_limits defaults = {DEPTH_DEFAULT, MEMORY_DEFAULT};

/* ---- the scan before parsing ---- */

/* Returns TOO_LARGE if the text nests too deeply or would need too much memory, and otherwise 0. It
 * does not check the syntax, which jansson does. */
static int look_through(const char *text, size_t size, const struct protobuf_json_limits *limits,
                        char *sentence)
{
    size_t cost = size;
    uint32_t depth = 0;
    bool in_string = false;

    for (size_t i = 0; i < size && depth <= limits->depth_max; i++) {
        if (in_string && text[i] == '\\')
            i++;
        else if (text[i] == '"')
            in_string = !in_string;
        else if (in_string)
            continue;
        else if (text[i] == '{' || text[i] == '[') {
            depth++;
            cost += CONTAINER_BYTES;
        } else if (text[i] == '}' || text[i] == ']')
            depth -= depth > 0;
        else if (text[i] == ',' || text[i] == ':')
            cost += ENTRY_BYTES;
    }
    if (depth > limits->depth_max) {
        (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES, "nested deeper than %u levels",
                       limits->depth_max);
        return DECREE_TOO_LARGE;
    }
    if (cost > limits->memory_max) {
        (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES,
                       "would need more than %zu bytes of memory", limits->memory_max);
        return DECREE_TOO_LARGE;
    }
    return 0;
}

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

static int refuse(struct reading *reading, const struct place *place, const char *what)
{
    size_t used = print_path(place, reading->sentence, PATH_BYTES_MAX);

    (void)snprintf(reading->sentence + used, PROTOBUF_JSON_SENTENCE_BYTES - used, "%s%s",
                   used > 0 ? ": " : "", what);
    return DECREE_INVALID;
}

static void *take(struct reading *reading, size_t size)
{
    void *memory = arena_alloc(reading->arena, size > 0 ? size : 1);

    if (memory == NULL)
        (void)snprintf(reading->sentence, PROTOBUF_JSON_SENTENCE_BYTES,
                       "needs more memory than allowed");
    return memory;
}

/* ---- values ---- */

static int read_enum(struct reading *reading, const struct place *place, const json_t *json,
                     const ProtobufCEnumDescriptor *descriptor, int *ret_number)
{
    const char *name = json_string_value(json);
    const ProtobufCEnumValue *value;

    value = name == NULL ? NULL : protobuf_c_enum_descriptor_get_value_by_name(descriptor, name);
    if (value != NULL)
        *ret_number = value->value;
    else if (json_number_read(json, PROTOBUF_C_TYPE_INT32, ret_number) != NULL)
        return refuse(reading, place, "not a known name of this enum");
    return 0;
}

static int read_string(struct reading *reading, const struct place *place, const json_t *json,
                       char **ret_string)
{
    const char *text = json_string_value(json);
    size_t size = json_string_length(json);
    char *string;

    if (text == NULL)
        return refuse(reading, place, "not a string");
    if (strlen(text) != size)
        return refuse(reading, place, "has a zero byte");
    string = take(reading, size + 1);
    if (string == NULL)
        return DECREE_NOMEM;
    memcpy(string, text, size + 1);
    *ret_string = string;
    return 0;
}

static int read_bytes(struct reading *reading, const struct place *place, const json_t *json,
                      ProtobufCBinaryData *ret_bytes)
{
    const char *text = json_string_value(json);
    size_t size = json_string_length(json);
    uint8_t *data;

    if (text == NULL)
        return refuse(reading, place, "not a string in base64");
    data = take(reading, base64_decoded_size_max(size));
    if (data == NULL)
        return DECREE_NOMEM;
    if (!base64_decode(data, &ret_bytes->len, text, size))
        return refuse(reading, place, "not base64");
    ret_bytes->data = data;
    return 0;
}

static int read_message(struct reading *reading, const struct place *place, const json_t *json,
                        const ProtobufCMessageDescriptor *descriptor,
                        ProtobufCMessage **ret_message);

static int read_value(struct reading *reading, const struct place *place, const json_t *json,
                      const ProtobufCFieldDescriptor *field, void *ret_value)
{
    const char *wrong;

    switch (field->type) {
    case PROTOBUF_C_TYPE_BOOL:
        if (!json_is_boolean(json))
            return refuse(reading, place, "not true or false");
        *(protobuf_c_boolean *)ret_value = json_is_true(json);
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

static int read_repeated(struct reading *reading, const struct place *place, const json_t *json,
                         const ProtobufCFieldDescriptor *field, uint8_t *message)
{
    size_t count = json_array_size(json), size = protobuf_json_value_size(field);
    uint8_t *values;

    if (!json_is_array(json))
        return refuse(reading, place, "not a list");
    values = take(reading, count * size);
    if (values == NULL)
        return DECREE_NOMEM;
    memset(values, 0, count * size);
    for (size_t i = 0; i < count; i++) {
        struct place at = {.up = place, .index = i};
        int error = read_value(reading, &at, json_array_get(json, i), field, values + i * size);

        if (error != 0)
            return error;
    }
    *(void **)(void *)(message + field->offset) = values;
    *(size_t *)(void *)(message + field->quantifier_offset) = count;
    return 0;
}

/* Marks a oneof's field or an optional field as present. Refuses a second field of the same
 * oneof. */
static int mark_set(struct reading *reading, const struct place *place,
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

static int read_field(struct reading *reading, const struct place *place, const json_t *json,
                      const ProtobufCFieldDescriptor *field, uint8_t *message)
{
    int error;

    if (field->label == PROTOBUF_C_LABEL_REPEATED)
        return read_repeated(reading, place, json, field, message);
    error = mark_set(reading, place, field, message);
    return error != 0 ? error : read_value(reading, place, json, field, message + field->offset);
}

/* Converts a field's name to camelCase, such as create_revision to createRevision. */
static void camel_case(const char *name, char *ret_camel)
{
    size_t used = 0;
    bool raise = false;

    for (; *name != '\0' && used < NAME_BYTES_MAX - 1; name++) {
        if (*name != '_')
            ret_camel[used++] = (char)(raise ? toupper((unsigned char)*name) : *name);
        raise = *name == '_';
    }
    ret_camel[used] = '\0';
}

/* Finds the field's value in the object, under its name or its camelCase. *ret_value is NULL if it
 * is missing or null. */
static int find_value(struct reading *reading, const struct place *place, const json_t *json,
                      const ProtobufCFieldDescriptor *field, const json_t **ret_value)
{
    const json_t *value = json_object_get(json, field->name), *other = NULL;
    char camel[NAME_BYTES_MAX];

    if (strchr(field->name, '_') != NULL) {
        camel_case(field->name, camel);
        other = json_object_get(json, camel);
    }
    if (value != NULL && other != NULL)
        return refuse(reading, place, "appears twice, in both spellings");
    value = value != NULL ? value : other;
    *ret_value = value == NULL || json_is_null(value) ? NULL : value;
    return 0;
}

static int read_message(struct reading *reading, const struct place *place, const json_t *json,
                        const ProtobufCMessageDescriptor *descriptor,
                        ProtobufCMessage **ret_message)
{
    ProtobufCMessage *message;

    if (!json_is_object(json))
        return refuse(reading, place, "not an object");
    message = take(reading, descriptor->sizeof_message);
    if (message == NULL)
        return DECREE_NOMEM;
    protobuf_c_message_init(descriptor, message);
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        struct place at = {.up = place, .name = field->name};
        const json_t *value;
        int error = find_value(reading, &at, json, field, &value);

        if (error == 0 && value != NULL)
            error = read_field(reading, &at, value, field, (uint8_t *)message);
        if (error != 0)
            return error;
    }
    *ret_message = message;
    return 0;
}

/* ---- documents ---- */

/* Writes jansson's error text, without the excerpt of the input at its end, and returns INVALID. */
static int refuse_text(const json_error_t *error, char *sentence)
{
    const char *near = strstr(error->text, " near ");
    int size = near == NULL ? (int)strlen(error->text) : (int)(near - error->text);

    (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES, "not JSON: line %d, column %d: %.*s",
                   error->line, error->column, size, error->text);
    return DECREE_INVALID;
}

static int refuse_for_memory(char *sentence)
{
    (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES, "out of memory");
    return DECREE_NOMEM;
}

int protobuf_json_open(struct protobuf_json_document **ret_document, const char *text, size_t size,
                       const struct protobuf_json_limits *limits, char *sentence)
{
    struct protobuf_json_limits allowed = limits == NULL ? defaults : *limits;
    struct protobuf_json_document *document;
    json_error_t json_error;
    int error;

    if (allowed.depth_max == 0)
        allowed.depth_max = DEPTH_DEFAULT;
    if (allowed.memory_max == 0)
        allowed.memory_max = MEMORY_DEFAULT;
    error = look_through(text, size, &allowed, sentence);
    if (error != 0)
        return error;
    document = calloc(1, sizeof(*document));
    if (document == NULL)
        return refuse_for_memory(sentence);
    error = json_number_load(text, size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &json_error,
                             &document->root);
    if (error != 0) {
        free(document);
        return error == DECREE_NOMEM ? refuse_for_memory(sentence)
                                     : refuse_text(&json_error, sentence);
    }
    *ret_document = document;
    return 0;
}

void protobuf_json_close(struct protobuf_json_document *document)
{
    if (document == NULL)
        return;
    json_decref(document->root);
    free(document);
}

size_t protobuf_json_count(const struct protobuf_json_document *document)
{
    return json_is_array(document->root) ? json_array_size(document->root) : 1;
}

int protobuf_json_message(ProtobufCMessage **ret_message,
                          const struct protobuf_json_document *document, size_t index,
                          const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                          char *sentence)
{
    struct reading reading = {.arena = arena, .sentence = sentence};
    struct place list = {.name = ""}, element = {.up = &list, .index = index}, alone = {0};
    bool is_list = json_is_array(document->root);

    assert(index < protobuf_json_count(document));
    assert(descriptor->magic == PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC);
    return read_message(&reading, is_list ? &element : &alone,
                        is_list ? json_array_get(document->root, index) : document->root,
                        descriptor, ret_message);
}

int protobuf_json_read(ProtobufCMessage **ret_message, const char *text, size_t size,
                       const struct protobuf_json_limits *limits,
                       const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                       char *sentence)
{
    struct protobuf_json_document *document;
    int error = protobuf_json_open(&document, text, size, limits, sentence);

    if (error != 0)
        return error;
    if (json_is_object(document->root)) {
        error = protobuf_json_message(ret_message, document, 0, descriptor, arena, sentence);
    } else {
        (void)snprintf(sentence, PROTOBUF_JSON_SENTENCE_BYTES, "not an object");
        error = DECREE_INVALID;
    }
    protobuf_json_close(document);
    return error;
}
