/* SPDX-License-Identifier: MIT */
/* duration.h -- parses lengths of time, such as "1m30s". */
#ifndef DECREE_CMD_DURATION_H
#define DECREE_CMD_DURATION_H

#include <stdint.h>

/* Reads "5s", "500ms", "1m30s" or plain seconds. Returns false for any other text, for zero, and for more than
 * a day. */
bool duration_parse(const char *text, uint64_t *ret_ms);

#endif
