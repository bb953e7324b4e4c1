/* SPDX-License-Identifier: MIT */
/* log_state.h -- saves and loads the ordered log. Saving works in slices, while the log keeps
 * growing.
 *
 * Version 1. The state is a stream of elements (state_stream.h). Their heads:
 *
 *    4       "DLOG"
 *    1       1: the version
 *    varint  first: index of the first item that is kept, from 1
 *    varint  last: index of the last item; first - 1 if none is kept
 *    varint  begin: the lowest index whose request id is remembered, or first if it is lower
 *    varint  limit of items, and
 *    varint  limit of bytes (log_command.h); UINT64_MAX: none
 *
 *    for each item from begin to first - 1, which are dropped:
 *      varint  origin; 0: it had no request id, and nothing follows
 *      varint  request id
 *      4       lower half of the checksum of its command
 *
 *    for each item from first to last:
 *      varint  size of its command; the body is the command (log_command.h)
 *
 *    8       the checksum of the stream
 */
#ifndef DECREE_LOG_LOG_STATE_H
#define DECREE_LOG_LOG_STATE_H

#include "ordered_log.h"

/* ---- saving ---- */

struct log_save;

/* Begins to save the log as it is now. Returns NULL without memory. The log is borrowed. */
struct log_save *log_save_new(const struct ordered_log *log);

/* Returns the lowest index that the saving still needs, for ordered_log_sweep(). */
uint64_t log_save_lowest(const struct log_save *save);

/* Works like save_next of struct decree_machine. */
[[nodiscard]] int log_save_next(struct log_save *save, uint8_t *data, size_t size,
                                size_t *ret_size);
void log_save_free(struct log_save *save);

/* ---- loading ---- */

struct log_load;

/* Begins to load a saved log. Returns NULL without memory. */
struct log_load *log_load_new(void);

/* Takes untrusted bytes, in portions of any size. Errors: CORRUPT, VERSION, NOMEM. */
[[nodiscard]] int log_load_next(struct log_load *load, const uint8_t *data, size_t size);

/* Returns the log, which the caller owns, or NULL if the state is not complete. */
struct ordered_log *log_load_take(struct log_load *load);
void log_load_free(struct log_load *load);

#endif
