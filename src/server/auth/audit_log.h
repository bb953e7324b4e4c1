/* SPDX-License-Identifier: MIT */
/* audit_log.h -- records refused logins and changes of users, a line of JSON for each:
 *
 *     {"time":"2025-01-31T12:00:00.123Z","event":"user_add","outcome":"done","client":"10.0.0.9:40312",
 *      "caller":"root","user":"alice"}
 *
 * Empty fields are left out. A byte that is not valid UTF-8 is written as the Unicode character with
 * that number. Long fields are cut, and end in "...".
 *
 * Lines wait in a bounded buffer, and another thread writes them to the file. Without a file,
 * they go to the ordinary log, at a limited rate. Once lines have been lost, every later line has
 * the field "dropped", with their number since the start. A part of the buffer or the rate is
 * reserved for changes that were made, so a flood of refusals cannot hide them.
 */
#ifndef DECREE_SERVER_AUDIT_LOG_H
#define DECREE_SERVER_AUDIT_LOG_H

#include <uv.h>

#include "byte_buffer.h"
#include "etcd_ports.h"
#include "logger.h"
#include "side_work.h"

struct audit_log {
    uv_loop_t *loop;
    const struct logger *logger;
    const char *path; /* the audit file, or NULL if lines go to the ordinary log */
    struct byte_buffer waiting;
    bool is_writing, wants_reopening, is_failing;
    uint64_t dropped;
    uint64_t period_ends_ms; /* the end of the current period of the rate limit */
    uint32_t period_lines;
    /* The lines that are being written. The writing thread owns them while is_writing is
     * set. */
    struct audit_batch {
        struct side_work work;
        struct byte_buffer lines;
        size_t written;
        int descriptor;
        int error; /* the errno of the batch's failure, or 0 */
        bool reopens;
        bool is_torn; /* The file ends in the middle of a line. */
    } batch;
};

/* Opens the audit log. `path` may be NULL. `path` and `logger` are borrowed. Errors: IO, which is
 * explained in error_text. */
[[nodiscard]] int audit_log_init(struct audit_log *log, uv_loop_t *loop, const char *path,
                                 const struct logger *logger, char *error_text);

/* Frees the audit log, which may be all zero. Call this after the loop has ended; the loop runs
 * until all lines are written. */
void audit_log_release(struct audit_log *log);

void audit_log_add(struct audit_log *log, const struct audit_entry *entry);

/* Opens the file again by its path, after a log rotation. After a failure the old file stays in
 * use. */
void audit_log_reopen(struct audit_log *log);

#endif
