/* SPDX-License-Identifier: MIT */
/* text_decoder.c -- see text_decoder.h. */
#include "text_decoder.h"

#include <string.h>

static bool text_begins(const char *text, size_t size, const char *prefix)
{
    return size >= strlen(prefix) && memcmp(text, prefix, strlen(prefix)) == 0;
}

static const char *text_line_problem(const char *line, size_t size)
{
    if (text_begins(line, size, "\xff\xfe") || text_begins(line, size, "\xfe\xff"))
        return "the text is UTF-16 or UTF-32; save it as UTF-8";
    if (memchr(line, '\0', size) != nullptr)
        return "the text has a zero byte, so it is UTF-16, UTF-32 or binary data; save it as UTF-8";
    if (memchr(line, '\r', size) != nullptr)
        return "the text has a carriage return (CR) without a line feed; save it with LF or CR LF line ends";
    return memchr(line, '\x1a', size) != nullptr ? "the text has a Ctrl-Z; remove it" : nullptr;
}

const char *text_decode(void *text, size_t *size)
{
    char *bytes = text;
    const char *problem = nullptr;
    size_t used = 0;

    for (size_t at = 0; at < *size;) {
        const char *line = bytes + at, *feed = memchr(line, '\n', *size - at);
        size_t length = feed != nullptr ? (size_t)(feed - line) : *size - at;
        size_t mark = text_begins(line, length, "\uFEFF") ? strlen("\uFEFF") : 0;

        at += length + 1;
        length -= mark + (feed != nullptr && length > 0 && feed[-1] == '\r');
        problem = text_line_problem(line + mark, length);
        if (problem != nullptr)
            break;
        memmove(bytes + used, line + mark, length);
        used += length;
        if (feed != nullptr)
            bytes[used++] = '\n';
    }
    *size = used;
    return problem;
}
