/* SPDX-License-Identifier: MIT */
/* go_quote.c -- quotes bytes as Go does. Printable text stays, and quotes, backslashes, controls
 * and invalid UTF-8 are escaped.
 */
#include "go_quote.h"

#include <assert.h>
#include <locale.h>
#include <pthread.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

#include "utf8.h"

/*
 * These are Unicode's controls, format characters, separators and private characters (Cc, Cf, Z,
 * Co) beyond ASCII.
 */
static const uint32_t invisible[][2] = {
    {0x80, 0xa0},       {0xad, 0xad},       {0x600, 0x605},     {0x61c, 0x61c},
    {0x6dd, 0x6dd},     {0x70f, 0x70f},     {0x890, 0x891},     {0x8e2, 0x8e2},
    {0x1680, 0x1680},   {0x180e, 0x180e},   {0x2000, 0x200f},   {0x2028, 0x202f},
    {0x205f, 0x206f},   {0x3000, 0x3000},   {0xe000, 0xf8ff},   {0xfeff, 0xfeff},
    {0xfff9, 0xfffb},   {0x110bd, 0x110bd}, {0x110cd, 0x110cd}, {0x13430, 0x1343f},
    {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a}, {0xe0001, 0xe007f}, {0xf0000, 0x10ffff}};

/* This locale tells which Unicode characters are assigned. It is NULL if the system lacks it. */
static locale_t unicode;

static void go_quote_load_unicode(void)
{
    unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
}

static bool is_printable(uint32_t character)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    for (size_t i = 0; i < sizeof(invisible) / sizeof(invisible[0]); i++)
        if (character >= invisible[i][0] && character <= invisible[i][1])
            return false;
    pthread_once(&once, go_quote_load_unicode);
    return unicode == NULL || iswprint_l(character, unicode);
}

char *go_quote_hex(char *to, uint8_t byte)
{
    static const char digits[] = "0123456789abcdef";

    *to++ = '\\';
    *to++ = 'x';
    *to++ = digits[byte >> 4];
    *to++ = digits[byte & 0xf];
    return to;
}

static char *quote_character(char *to, const uint8_t *bytes, size_t length)
{
    uint32_t character = bytes[0] & (0x7fu >> length);

    for (size_t i = 1; i < length; i++)
        character = character << 6 | (bytes[i] & 0x3fu);
    if (!is_printable(character))
        return to + snprintf(to, length * GO_QUOTE_HEX_BYTES,
                             character <= 0xffff ? "\\u%04x" : "\\U%08x", character);
    memcpy(to, bytes, length);
    return to + length;
}

static char *quote_ascii(char *to, uint8_t character)
{
    if (character >= '\a' && character <= '\r') {
        *to++ = '\\';
        *to++ = "abtnvfr"[character - '\a'];
        return to;
    }
    if (character < 0x20 || character == 0x7f)
        return go_quote_hex(to, character);
    if (character == '"' || character == '\\')
        *to++ = '\\';
    *to++ = (char)character;
    return to;
}

char *go_quote(const void *data, size_t size)
{
    const uint8_t *bytes = data;
    size_t bytes_max;
    char *text, *to;

    assert(size == 0 || data != NULL);
    /* No escape is longer than that of its bytes in hexadecimal. */
    if (ckd_mul(&bytes_max, size, GO_QUOTE_HEX_BYTES) ||
        ckd_add(&bytes_max, bytes_max, sizeof("\"\"")) || (text = malloc(bytes_max)) == NULL)
        return NULL;
    to = text;
    *to++ = '"';
    for (size_t i = 0; i < size;) {
        size_t length = bytes[i] < 0x80 ? 1 : utf8_character(bytes + i, size - i);

        if (length == 0) {
            to = go_quote_hex(to, bytes[i++]);
        } else if (length == 1) {
            to = quote_ascii(to, bytes[i++]);
        } else {
            to = quote_character(to, bytes + i, length);
            i += length;
        }
    }
    memcpy(to, "\"", sizeof("\""));
    return text;
}
