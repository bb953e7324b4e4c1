/* SPDX-License-Identifier: MIT */
/* json_writer.h -- writes JSON without spaces, value after value. It sets the commas, quotes and escapes.
 *
 * Each function takes the name of the value in its object, or NULL in an array and at the top. Names are not
 * escaped. If memory runs out, text.failed is set.
 *
 * jansson does not suit: its integers are signed, so they cannot hold every id of a member. */
#ifndef DECREE_RPC_JSON_WRITER_H
#define DECREE_RPC_JSON_WRITER_H

#include <stdio.h>

#include "byte_buffer.h"

/* A writer of all zeros is ready. The owner releases `text`. */
struct json_writer {
    struct byte_buffer text;
    FILE *stream; /* If set, it gets a long text in portions, and `text` has only the rest. */
    /* Also escapes <, > and &, as Go does, and all characters that a terminal would obey. */
    bool escapes_more;
    bool needs_comma;
};

void json_begin_object(struct json_writer *json, const char *name);
void json_end_object(struct json_writer *json);
void json_begin_array(struct json_writer *json, const char *name);
void json_end_array(struct json_writer *json);

void json_put_null(struct json_writer *json, const char *name);
void json_put_bool(struct json_writer *json, const char *name, bool value);
void json_put_signed(struct json_writer *json, const char *name, int64_t number);
void json_put_unsigned(struct json_writer *json, const char *name, uint64_t number);
void json_put_real(struct json_writer *json, const char *name, double number, int decimals);

/* Bytes that are not UTF-8 become U+FFFD. NULL counts as an empty text. */
void json_put_text(struct json_writer *json, const char *name, const char *text);
void json_put_sized_text(struct json_writer *json, const char *name, const void *text, size_t size);

/* These write strings: of the bytes in base64, of an id in hexadecimal, and of a number in decimal. */
void json_put_base64(struct json_writer *json, const char *name, const uint8_t *data, size_t size);
void json_put_hex(struct json_writer *json, const char *name, uint64_t id);
void json_put_quoted_signed(struct json_writer *json, const char *name, int64_t number);
void json_put_quoted_unsigned(struct json_writer *json, const char *name, uint64_t number);

/* Moves the text to the stream. Errors of the stream show only in ferror(). */
void json_flush(struct json_writer *json);

#endif
