/* SPDX-License-Identifier: MIT */
/* json_number.h -- from JSON to the numbers of protobuf: exact, whatever way they are written. */
#ifndef DECREE_RPC_JSON_NUMBER_H
#define DECREE_RPC_JSON_NUMBER_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

/* Writes a number of that type, one of those that are numbers, to ret_number. Returns NULL, or what
 * is wrong, and then has written nothing. */
const char *json_number_read(const json_t *json, ProtobufCType type, void *ret_number);

/* Like json_loadb(), but integers of any size are taken. Only json_number_read() can read the large ones. */
json_t *json_number_load(const char *text, size_t size, size_t flags, json_error_t *ret_error);

#endif
