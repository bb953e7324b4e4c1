/* SPDX-License-Identifier: MIT */
/* json_number.h -- converts JSON numbers to protobuf's number types exactly, however they are
 * written. */
#ifndef DECREE_RPC_JSON_NUMBER_H
#define DECREE_RPC_JSON_NUMBER_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

/* Converts a JSON value to a numeric protobuf type, and writes it to ret_number. Returns NULL, or
 * an error text without writing anything. */
const char *json_number_read(const json_t *json, ProtobufCType type, void *ret_number);

/* Works like json_parse_text(), but accepts integers of any size. Only json_number_read() can read
 * the integers that are too large for jansson. */
int json_number_load(const char *text, size_t size, size_t flags, json_error_t *fault,
                     json_t **ret_root);

#endif
