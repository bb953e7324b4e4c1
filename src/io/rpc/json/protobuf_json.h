/* SPDX-License-Identifier: MIT */
/* protobuf_json.h -- converts any protobuf message to and from JSON, using only its descriptor.
 *
 *     message                                 JSON
 *     numbers up to 32 bits, bool             number, true or false
 *     int64, uint64 and their like            "18446744073709551615": a string, as JavaScript needs it
 *     bytes                                   "aGVsbG8=": base64
 *     enum                                    "P2A": its name; a number if it has none
 *     message; repeated                       object; array
 *     oneof                                   the field that is set, flat among the others
 *     zero, "", not set                       left out, but not in a oneof
 *
 * Names are written as in the .proto file. The reader also accepts their camelCase, numbers with or
 * without quotes, base64 in either alphabet with or without padding, and null for a field that is
 * not set. Fields that the message does not have are ignored. A field that comes twice, and two
 * fields of one oneof, are refused. Maps are written as protobuf-c has them, as lists of key and
 * value.
 *
 * The reader builds no tree of the text. So the limit of the caller's arena bounds its memory.
 */
#ifndef DECREE_RPC_PROTOBUF_JSON_H
#define DECREE_RPC_PROTOBUF_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "arena.h"
#include "json_writer.h"

#define PROTOBUF_JSON_SENTENCE_BYTES 256u

/* Appends the JSON form of the message, without spaces. If memory runs out, it sets out->failed. */
void protobuf_json_write(struct byte_buffer *out, const ProtobufCMessage *message);

/* These options imitate the JSON of other programs, where it differs from protobuf's own. */
struct protobuf_json_style {
    bool plain_numbers; /* 64-bit numbers without quotes, enums as numbers */
    /* In messages of this type, the oneof is written as a nested object, as Go's own JSON has it:
     * "wrapper":{"NameOfTheField":...}. May be NULL. */
    const ProtobufCMessageDescriptor *wrapped;
    const char *wrapper;
    bool keeps_wrapped_names; /* writes "name_of_the_field" in the wrapper instead */
};

/* Writes the message as an object. NULL counts as an empty message. */
void protobuf_json_put(struct json_writer *json, const char *name, const ProtobufCMessage *message,
                       const struct protobuf_json_style *style);

/* Adds the fields of the message to the open object. */
void protobuf_json_put_fields(struct json_writer *json, const ProtobufCMessage *message,
                              const struct protobuf_json_style *style);

/* Fields that are 0 take their defaults. */
struct protobuf_json_limits {
    uint32_t depth_max; /* the nesting of objects and arrays; default 64 */
};

struct protobuf_json_document;

/* Checks and borrows a text that is one object, or an array of objects. `limits` may be NULL. On
 * failure, `sentence` says what is wrong, and where. Errors: INVALID; NOMEM; TOO_LARGE: the nesting
 * exceeds `limits`. */
[[nodiscard]] int protobuf_json_open(struct protobuf_json_document **ret_document, const char *text,
                                     size_t size, const struct protobuf_json_limits *limits,
                                     char *sentence);

/* Returns the number of objects in the document, which is 1 unless it is an array. */
size_t protobuf_json_count(const struct protobuf_json_document *document);

/* Converts the object at this index to a message, which lives until the arena is reset. After an
 * error, `sentence` names the faulty field: "paxos.pvalues[2].slot: not a number". Errors: INVALID;
 * NOMEM, also if the arena has reached its limit. The indexes of successive calls must not fall. */
[[nodiscard]] int protobuf_json_message(ProtobufCMessage **ret_message,
                                        struct protobuf_json_document *document, size_t index,
                                        const ProtobufCMessageDescriptor *descriptor,
                                        struct arena *arena, char *sentence);

void protobuf_json_close(struct protobuf_json_document *document); /* NULL is fine */

/* Opens, converts and closes in one call, for a text that is one object. */
[[nodiscard]] int protobuf_json_read(ProtobufCMessage **ret_message, const char *text, size_t size,
                                     const struct protobuf_json_limits *limits,
                                     const ProtobufCMessageDescriptor *descriptor,
                                     struct arena *arena, char *sentence);

/* ---- helpers for other code that walks over messages ---- */

/* Returns the size of one value of the field, as it is stored in a message or in the array of a
 * repeated field. */
size_t protobuf_json_value_size(const ProtobufCFieldDescriptor *field);

/* Returns true if the message has a value in this field. A zero counts only if it is the chosen
 * field of a oneof. */
bool protobuf_json_is_set(const ProtobufCFieldDescriptor *field, const void *message);

#endif
