/* SPDX-License-Identifier: MIT */
/* shown.h -- formats users' bytes, sizes and times as short texts that are safe to put in a log, a terminal or
 * a sentence.
 */
#ifndef DECREE_ETCD_SHOWN_H
#define DECREE_ETCD_SHOWN_H

#include <stddef.h>
#include <stdint.h>

#define SHOWN_BYTES 160u

struct shown {
    char text[SHOWN_BYTES];
};

/* Formats untrusted bytes. Printable UTF-8 is kept. Other bytes, backslashes and characters that
 * could end a quotation become \xNN. A text that is too long is cut off, and ends with "...". */
struct shown shown_bytes(const void *data, size_t size);
struct shown shown_text(const char *text);

/* Formats a text as one argument of a suggested command, with quotes if a shell needs them. Returns
 * the placeholder if the text is too long or unprintable, has a quote, or looks like an option. */
struct shown shown_word(const char *text, const char *placeholder);

struct shown shown_size(uint64_t bytes); /* "1.2 MiB", as in the flags and the console */
struct shown shown_time(uint64_t us);    /* "0.4 ms", "12 s", "3 min" */

/* Formats a rate, such as "30 times a second" or "once a minute". ms must not be 0. */
struct shown shown_rate(uint64_t count, uint64_t ms);

/* Copies as much of the text as fits, and replaces unprintable characters with "?". */
void shown_copy(char *target, size_t target_bytes, const char *text);

#endif
