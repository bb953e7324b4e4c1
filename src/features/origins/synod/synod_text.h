/* SPDX-License-Identifier: MIT */
/* synod_text.h -- prints the steps of a synod as sentences for people. */
#ifndef DECREE_ORIGINS_SYNOD_TEXT_H
#define DECREE_ORIGINS_SYNOD_TEXT_H

#include "synod_arguments.h"

/* Writes a value to `target` in quotes, with escapes, and shortened if it does not fit. Returns
 * `target`. */
const char *synod_value_text(char *target, size_t size, const struct decree_value *value);

/* Prints a step to stdout, without a newline: "ballot 1 of :5001: asks for votes for "tea"". */
void synod_text_print(const struct synod_arguments *arguments,
                      const struct synod_happening *happening);

/* Prints which node this is, and of which synod, without a newline. */
void synod_text_print_start(const struct synod_arguments *arguments);

#endif
