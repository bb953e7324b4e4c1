/* SPDX-License-Identifier: MIT */
/* output.h -- prints answers on stdout in etcdctl's formats: simple, JSON, fields, table and
 * protobuf. */
#ifndef DECREE_CMD_OUTPUT_H
#define DECREE_CMD_OUTPUT_H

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

/* Prints the bytes unchanged, and a newline. */
void output_line(const void *data, size_t size);

/* Prints the bytes and a newline. With `hex`, each byte is printed as \xHH. */
void output_bytes(const ProtobufCBinaryData *bytes, bool hex);

/* Works like output_bytes(), without the newline. */
void output_bytes_open(const ProtobufCBinaryData *bytes, bool hex);

/* Prints a key and its value on a line each. Prints nothing for NULL. */
void output_pair(const Mvccpb__KeyValue *pair, bool hex);

/* Prints a message as one line of JSON. */
void output_json(const ProtobufCMessage *message);

/*
 * Prints the message if the format is json, fields, table or protobuf. Otherwise it returns false,
 * and the caller prints the simple format.
 */
bool output_answer(enum output_format format, const ProtobufCMessage *message);

/* Works like output_answer() for a watch's response, with the field names of etcdctl. */
bool output_watch(enum output_format format, const Etcdserverpb__WatchResponse *response);

#endif
