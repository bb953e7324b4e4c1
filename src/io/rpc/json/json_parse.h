/* SPDX-License-Identifier: MIT */
/* json_parse.h -- reads JSON from the network in place, and allocates nothing.
 *
 * json_check() checks a whole text. A cursor then walks over its tokens, and meets no error.
 *
 * jansson does not suit such texts: its tree can take 90 times their size, and version 2.14
 * overruns a buffer if an allocation fails at the end of a token. */
#ifndef DECREE_RPC_JSON_PARSE_H
#define DECREE_RPC_JSON_PARSE_H

#include <stddef.h>
#include <stdint.h>

#define JSON_ERROR_TEXT_BYTES 256u

struct json_cursor {
    const char *text;
    size_t size;
    size_t begin, end; /* the offsets of the current token */
    /* The token's first character, but '0' for a number, '?' for a wrong token, and 0 at the end. */
    char kind;
};

/* Checks that the text is one object or array, and returns a cursor at its first token. After an
 * error, `error_text` says what is wrong. Errors: INVALID; TOO_LARGE: it is nested too deeply. */
[[nodiscard]] int json_check(const char *text, size_t size, uint32_t depth_max, char *error_text,
                             struct json_cursor *ret_cursor);

/* Writes a sentence with the cursor's line and column, and returns INVALID. */
int json_refuse(const struct json_cursor *cursor, const char *what, char *error_text);

/* Moves from an opening bracket, or from the last token of an item, to the next item. The items of
 * an object are its names and values in turn. Returns false at the closing bracket. */
bool json_next(struct json_cursor *cursor);

/* Moves from the first token of a value to its last. */
void json_skip(struct json_cursor *cursor);

/* Copies the token without quotes and escapes, and appends a zero byte. Returns false if it has a
 * zero byte itself, or does not fit. A string always fits into the size of its token. */
bool json_copy_text(const struct json_cursor *cursor, char *target, size_t capacity);

#endif
