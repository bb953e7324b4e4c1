/* SPDX-License-Identifier: MIT */
/* transcript.h -- collects the events of a lab as one text. */
#ifndef DECREE_TESTS_TRANSCRIPT_H
#define DECREE_TESTS_TRANSCRIPT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "byte_buffer.h"
#include "lab.h"
#include "world.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* A lab_output whose context is a struct byte_buffer. A zero byte follows the buffer's contents. */
void transcript_append(void *context, const char *line, size_t size);

const char *transcript_text(const struct byte_buffer *transcript);

/* Returns the number after the first occurrence of `key` in the line. `key` must include the
 * colon. */
uint64_t transcript_number(const char *line, const char *key);

/* Runs a script, whose lines all end with a newline, in one call. Skips lines that the lab rejects. */
struct byte_buffer transcript_play(const char *script, uint64_t from_ns, uint64_t until_ns);

#endif
