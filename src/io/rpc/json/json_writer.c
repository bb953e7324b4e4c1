/* SPDX-License-Identifier: MIT */
/* json_writer.c -- see json_writer.h. */
#include "json_writer.h"

#include <float.h>
#include <inttypes.h>

#include "base64.h"
#include "json_escape.h"

static constexpr size_t PORTION_BYTES = 64 << 10;

static void json_append(struct json_writer *json, const char *text)
{
    byte_buffer_append(&json->text, text, strlen(text));
}

void json_flush(struct json_writer *json)
{
    if (json->text.failed || json->text.size == 0)
        return;
    fwrite(json->text.data, 1, json->text.size, json->stream);
    json->text.size = 0;
}

/* Writes what precedes a value. */
static void json_begin_value(struct json_writer *json, const char *name)
{
    if (json->stream != nullptr && json->text.size >= PORTION_BYTES)
        json_flush(json);
    if (json->needs_comma)
        json_append(json, ",");
    json->needs_comma = true;
    if (name == nullptr)
        return;
    json_append(json, "\"");
    json_append(json, name);
    json_append(json, "\":");
}

static void json_put_token(struct json_writer *json, const char *name, const char *token)
{
    json_begin_value(json, name);
    json_append(json, token);
}

void json_begin_object(struct json_writer *json, const char *name)
{
    json_put_token(json, name, "{");
    json->needs_comma = false;
}

void json_end_object(struct json_writer *json)
{
    json_append(json, "}");
    json->needs_comma = true;
}

void json_begin_array(struct json_writer *json, const char *name)
{
    json_put_token(json, name, "[");
    json->needs_comma = false;
}

void json_end_array(struct json_writer *json)
{
    json_append(json, "]");
    json->needs_comma = true;
}

void json_put_null(struct json_writer *json, const char *name)
{
    json_put_token(json, name, "null");
}

void json_put_bool(struct json_writer *json, const char *name, bool value)
{
    json_put_token(json, name, value ? "true" : "false");
}

/* ---- numbers ---- */

/* The gateway writes several numbers for each key, so this does without snprintf(). */
static void json_put_whole(struct json_writer *json, const char *name, bool is_negative,
                           uint64_t bits, bool is_quoted)
{
    char text[sizeof("\"-18446744073709551615\"")];
    uint64_t magnitude = is_negative ? 0 - bits : bits;
    size_t at = sizeof(text);

    if (is_quoted)
        text[--at] = '"';
    do {
        text[--at] = (char)('0' + magnitude % 10);
        magnitude /= 10;
    } while (magnitude > 0);
    if (is_negative)
        text[--at] = '-';
    if (is_quoted)
        text[--at] = '"';
    json_begin_value(json, name);
    byte_buffer_append(&json->text, text + at, sizeof(text) - at);
}

void json_put_signed(struct json_writer *json, const char *name, int64_t number)
{
    json_put_whole(json, name, number < 0, (uint64_t)number, false);
}

void json_put_unsigned(struct json_writer *json, const char *name, uint64_t number)
{
    json_put_whole(json, name, false, number, false);
}

void json_put_quoted_signed(struct json_writer *json, const char *name, int64_t number)
{
    json_put_whole(json, name, number < 0, (uint64_t)number, true);
}

void json_put_quoted_unsigned(struct json_writer *json, const char *name, uint64_t number)
{
    json_put_whole(json, name, false, number, true);
}

void json_put_hex(struct json_writer *json, const char *name, uint64_t id)
{
    char text[sizeof("\"ffffffffffffffff\"")];

    (void)snprintf(text, sizeof(text), "\"%" PRIx64 "\"", id);
    json_put_token(json, name, text);
}

void json_put_real(struct json_writer *json, const char *name, double number, int decimals)
{
    char text[DBL_MAX_10_EXP + DBL_DIG + 4];

    assert(decimals <= DBL_DIG);
    (void)snprintf(text, sizeof(text), "%.*f", decimals, number);
    json_put_token(json, name, text);
}

/* ---- strings ---- */

/* Runs of these bytes are copied at once, since they never need an escape. */
static bool json_is_plain(uint8_t byte)
{
    return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\' && byte != '<' &&
           byte != '>' && byte != '&';
}

void json_put_sized_text(struct json_writer *json, const char *name, const void *text, size_t size)
{
    enum json_escapes escapes = json->escapes_more ? JSON_ESCAPES_PRINTABLE : JSON_ESCAPES_NEEDED;
    const uint8_t *bytes = text;
    char spelling[JSON_SPELLING_BYTES];

    json_put_token(json, name, "\"");
    for (size_t at = 0; at < size;) {
        size_t plain = 0;

        while (at + plain < size && json_is_plain(bytes[at + plain]))
            plain++;
        byte_buffer_append(&json->text, bytes + at, plain);
        at += plain;
        if (at < size) {
            at += json_escape(bytes + at, size - at, escapes, spelling);
            json_append(json, spelling);
        }
    }
    json_append(json, "\"");
}

void json_put_text(struct json_writer *json, const char *name, const char *text)
{
    json_put_sized_text(json, name, text, text != nullptr ? strlen(text) : 0);
}

void json_put_base64(struct json_writer *json, const char *name, const uint8_t *data, size_t size)
{
    char *text;

    json_put_token(json, name, "\"");
    text = (char *)byte_buffer_reserve(&json->text, base64_encoded_size(size));
    if (text == nullptr)
        return;
    base64_encode(text, data, size);
    byte_buffer_grew(&json->text, base64_encoded_size(size));
    json_append(json, "\"");
}
