/* SPDX-License-Identifier: MIT */
/* json_number.h -- converts JSON numbers to protobuf's number types exactly, however they are
 * written. */
#ifndef DECREE_RPC_JSON_NUMBER_H
#define DECREE_RPC_JSON_NUMBER_H

#include <protobuf-c/protobuf-c.h>

#include "json_parse.h"

/* Converts a JSON value to a numeric protobuf type, and writes it to ret_number. Returns NULL, or
 * an error text without writing anything. */
const char *json_number_read(const struct json_cursor *json, ProtobufCType type, void *ret_number);

#endif
