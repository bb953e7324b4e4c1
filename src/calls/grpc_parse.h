/* SPDX-License-Identifier: MIT */
/* grpc_parse.h -- parses and writes the values in gRPC's headers, and the prefixes of messages. */
#ifndef DECREE_CALLS_GRPC_PARSE_H
#define DECREE_CALLS_GRPC_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The prefix of a message has a byte that says whether it is compressed, and then its length. */
#define GRPC_PREFIX_BYTES 5u

/* Parses a timeout such as "100m" or "5S" into milliseconds, rounded up. It has at most eight
 * digits, and one of the units H, M, S, m, u and n. */
bool grpc_parse_timeout(const uint8_t *text, size_t size, uint64_t *ret_ms);

/* Returns true for "application/grpc", alone or followed by "+proto" or ";...". */
bool grpc_is_content_type(const uint8_t *text, size_t size);

/* Escapes what a header may not carry, and percent signs, as %XX. Writes at most capacity bytes and
 * returns how many; a text that does not fit is cut between two characters. */
size_t grpc_escape(const char *text, char *data, size_t capacity);

/* These read and write the length in a message's prefix. */
uint32_t grpc_prefix_length(const uint8_t *prefix);
void grpc_prefix_write(uint8_t *prefix, uint32_t length);

#endif
