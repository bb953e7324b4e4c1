/* SPDX-License-Identifier: MIT */
/* log_outputs.h -- writes the log of a member to the places that --log-outputs names.
 *
 *     any thread --> a queue for each place --> its thread --> stderr, stdout, systemd's journal, or a file
 *
 * The queues are bounded. If a place is slow or full, its lines are dropped, so it delays neither the member nor the
 * other places. When it works again, it gets a line with the number of dropped lines.
 */
#ifndef DECREE_CMD_LOG_OUTPUTS_H
#define DECREE_CMD_LOG_OUTPUTS_H

#include <stdatomic.h>

#include "log_file.h"
#include "logger_stderr.h"

#define LOG_OUTPUTS_MAX 8u
/* In JSON, this event gets etcd's level "fatal". */
#define LOG_EVENT_FATAL "fatal"

struct log_outputs_options {
    const char *places; /* separated by commas */
    /* This is the name in systemd's journal. It must live as long as the process. */
    const char *program;
    enum decree_log_level level;
    enum log_format format;
    struct log_rotation rotation;
};

struct log_output;

struct log_outputs {
    struct logger logger; /* The member logs to this. */
    enum log_format format;
    bool has_stderr, has_others;
    bool
        is_direct; /* Standard error has got no thread, so it takes only the lines that fit at once. */
    atomic_bool is_serving; /* The line `ready` was printed. */
    size_t count;
    struct log_output *list[LOG_OUTPUTS_MAX + 1]; /* one more for standard error */
};

/* Opens the outputs that options->places lists. One that cannot be used is replaced by standard
 * error, with a warning. */
void log_outputs_open(struct log_outputs *outputs, const struct log_outputs_options *options);

/* Prints the line `ready` to standard output, and waits up to a second for that. `context` is the
 * struct log_outputs. If the log has etcd's format, so has this line, because collectors read both. */
void log_outputs_print_ready(void *context, const char *text);

/* Closes the outputs, and waits up to a second for each to write its queue. Nobody may log
 * afterwards. */
void log_outputs_close(struct log_outputs *outputs);

#endif
