/* SPDX-License-Identifier: MIT */
/* log_outputs.c -- writes the log to the places of --log-outputs; see log_outputs.h. In a queue,
 * each line has one byte for its level, then its text and a newline. */
#include "log_outputs.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "arithmetic.h"
#include "os.h"
#include "serve_warnings.h"
#include "standard_files.h"
#include "thread_util.h"

#define QUEUE_BYTES ((size_t)256 << 10)
#define STACK_BYTES ((size_t)256 << 10)
#define ERROR_WAIT_NS UINT64_C(50000000)
#define IDLE_WAIT_NS UINT64_C(1000000000)
/* A member that serves waits for standard error at most this long at once, and for this share of
 * its time. */
#define STDERR_WAIT_NS UINT64_C(100000000)
#define STDERR_WAIT_SHARE 50u
#define JOURNAL_SOCKET "/run/systemd/journal/socket"
#define FILE_SCHEME "file://"

enum output_kind { OUTPUT_STDERR = 1, OUTPUT_STDOUT, OUTPUT_JOURNAL, OUTPUT_FILE };

struct log_output {
    enum output_kind kind;
    enum log_format format;
    const char *program;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    /* The mutex guards the following fields. */
    /* There are two queues. New lines go to this one, while the output's thread writes out the
     * other. */
    char *waiting;
    size_t waiting_size;
    uint64_t dropped;
    uint64_t credit_ns, credited_at_ns; /* the time that lines may still wait for standard error */
    bool is_writing, is_behind, is_closing, has_ended;
    /* Only the output's thread uses the following fields. */
    struct log_file file; /* other kinds of output use only its descriptor and path */
    uint64_t lost;
    bool is_failing, is_quiet;
    char queues[2][QUEUE_BYTES];
};

/* ---- the thread of an output ---- */

static int journal_send(const struct log_output *output, enum decree_log_level level,
                        const char *line, size_t size)
{
    static const int PRIORITIES[] = {[DECREE_LOG_DEBUG] = 7,
                                     [DECREE_LOG_INFO] = 6,
                                     [DECREE_LOG_WARN] = 4,
                                     [DECREE_LOG_ERROR] = 3};
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = JOURNAL_SOCKET};
    char entry[LOG_LINE_BYTES + 128];
    int entry_size = snprintf(entry, sizeof(entry),
                              "PRIORITY=%d\nSYSLOG_IDENTIFIER=%.32s\nMESSAGE=%.*s",
                              PRIORITIES[level], output->program, (int)size, line);

    return sendto(output->file.descriptor, entry, (size_t)entry_size, MSG_NOSIGNAL,
                  (const struct sockaddr *)&address, sizeof(address)) < 0
               ? errno
               : 0;
}

/* Writes one line to the output. Returns 0 or an errno. */
static int output_put(struct log_output *output, enum decree_log_level level, const char *line,
                      size_t size)
{
    return output->kind == OUTPUT_JOURNAL ? journal_send(output, level, line, size)
                                          : log_file_append(&output->file, line, size);
}

static void output_report_loss(struct log_output *output)
{
    char line[LOG_LINE_BYTES];
    size_t size = log_line_of_loss(line, output->format, output->lost);

    if (output_put(output, DECREE_LOG_WARN, line, size) == 0)
        output->lost = 0;
}

static void warn_on_stderr(enum log_format format, const char *place, const char *reason,
                           const char *effect)
{
    struct logger_stderr plain;

    logger_stderr_init(&plain, DECREE_LOG_WARN, format);
    log_warn(&plain.logger, "log_output_failed", "place=\"%.500s\" reason=\"%s\" effect=\"%s\"",
             place, reason, effect);
}

/* Writes the lines of a queue. `dropped` counts the later lines that found no room in it. */
static void output_write_queue(struct log_output *output, const char *queue, size_t size,
                               uint64_t dropped)
{
    int open_error = output->kind == OUTPUT_FILE ? log_file_open(&output->file) : 0;

    for (const char *at = queue, *end; at < queue + size; at = end + 1) {
        int error = open_error;

        end = memchr(at, '\n', (size_t)(queue + size - at));
        if (error == 0 && output->lost > 0)
            output_report_loss(output);
        if (error == 0)
            error = output_put(output, (enum decree_log_level)at[0], at + 1, (size_t)(end - at));
        if (output->is_quiet)
            continue;
        if (error != 0)
            serve_note_lost_line(output->file.path, strerror(error));
        if (error != 0 && !output->is_failing && output->kind != OUTPUT_STDERR)
            warn_on_stderr(output->format, output->file.path, strerror(error),
                           "lines are lost until it works again");
        output->is_failing = error != 0;
        output->lost += error != 0;
    }
    output->lost += dropped;
    if (dropped > 0 && !output->is_failing)
        output_report_loss(output);
    if (output->kind == OUTPUT_FILE)
        log_file_tidy(&output->file);
}

static void *output_run(void *argument)
{
    struct log_output *output = argument;

    pthread_mutex_lock(&output->mutex);
    while (output->waiting_size > 0 || !output->is_closing) {
        const char *queue = output->waiting;
        size_t size = output->waiting_size;
        uint64_t dropped = output->dropped;

        if (size == 0) {
            pthread_cond_wait(&output->changed, &output->mutex);
            continue;
        }
        output->waiting = output->queues[queue == output->queues[0]];
        output->waiting_size = 0;
        output->dropped = 0;
        output->is_writing = true;
        pthread_mutex_unlock(&output->mutex);
        output_write_queue(output, queue, size, dropped);
        pthread_mutex_lock(&output->mutex);
        output->is_writing = false;
        output->is_behind = output->is_behind && output->waiting_size > 0;
        pthread_cond_broadcast(&output->changed);
    }
    output->has_ended = true;
    pthread_cond_broadcast(&output->changed);
    pthread_mutex_unlock(&output->mutex);
    return NULL;
}

/* ---- logging ---- */

/* Waits until the output's state changes. The caller holds the mutex. Returns false if the time is
 * up. */
static bool output_wait(struct log_output *output, uint64_t until_ns)
{
    return thread_now_ns() < until_ns && thread_wait(&output->changed, &output->mutex, until_ns);
}

/* Waits briefly until the queue is written, unless the output is already behind. An error waits
 * because the process may end right afterwards. On standard error all lines wait, so that a line
 * is usually there before its effect shows, and before a crash. The caller holds the mutex. */
static void output_await(struct log_output *output, enum decree_log_level level, bool is_serving)
{
    uint64_t now_ns = thread_now_ns(), wait_ns = level == DECREE_LOG_ERROR ? ERROR_WAIT_NS : 0;

    output->credit_ns = min_u64(
        STDERR_WAIT_NS, output->credit_ns + (now_ns - output->credited_at_ns) / STDERR_WAIT_SHARE);
    output->credited_at_ns = now_ns;
    if (output->kind == OUTPUT_STDERR)
        wait_ns = is_serving ? max_u64(wait_ns, output->credit_ns) : IDLE_WAIT_NS;
    while (wait_ns > 0 && !output->is_behind && (output->waiting_size > 0 || output->is_writing))
        if (!output_wait(output, now_ns + wait_ns))
            output->is_behind = output->waiting_size > 0 || output->is_writing;
    if (is_serving)
        output->credit_ns -= min_u64(output->credit_ns, thread_now_ns() - now_ns);
}

static void output_add(struct log_output *output, enum decree_log_level level, const char *line,
                       size_t size, bool is_serving)
{
    pthread_mutex_lock(&output->mutex);
    if (1 + size > QUEUE_BYTES - output->waiting_size) {
        output->dropped++;
        serve_note_lost_line(output->file.path, "it takes lines too slowly");
    } else {
        output->waiting[output->waiting_size] = (char)level;
        memcpy(output->waiting + output->waiting_size + 1, line, size);
        output->waiting_size += 1 + size;
        pthread_cond_broadcast(&output->changed);
    }
    output_await(output, level, is_serving);
    pthread_mutex_unlock(&output->mutex);
}

static void outputs_write(void *context, enum decree_log_level level, const char *event,
                          const char *details)
{
    static const char ERROR_LEVEL[] = "\"level\":\"error\"", FATAL_LEVEL[] = "\"level\":\"fatal\"";
    const struct log_outputs *outputs = context;
    char line[LOG_LINE_BYTES];
    size_t size = log_line_format(line, outputs->format, os_wall_ms(), level, event, details);
    char *found = outputs->format == LOG_FORMAT_ETCD && strcmp(event, LOG_EVENT_FATAL) == 0
                      ? memmem(line, size, ERROR_LEVEL, strlen(ERROR_LEVEL))
                      : NULL;

    if (found != NULL)
        memcpy(found, FATAL_LEVEL, sizeof(FATAL_LEVEL) - 1);
    if (outputs->is_direct)
        (void)standard_files_write(STDERR_FILENO, line, size);
    for (size_t i = 0; i < outputs->count; i++)
        output_add(outputs->list[i], level, line, size, outputs->is_serving);
}

/* ---- opening and closing ---- */

/* Opens the output, and returns 0 or an errno. A pipe without a reader is no error, because it may
 * get one later. */
static int output_open_place(struct log_output *output)
{
    int error;

    switch (output->kind) {
    case OUTPUT_STDERR:
        output->file.descriptor = STDERR_FILENO;
        return 0;
    case OUTPUT_STDOUT:
        output->file.descriptor = STDOUT_FILENO;
        return 0;
    case OUTPUT_JOURNAL:
        if (access(JOURNAL_SOCKET, W_OK) == 0)
            output->file.descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        return output->file.descriptor < 0 ? errno : 0;
    case OUTPUT_FILE:
        break;
    }
    error = log_file_open(&output->file);
    return error == ENXIO ? 0 : error;
}

/* Starts the output's thread. That thread blocks all signals, so a closed pipe only fails its
 * write. */
static int output_start(struct log_output *output)
{
    pthread_mutex_init(&output->mutex, NULL);
    thread_condition_init(&output->changed);
    output->waiting = output->queues[0];
    return thread_start_with_stack(&output->thread, "log_output", STACK_BYTES, output_run, output);
}

static void output_free(struct log_output *output)
{
    if (output != NULL && output->kind != OUTPUT_STDOUT && output->kind != OUTPUT_STDERR)
        log_file_close(&output->file);
    free(output);
}

static int outputs_add(struct log_outputs *outputs, const struct log_outputs_options *options,
                       enum output_kind kind, const char *place)
{
    struct log_output *output;
    int error;

    for (size_t i = 0; i < outputs->count; i++)
        if (strcmp(outputs->list[i]->file.path, place) == 0)
            return 0;
    if (outputs->count == LOG_OUTPUTS_MAX && kind != OUTPUT_STDERR)
        return EMFILE;
    output = calloc(1, sizeof(*output));
    if (output == NULL)
        return ENOMEM;
    output->kind = kind;
    output->format = options->format;
    output->program = options->program;
    output->file.descriptor = -1;
    if (kind == OUTPUT_FILE)
        output->file.rotation = options->rotation;
    (void)snprintf(output->file.path, sizeof(output->file.path), "%s", place);
    error = output_open_place(output);
    if (error == 0)
        error = output_start(output);
    if (error == 0)
        outputs->list[outputs->count++] = output;
    else
        output_free(output);
    return error;
}

/* Adds one place of --log-outputs. For /dev/stdout it uses the existing standard output. Opening
 * that path would fail if standard output is a socket, as under systemd. */
static int outputs_take_place(struct log_outputs *outputs,
                              const struct log_outputs_options *options, const char *place)
{
    if (strncmp(place, FILE_SCHEME, strlen(FILE_SCHEME)) == 0)
        place += strlen(FILE_SCHEME);
    if (strcmp(place, "stdout") == 0 || strcmp(place, "/dev/stdout") == 0)
        return outputs_add(outputs, options, OUTPUT_STDOUT, "stdout");
    if (strcmp(place, "systemd/journal") == 0)
        return outputs_add(outputs, options, OUTPUT_JOURNAL, place);
    if (strcmp(place, "stderr") == 0 || strcmp(place, "/dev/stderr") == 0 ||
        strcmp(place, "default") == 0) {
        outputs->has_stderr = true;
        return 0;
    }
    return place[0] == '\0' ? ENOENT : outputs_add(outputs, options, OUTPUT_FILE, place);
}

void log_outputs_open(struct log_outputs *outputs, const struct log_outputs_options *options)
{
    *outputs = (struct log_outputs){
        .logger = {.context = outputs, .level = options->level, .write = outputs_write},
        .format = options->format};
    for (const char *at = options->places; *(at += strspn(at, ", ")) != '\0';
         at += strcspn(at, ",")) {
        char place[PATH_MAX];
        int size = (int)strcspn(at, ","), error;

        while (at[size - 1] == ' ')
            size--;
        error = snprintf(place, sizeof(place), "%.*s", size, at) < PATH_MAX
                    ? outputs_take_place(outputs, options, place)
                    : ENAMETOOLONG;
        if (error != 0)
            warn_on_stderr(options->format, place, strerror(error),
                           "the log goes to standard error instead");
        outputs->has_stderr = outputs->has_stderr || error != 0;
    }
    outputs->has_others = outputs->count > 0;
    if (outputs->has_stderr || !outputs->has_others)
        outputs->is_direct = outputs_add(outputs, options, OUTPUT_STDERR, "stderr") != 0;
}

/* Ends the output's thread, and frees the output. If the thread hangs, the output is never
 * freed. */
static void output_close(struct log_output *output)
{
    uint64_t until_ns = thread_now_ns() + IDLE_WAIT_NS;
    bool has_ended;

    pthread_mutex_lock(&output->mutex);
    output->is_closing = true;
    pthread_cond_broadcast(&output->changed);
    while (!output->has_ended && output_wait(output, until_ns)) {}
    has_ended = output->has_ended;
    pthread_mutex_unlock(&output->mutex);
    if (!has_ended) {
        (void)pthread_detach(output->thread);
        return;
    }
    (void)pthread_join(output->thread, NULL);
    pthread_cond_destroy(&output->changed);
    pthread_mutex_destroy(&output->mutex);
    output_free(output);
}

void log_outputs_close(struct log_outputs *outputs)
{
    while (outputs->count > 0)
        output_close(outputs->list[--outputs->count]);
}

void log_outputs_print_ready(void *context, const char *text)
{
    struct log_outputs *outputs = context, once = {.count = 0};
    const struct log_outputs_options options = {.format = outputs->format};
    char details[LOG_LINE_BYTES], line[LOG_LINE_BYTES];
    size_t size = (size_t)snprintf(line, sizeof(line), "%.8000s\n", text);

    (void)snprintf(details, sizeof(details), "msg=\"%s\"", text);
    if (outputs->format == LOG_FORMAT_ETCD)
        size = log_line_format(line, LOG_FORMAT_ETCD, os_wall_ms(), DECREE_LOG_INFO, "ready",
                               details);
    for (size_t i = 0; i + 1 < size; i++)
        if (line[i] == '\n')
            line[i] = '?';
    if (outputs_add(&once, &options, OUTPUT_STDOUT, "stdout") == 0) {
        once.list[0]->is_quiet = true; /* a closed standard output deserves no warning */
        output_add(once.list[0], DECREE_LOG_INFO, line, size, false);
    } else {
        (void)standard_files_write(STDOUT_FILENO, line, size);
    }
    log_outputs_close(&once);
    outputs->is_serving = true;
}
