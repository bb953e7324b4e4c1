/* SPDX-License-Identifier: MIT */
/* drop_log.h -- logs which frames a transport has dropped, and why.
 *
 * The first drop for a reason gets a line at once. Further drops are counted, and summed up in one
 * line every ten seconds. A transport that notes drops on several threads must protect the struct
 * with a lock, and writes the lines after it has released that lock.
 */
#ifndef DECREE_NET_DROP_LOG_H
#define DECREE_NET_DROP_LOG_H

#include "logger.h"

enum drop_reason {
    DROP_GARBAGE = 1,
    DROP_OTHER_CLUSTER,
    DROP_STRANGER,
    DROP_PIECES,
    DROP_INBOX_FULL,
    DROP_QUEUE_FULL,
    DROP_TOO_LARGE,
    DROP_NO_MEMORY,
    DROP_REASONS
};

struct drop_count {
    uint64_t frames;     /* the frames dropped since the last line */
    decree_node_id peer; /* the peer of the last frame; 0: unknown */
};

struct drop_lines { /* the arrays are indexed by reason */
    bool any;
    struct drop_count counts[DROP_REASONS];
};

struct drop_log { /* begins as zero */
    struct drop_lines waiting;
    uint64_t next_ns[DROP_REASONS]; /* for each reason, the earliest time of the next line */
};

/* Counts dropped frames, and returns true if they are the first for this reason since its last log
 * line. `frames` may be 0. */
bool drop_log_note(struct drop_log *log, enum drop_reason reason, decree_node_id peer,
                   uint64_t frames);

/* Moves the lines that are due to ret_lines. Returns false if there are none. */
bool drop_log_take(struct drop_log *log, struct drop_lines *ret_lines);

/* Writes the lines to the log. `logger` may be NULL. */
void drop_lines_write(const struct drop_lines *lines, const struct logger *logger);

#endif
