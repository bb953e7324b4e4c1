/* SPDX-License-Identifier: MIT */
/* text_decoder.h -- converts text, as editors and shells save it, to UTF-8 with LF line ends.
 *
 *     UTF-16, UTF-32       recognised by a byte order mark, or by the zero bytes of the first character
 *     CR LF, CR, CR CR LF  become LF
 *     byte order mark      removed at the start of any line, because `cat` joins files
 *     Ctrl-Z               removed at the start and at the end of a line
 *
 * Bytes that are not UTF-8 pass unchanged, because a password or a comment may have them. A code page cannot be
 * guessed, so readers that need UTF-8 report TEXT_NOT_UTF8.
 *
 * The decoder takes single bytes and allocates nothing. It returns a line end without waiting for the next line.
 */
#ifndef DECREE_BASE_TEXT_DECODER_H
#define DECREE_BASE_TEXT_DECODER_H

#include <stddef.h>
#include <stdint.h>

#define TEXT_END (-1)
/* The buffer size that text_decode() needs for `size` bytes, with the final zero byte. */
#define TEXT_DECODED_BYTES(size) ((size) + (size) / 2 + 1)
#define TEXT_NOT_UTF8 \
    "the text is not UTF-8, but probably in a code page such as Windows-1252 (ANSI) or Latin-1; save it as UTF-8"

struct text_decoder { /* begins as all zero */
    char output[16];  /* the output of the last text_decoder_push() */
    size_t output_size;
    /* This describes an error and its remedy. No output follows once it is set. */
    const char *problem;

    uint8_t input[4]; /* an incomplete code unit, or the first bytes of the text */
    size_t input_size;
    size_t unit_bytes; /* the size of a code unit, or 0 while the encoding is unknown */
    bool is_big_endian;
    uint32_t surrogate;
    int last_input;
    /* The first byte was a line end, and was output before the encoding was known. */
    bool has_early_line_end;
    bool is_in_line;
    bool holds_control_z;
    size_t mark_bytes; /* bytes that are held back, because they may begin a byte order mark */
    unsigned returns;  /* 0 normally, 1 after a CR, 2 while a further CR is held back */
};

/* Takes the next byte of the input, or TEXT_END after the last one. It overwrites decoder->output
 * with the bytes that are decoded now. */
void text_decoder_push(struct text_decoder *decoder, int byte);

/* Decodes a whole text into a buffer of TEXT_DECODED_BYTES(size), and ends it with its only zero
 * byte. Returns NULL, or a description of an error; the text then ends where the error is. */
const char *text_decode(const void *bytes, size_t size, char *text);

#endif
