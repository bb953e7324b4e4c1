/* SPDX-License-Identifier: MIT */
/* replica_marks.h -- the files by which --auto-join remembers that a store has begun; replica_plan.h has the reasons.
 *
 * The file "started" in a data folder has the identity of the last recovered store that has started there, as 16 hexadecimal
 * digits and a line end. It needs no checksum: with any other content, the replica only asks the others again. Earlier
 * releases ignore it. Commit 13f13093 is the first that writes it.
 *
 * A trace is any file whose path begins with the value of --store-traces. The trace that decree makes is empty, and its name
 * ends with "mark".
 */
#ifndef DECREE_CMD_REPLICA_MARKS_H
#define DECREE_CMD_REPLICA_MARKS_H

#include <stdbool.h>
#include <stdint.h>

#include "logger.h"

/* Returns the identity, or 0 if the file is missing or cannot be read. */
uint64_t started_store_read(const char *folder);

/* A failure is only logged, because a member must also start on a full disk. */
void started_store_write(const char *folder, uint64_t identity, const struct logger *logger);

/* Both take DIR/PREFIX. Errors, with a text of SENTENCE_BYTES: INVALID, IO, NOMEM. */
int store_trace_find(const char *traces, bool *ret_exists, char *error_text);
int store_trace_make(const char *traces, char *error_text);

#endif
