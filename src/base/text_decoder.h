/* SPDX-License-Identifier: MIT */
/* text_decoder.h -- takes people's text, which is UTF-8, with or without a byte order mark and CR LF.
 *
 * Other encodings and line ends are refused. Single bytes that are not UTF-8 pass, because a password or a value may
 * have them. Readers that need UTF-8 report TEXT_NOT_UTF8.
 */
#ifndef DECREE_BASE_TEXT_DECODER_H
#define DECREE_BASE_TEXT_DECODER_H

#include <stddef.h>

#define TEXT_NOT_UTF8 \
    "the text is not UTF-8, but probably in a code page such as Windows-1252 (ANSI) or Latin-1; save it as UTF-8"

/* Removes the CR of each CR LF, and a byte order mark at the start of any line, because `cat` joins files. It works in
 * place, and reduces *size. Returns NULL, or an error with its remedy; the text then ends where the error is. */
[[nodiscard]] const char *text_decode(void *text, size_t *size);

#endif
