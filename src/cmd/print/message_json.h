/* SPDX-License-Identifier: MIT */
/* message_json.h -- messages, strings and bytes in JSON, as etcdctl prints them.
 *
 * Names are those of the .proto file, 64-bit numbers and enums are plain numbers, bytes are base64, and
 * fields with their default value are left out. An answer to a txn is {"Response":{"response_put":...}}.
 * If memory runs out, the process prints an error and ends.
 */
#ifndef DECREE_CMD_MESSAGE_JSON_H
#define DECREE_CMD_MESSAGE_JSON_H

#include <stdio.h>

#include <protobuf-c/protobuf-c.h>

/* Prints the message as one object, without a newline. The caller checks ferror() at the end. */
void message_json_print(FILE *stream, const ProtobufCMessage *message);

/* Works like message_json_print(), but with names such as "ResponsePut", as in etcdctl 3.4. */
void message_json_print_native(FILE *stream, const ProtobufCMessage *message);

/* Prints a string in quotes. */
void string_json_print(FILE *stream, const char *text);

/* Prints bytes as a string in base64. */
void bytes_json_print(FILE *stream, const ProtobufCBinaryData *bytes);

#endif
