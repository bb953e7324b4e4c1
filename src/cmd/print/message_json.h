/* SPDX-License-Identifier: MIT */
/* message_json.h -- prints a line of JSON on stdout, and puts messages into it as etcdctl does.
 *
 * Names are those of the .proto file, 64-bit numbers and enums are plain numbers, bytes are base64, and
 * fields with their default value are left out. An answer to a txn is {"Response":{"response_put":...}}.
 */
#ifndef DECREE_CMD_MESSAGE_JSON_H
#define DECREE_CMD_MESSAGE_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "json_writer.h"

/* Returns a writer for one value. json_line_end() prints it with a newline, and releases the writer. If
 * memory has run out, the process prints an error and ends, so that a part cannot pass for the whole. */
struct json_writer json_line_begin(void);
void json_line_end(struct json_writer *json);

/* The same for an object, whose braces they write too. */
struct json_writer json_line_begin_object(void);
void json_line_end_object(struct json_writer *json);

void message_json_put(struct json_writer *json, const char *name, const ProtobufCMessage *message);

/* Works like message_json_put(), but with names such as "ResponsePut", as in etcdctl 3.4. */
void message_json_put_native(struct json_writer *json, const ProtobufCMessage *message);

/* Adds the fields of the message to the open object. NULL has none. */
void message_json_put_fields(struct json_writer *json, const ProtobufCMessage *message);

#endif
