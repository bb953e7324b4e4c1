/* SPDX-License-Identifier: MIT */
/* short_text.h -- formats sizes, lists and checksums as short texts. */
#ifndef DECREE_CMD_SHORT_TEXT_H
#define DECREE_CMD_SHORT_TEXT_H

#include <stddef.h>
#include <stdint.h>

#define SHORT_TEXT_SIZE_BYTES 32u

/* Writes "1.2 MB": a number of bytes, in powers of 1000 as in etcdctl. */
void short_text_size(char *target, size_t target_bytes, double bytes);

/* Joins the texts with commas, as in "a,b". What does not fit is left out. */
void short_text_list(char *target, size_t target_bytes, char *const *texts, size_t count);

/* Works like short_text_list(), with another separator. */
void short_text_join(char *target, size_t target_bytes, const char *separator, char *const *texts,
                     size_t count);

/* Writes the data as 2 * size hexadecimal digits, and a final zero byte. */
void short_text_hex(char *target, const uint8_t *data, size_t size);

#endif
