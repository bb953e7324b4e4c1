/* SPDX-License-Identifier: MIT */
/* json_escape.h -- spells the characters of a JSON string. It allocates nothing, so the logger can use it too. */
#ifndef DECREE_BASE_JSON_ESCAPE_H
#define DECREE_BASE_JSON_ESCAPE_H

#include <stdio.h>
#include <string.h>

#include "utf8.h"

#define JSON_SPELLING_BYTES sizeof("\\uffff")

enum json_escapes {
    JSON_ESCAPES_NEEDED = 1, /* A byte that is not UTF-8 becomes U+FFFD. */
    JSON_ESCAPES_PRINTABLE, /* Also escapes all characters that a terminal would obey, and <, > and &, as Go does. */
    /* Escapes what a terminal would obey, and always by number, so the text has no quote. A byte that is not UTF-8 keeps its number. */
    JSON_ESCAPES_NUMBERED
};

/* Spells the first character of `text`, which is not empty. Returns how many bytes of `text` that has. */
static inline size_t json_escape(const uint8_t *text, size_t left, enum json_escapes escapes,
                                 char ret_spelling[static JSON_SPELLING_BYTES])
{
    static const char SHORT_FORMS['\\' + 1] = {
        ['\t'] = 't', ['\n'] = 'n', ['\r'] = 'r', ['"'] = '"', ['\\'] = '\\'};
    size_t size = utf8_character(text, left);
    bool is_numbered = escapes == JSON_ESCAPES_NUMBERED;
    uint32_t code = size > 0 ? utf8_code(text, size) : is_numbered ? text[0] : 0xfffd;
    char letter = code <= '\\' ? SHORT_FORMS[code] : '\0';

    if (letter != '\0' && !is_numbered) {
        (void)snprintf(ret_spelling, JSON_SPELLING_BYTES, "\\%c", letter);
    } else if (letter != '\0' || size == 0 || code < ' ' ||
               (escapes != JSON_ESCAPES_NEEDED && utf8_printable(text, size) == 0) ||
               (escapes == JSON_ESCAPES_PRINTABLE && (code == '<' || code == '>' || code == '&'))) {
        (void)snprintf(ret_spelling, JSON_SPELLING_BYTES, "\\u%04x", (uint16_t)code);
    } else {
        memcpy(ret_spelling, text, size);
        ret_spelling[size] = '\0';
    }
    return size > 0 ? size : 1;
}

#endif
