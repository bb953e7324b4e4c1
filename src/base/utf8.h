/* SPDX-License-Identifier: MIT */
/* utf8.h -- checks whether bytes are text. */
#ifndef DECREE_BASE_UTF8_H
#define DECREE_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* Returns the length of the UTF-8 character at the beginning of the text, or 0 if no valid
 * character is there. `size` is the length of the text. If the text ends with a zero byte, `size`
 * may be larger, because no character continues past that byte. */
static inline size_t utf8_character(const uint8_t *text, size_t size)
{
    size_t bytes;

    if (size == 0 || (text[0] >= 0x80 && text[0] < 0xc2) || text[0] > 0xf4)
        return 0;
    bytes = text[0] < 0x80 ? 1 : text[0] < 0xe0 ? 2 : text[0] < 0xf0 ? 3 : 4;
    if (bytes > size)
        return 0;
    for (size_t i = 1; i < bytes; i++)
        if ((text[i] & 0xc0) != 0x80)
            return 0;
    if ((text[0] == 0xe0 && text[1] < 0xa0) || (text[0] == 0xed && text[1] > 0x9f) ||
        (text[0] == 0xf0 && text[1] < 0x90) || (text[0] == 0xf4 && text[1] > 0x8f))
        return 0;
    return bytes;
}

/* Returns the code point of a valid character of `bytes` bytes. */
static inline uint32_t utf8_code(const uint8_t *text, size_t bytes)
{
    uint32_t code = bytes == 1 ? text[0] : text[0] & (0x7fu >> bytes);

    for (size_t i = 1; i < bytes; i++)
        code = code << 6 | (text[i] & 0x3fu);
    return code;
}

/* Works like utf8_character(), but also returns 0 if a terminal would interpret the character.
 * Those are control characters, line separators and the marks for the direction of writing. */
static inline size_t utf8_printable(const uint8_t *text, size_t size)
{
    size_t bytes = utf8_character(text, size);
    uint32_t code = bytes > 0 ? utf8_code(text, bytes) : 0;

    if (code < ' ' || (code >= 0x7f && code < 0xa0) || code == 0x61c || code == 0x200e ||
        code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069))
        return 0;
    return bytes;
}

static inline bool utf8_is_text(const uint8_t *text, size_t size)
{
    for (size_t at = 0; at < size;) {
        size_t bytes = utf8_character(text + at, size - at);

        if (bytes == 0)
            return false;
        at += bytes;
    }
    return true;
}

#endif
