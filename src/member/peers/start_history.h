/* SPDX-License-Identifier: MIT */
/* start_history.h -- lists the latest starts of a member and how far its journal came in each, so that
 * an old copy of its data directory can be detected.
 *
 * A journal position names a moment in the life of a member. It consists of a start, and of a record
 * that was durable at that moment. A data directory contains that moment if its history of starts
 * lists the start, and its journal reached the record during that start. An old copy lacks the later
 * starts of the original. It cannot make up for them by starting again itself, because each
 * start has a random id.
 *
 * Only starts that gave positions to a peer are listed. So a member that starts again and again
 * without reaching a peer pushes no entry out of the list.
 *
 * BYTES. Varints: the floor, the number of starts, and their positions, oldest first. A position is
 * three varints: run, incarnation, lsn.
 */
#ifndef DECREE_MEMBER_START_HISTORY_H
#define DECREE_MEMBER_START_HISTORY_H

#include "messages.h"

#define START_HISTORY_MAX 32u
#define START_HISTORY_OPEN UINT64_MAX /* the lsn of a start that is still running */
#define JOURNAL_POSITION_BYTES_MAX ((size_t)3 * VARINT_BYTES_MAX)
#define START_HISTORY_BYTES_MAX \
    ((size_t)2 * VARINT_BYTES_MAX + START_HISTORY_MAX * JOURNAL_POSITION_BYTES_MAX)

struct start_history {
    /* Starts up to this incarnation are not listed, because the list was full or the member was
     * repaired after them. */
    uint64_t floor;
    uint32_t count;
    /* An entry whose `run` is 0 stands for a start of a release that did not keep this list. */
    struct journal_position starts[START_HISTORY_MAX];
};

/* Appends a start, whose incarnation must be higher than all others. */
void start_history_add(struct start_history *history, struct journal_position start);

/* Notes that the member's previous start has ended with the record `lsn`, unless its end is known
 * already. Call this when the member starts again. */
void start_history_close(struct start_history *history, decree_lsn lsn);

/* Raises history->floor to this incarnation, so that earlier starts are not checked any more. */
void start_history_forget(struct start_history *history, uint64_t incarnation);

/* Returns true if the data directory contains the start and the record that `position` names, or if
 * the position is too old to tell. */
bool start_history_has(const struct start_history *history, struct journal_position position);

void start_history_write(const struct start_history *history, struct writer *writer);
void journal_position_write(struct journal_position position, struct writer *writer);
struct journal_position journal_position_read(struct reader *reader);

/* Decodes a list of starts. Returns false if the bytes are invalid; the list is empty then. */
bool start_history_read(struct reader *reader, struct start_history *history);

#endif
