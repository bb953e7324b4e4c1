/* SPDX-License-Identifier: MIT */
/* input.h -- a value given on the command line or on standard input, byte for byte. */
#ifndef DECREE_CMD_INPUT_H
#define DECREE_CMD_INPUT_H

#include <stddef.h>
#include <stdint.h>

/* Gets the bytes of `argument`, or all of standard input if `argument` is NULL or "-". Empty input
 * is refused, because a program that fails before a pipe leaves it so. The caller frees the data.
 * Returns 0, or an exit status after printing an error that begins with
 * `command`. */
int input_value(const char *argument, const char *command, uint8_t **ret_data, size_t *ret_size);

#endif
