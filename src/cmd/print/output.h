/* SPDX-License-Identifier: MIT */
/* output.h -- answers on stdout, as etcdctl prints them: bytes as they are, JSON in one line,
 * a field a line, or a table. */
#ifndef DECREE_CMD_OUTPUT_H
#define DECREE_CMD_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>

#include "rpc.pb-c.h"

enum output_format {
    OUTPUT_DEFAULT = 0,
    OUTPUT_SIMPLE,
    OUTPUT_JSON,
    OUTPUT_FIELDS,
    OUTPUT_TABLE,
    OUTPUT_PROTOBUF
};

/* Bytes as they are, and a newline. */
void output_line(const void *data, size_t size);

/* The same, or with hex each byte as \xHH. */
void output_bytes(const ProtobufCBinaryData *bytes, bool hex);

/* The same without the newline. */
void output_bytes_open(const ProtobufCBinaryData *bytes, bool hex);

/* A key and its value, a line each; NULL: nothing. */
void output_pair(const Mvccpb__KeyValue *pair, bool hex);

/* A message as one line of JSON. */
void output_json(const ProtobufCMessage *message);

/* The same without the brace at its end: more may follow. A NULL message is an empty one. */
void output_json_open(const ProtobufCMessage *message);

/* A message in the format, if it is json, fields, table or protobuf. False: it is not, and the caller prints
 * it simply. */
bool output_answer(enum output_format format, const ProtobufCMessage *message);

/* The same for what a watch says, with the names that etcdctl has for it. */
bool output_watch(enum output_format format, const Etcdserverpb__WatchResponse *response);

#endif
