/* SPDX-License-Identifier: MIT */
/* text_number.h -- parses whole numbers as people and templates write them: 10_000, 100.0,
 * 1e+06. */
#ifndef DECREE_CMD_TEXT_NUMBER_H
#define DECREE_CMD_TEXT_NUMBER_H

#include <stdint.h>

/* Reads a decimal number. Refuses 5.000, which is five or five thousand, depending on the country. */
bool text_number_parse(const char *text, int64_t *ret_number);

/* Converts a double to a whole number. Returns false if it has a fraction, or is so large that it
 * may have been rounded. */
bool text_number_from_real(double real, int64_t *ret_number);

#endif
