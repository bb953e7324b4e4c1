/* SPDX-License-Identifier: MIT */
/* logger_stderr.h -- log lines on standard error, for people or for programs.
 *
 *     2026-11-21T04:00:00.123Z info leader_changed node=n1 leader=n2
 *     {"time":"2026-11-21T04:00:00.123Z","level":"info","event":"leader_changed","node":"n1","leader":"n2"}
 */
#ifndef DECREE_NODE_LOGGER_STDERR_H
#define DECREE_NODE_LOGGER_STDERR_H

#include "logger.h"

/* The size of a buffer for one log line. It has room for the longest key=value details that
 * logger_write() makes, even if every byte needs an escape. */
#define LOG_LINE_BYTES 8192u

enum log_format {
    LOG_FORMAT_TEXT = 1,
    LOG_FORMAT_JSON,
    /* This format is JSON with the keys of etcd's log added. A line begins with "level" and "ts".
     * Its "msg" is the event's name in words, unless the event has a detail named msg. */
    LOG_FORMAT_ETCD
};

struct logger_stderr {
    struct logger logger; /* pass this field to the code that logs */
    enum log_format format;
    bool may_wait; /* for a command that serves nobody, and must lose no line */
};

/* Initializes the logger. Any thread may then use it. It needs no thread and waits for no reader: a
 * line that finds no room is dropped, and counted before the next one that does. */
void logger_stderr_init(struct logger_stderr *stderr_logger, enum decree_log_level level,
                        enum log_format format);

/* Returns "debug", "info", "warn" or "error". */
const char *log_level_name(enum decree_log_level level);

/* Returns the level with this name, or 0 if there is none. */
enum decree_log_level log_level_find(const char *name);

/* Formats one line, with its newline, into `line`, which has LOG_LINE_BYTES. Returns its length. If
 * the line does not fit, its details are left out. */
size_t log_line_format(char *line, enum log_format format, int64_t unix_ms,
                       enum decree_log_level level, const char *event, const char *details);

/* Works like log_line_format(), for the line that counts dropped lines. */
size_t log_line_of_loss(char *line, enum log_format format, uint64_t count);

#endif
