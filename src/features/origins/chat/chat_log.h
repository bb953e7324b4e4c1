/* SPDX-License-Identifier: MIT */
/* chat_log.h -- the state machine of `decree process`. It keeps texts in the order in which they
 * were decided, and each text only once.
 *
 * A command consists of the bytes of one text. If the log already has that text, the command
 * changes nothing, and its sender receives the slot of the earlier copy. The state depends only on
 * the commands.
 *
 * The machine saves and loads its state. Version 1 is a stream of elements (state_stream.h), whose
 * heads have these bytes:
 *
 *    4       "DCHT"
 *    1       1: the version
 *    varint  number of texts; for each:
 *      varint  its slot, from 1
 *      varint  its size; the body is the text
 *    8       the checksum
 */
#ifndef DECREE_CMD_CHAT_LOG_H
#define DECREE_CMD_CHAT_LOG_H

#include <decree/node.h>

struct chat_log;

/* Errors: NOMEM. */
[[nodiscard]] int chat_log_new(struct chat_log **ret_log);
void chat_log_free(struct chat_log *log); /* NULL is fine */

/* Returns the log as a state machine. The result of a command is a decree_slot, the slot that has
 * its text. If memory runs out, the machine ends the process. */
struct decree_machine chat_log_machine(struct chat_log *log);

/* Returns the slot that has this text, or 0 if the log lacks it. */
decree_slot chat_log_find(const struct chat_log *log, const void *text, size_t size);

/* Returns all texts, separated by commas and without a terminating zero. The caller frees the
 * result, which is NULL when out of memory. */
char *chat_log_join(const struct chat_log *log, size_t *ret_size);

#endif
