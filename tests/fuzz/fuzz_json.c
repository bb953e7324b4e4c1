/* SPDX-License-Identifier: MIT */
/* fuzz_json.c -- fuzzes the conversion of JSON to Protocol Buffers, which the gateway and the
 * transport http use.
 *
 * Input: a byte that selects the message type, and the text. If the text is accepted, the
 * message is written as JSON and read again, and must be unchanged. The converter of large
 * answers (json_pieces.h) must write the same JSON.
 */
#include <stdio.h>

#include "decree.pb-c.h"
#include "election.pb-c.h"
#include "fuzz.h"
#include "json_pieces.h"
#include "lock.pb-c.h"
#include "members.pb-c.h"
#include "protobuf_json.h"
#include "register.pb-c.h"
#include "rpc.pb-c.h"

#define ARENA_BYTES (16u << 20)
#define SEED_DEPTH 3u

/* Returns the message type with this index among the requests and answers of all methods, or
 * NULL past the last one. */
static const ProtobufCMessageDescriptor *descriptor_at(size_t index)
{
    static const ProtobufCServiceDescriptor *const services[] = {
        &etcdserverpb__kv__descriptor,    &etcdserverpb__watch__descriptor,
        &etcdserverpb__lease__descriptor, &etcdserverpb__cluster__descriptor,
        &etcdserverpb__auth__descriptor,  &etcdserverpb__maintenance__descriptor,
        &v3lockpb__lock__descriptor,      &v3electionpb__election__descriptor,
        &decree__v1__peer__descriptor,    &decree__v1__members__descriptor,
        &decree__v1__register__descriptor};

    for (size_t i = 0; i < FUZZ_COUNT(services); index -= 2 * services[i++]->n_methods)
        if (index < 2 * services[i]->n_methods)
            return index % 2 == 0 ? services[i]->methods[index / 2].input
                                  : services[i]->methods[index / 2].output;
    return NULL;
}

static void pack(const ProtobufCMessage *message, struct byte_buffer *out)
{
    uint8_t *dest = byte_buffer_reserve(out, protobuf_c_message_get_packed_size(message));

    byte_buffer_grew(out, protobuf_c_message_pack(message, dest));
}

struct conversion {
    struct json_pieces pieces;
    struct arena arena;
    struct byte_buffer out;
};

static int convert_piece(void *context, const uint8_t *data, size_t size)
{
    struct conversion *conversion = context;

    json_pieces_add(&conversion->pieces, data, size, &conversion->arena, &conversion->out);
    return conversion->out.failed;
}

static void assert_pieces_give(const ProtobufCMessageDescriptor *descriptor,
                               const struct byte_buffer *packed, const struct byte_buffer *json)
{
    struct conversion conversion = {0};

    arena_init_small(&conversion.arena, ARENA_BYTES);
    json_pieces_begin(&conversion.pieces, descriptor, packed->size, &conversion.out);
    assert(fuzz_in_portions(packed->data, packed->size, 1 + json->size % 61, convert_piece,
                            &conversion) == 0);
    assert(fuzz_equal(conversion.out.data, conversion.out.size, json->data, json->size));
    json_pieces_release(&conversion.pieces);
    arena_release(&conversion.arena);
    byte_buffer_release(&conversion.out);
}

static void assert_round_trip(const ProtobufCMessage *message, struct arena *arena)
{
    struct byte_buffer json = {0}, packed = {0}, again = {0};
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES];
    ProtobufCMessage *copy;

    assert(protobuf_c_message_check(message));
    protobuf_json_write(&json, message);
    assert(protobuf_json_read(&copy, (const char *)json.data, json.size, NULL, message->descriptor,
                              arena, error_text) == 0);
    pack(message, &packed);
    pack(copy, &again);
    assert(fuzz_equal(packed.data, packed.size, again.data, again.size));
    if (packed.size > 0)
        assert_pieces_give(message->descriptor, &packed, &json);
    byte_buffer_release(&json);
    byte_buffer_release(&packed);
    byte_buffer_release(&again);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    const ProtobufCMessageDescriptor *descriptor = size > 0 ? descriptor_at(data[0]) : NULL;
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES] = "";
    struct protobuf_json_document *document = NULL;
    struct arena arena;
    int error;

    if (descriptor == NULL)
        return false;
    arena_init_small(&arena, ARENA_BYTES);
    error = protobuf_json_open(&document, (const char *)data + 1, size - 1, NULL, error_text);
    for (size_t i = 0; error == 0 && i < protobuf_json_count(document); i++) {
        ProtobufCMessage *message;

        error = protobuf_json_message(&message, document, i, descriptor, &arena, error_text);
        if (error == 0)
            assert_round_trip(message, &arena);
        arena_reset(&arena);
    }
    assert(error == 0 || error_text[0] != '\0');
    protobuf_json_close(document);
    arena_release(&arena);
    return error == 0;
}

/* ---- seeds ---- */

static void add_text(struct byte_buffer *out, const char *text)
{
    byte_buffer_append(out, text, strlen(text));
}

static void add_object(struct byte_buffer *out, const ProtobufCMessageDescriptor *descriptor,
                       unsigned depth);

static void add_name(struct byte_buffer *out, const char *name)
{
    add_text(out, "\"");
    add_text(out, name);
    add_text(out, "\"");
}

static void add_value(struct byte_buffer *out, const ProtobufCFieldDescriptor *field,
                      unsigned depth)
{
    static const char *const numbers[] = {"7", "\"2147483647\"", "1e3", "\"12\""};
    const ProtobufCEnumDescriptor *names = field->descriptor;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        add_object(out, field->descriptor, depth + 1);
    else if (field->type == PROTOBUF_C_TYPE_ENUM)
        add_name(out, names->values[names->n_values - 1].name);
    else if (field->type == PROTOBUF_C_TYPE_STRING)
        add_text(out, "\"a\\u00e9\\n\"");
    else if (field->type == PROTOBUF_C_TYPE_BYTES)
        add_text(out, field->id % 2 == 0 ? "\"a2V5cw==\"" : "\"-_8\"");
    else if (field->type == PROTOBUF_C_TYPE_BOOL)
        add_text(out, "true");
    else
        add_text(out, numbers[field->id % FUZZ_COUNT(numbers)]);
}

/* Writes a JSON object with all fields of a message type. Of a oneof, all fields but the first
 * are null. */
static void add_object(struct byte_buffer *out, const ProtobufCMessageDescriptor *descriptor,
                       unsigned depth)
{
    bool has_chosen = false;

    add_text(out, "{");
    for (unsigned i = 0; depth < SEED_DEPTH && i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        bool is_choice = (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
        bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;

        add_text(out, i > 0 ? "," : "");
        add_name(out, field->name);
        add_text(out, is_list ? ":[" : ":");
        if (is_choice && has_chosen)
            add_text(out, "null");
        else
            add_value(out, field, depth);
        add_text(out, is_list ? "]" : "");
        has_chosen |= is_choice;
    }
    add_text(out, "}");
}

void fuzz_make_seeds(void)
{
    for (size_t i = 0; descriptor_at(i) != NULL; i++) {
        struct byte_buffer input = {0};

        assert(i <= UINT8_MAX);
        byte_buffer_append(&input, &(uint8_t){(uint8_t)i}, 1);
        add_object(&input, descriptor_at(i), 0);
        fuzz_seed(&input);
        byte_buffer_release(&input);
    }
}
