/* SPDX-License-Identifier: MIT */
/* audit_log.c -- records refused logins and changes of users; see audit_log.h. */
#include "audit_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "json_escape.h"
#include "sentence.h"

/* At most this many bytes of lines wait to be written to the file. Lines about refused requests
 * may fill only half of that room. */
#define WAITING_BYTES_MAX ((size_t)1 << 20)
#define FIELD_BYTES_MAX AUTH_NAME_BYTES_MAX
/* Without an audit file, lines go to the ordinary log, and at most PERIOD_LINES_MAX of them in
 * each period. A line about a refusal is dropped once the period has had PERIOD_REFUSALS_MAX
 * lines. That leaves room for lines about changes. */
#define PERIOD_MS 10000u
#define PERIOD_LINES_MAX 200u
#define PERIOD_REFUSALS_MAX 20u

/* ---- lines ---- */

struct audit_line {
    struct byte_buffer text;
    bool is_json; /* Without this flag, fields have the form key="value". */
};

static void audit_put(struct audit_line *line, const char *text)
{
    byte_buffer_append(&line->text, text, strlen(text));
}

static void audit_put_name(struct audit_line *line, const char *name)
{
    if (line->text.size > 0)
        audit_put(line, line->is_json ? ",\"" : " ");
    audit_put(line, name);
    audit_put(line, line->is_json ? "\":" : "=");
}

static void audit_put_bytes(struct audit_line *line, const char *name, struct kv_bytes value)
{
    char spelling[JSON_SPELLING_BYTES];
    size_t at = 0;

    if (value.size == 0)
        return;
    audit_put_name(line, name);
    audit_put(line, "\"");
    while (at < value.size && at < FIELD_BYTES_MAX) {
        at += json_escape(value.data + at, value.size - at, JSON_ESCAPES_NUMBERED, spelling);
        audit_put(line, spelling);
    }
    audit_put(line, at < value.size ? "...\"" : "\"");
}

static void audit_put_text(struct audit_line *line, const char *name, const char *value)
{
    if (value != NULL)
        audit_put_bytes(line, name, (struct kv_bytes){(const uint8_t *)value, strlen(value)});
}

static void audit_put_beginning(struct audit_line *line)
{
    struct timespec now;
    struct tm parts;
    char text[48] = "";

    clock_gettime(CLOCK_REALTIME, &now);
    if (gmtime_r(&now.tv_sec, &parts) != NULL)
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
    audit_put(line, "{\"time\":\"");
    audit_put(line, text);
    (void)snprintf(text, sizeof(text), ".%03ldZ\"", now.tv_nsec / 1000000);
    audit_put(line, text);
}

static void audit_put_entry(struct audit_line *line, const struct audit_entry *entry,
                            uint64_t dropped)
{
    static const char *const OUTCOMES[] = {NULL, "done", "refused", "abandoned", "unknown"};
    static const char *const ACCESSES[] = {NULL, "read", "write", "readwrite"};
    char number[24];

    assert(entry->outcome <= AUDIT_UNKNOWN);
    assert(entry->permission.access <= AUTH_READ_WRITE);
    if (line->is_json)
        audit_put_beginning(line);
    audit_put_text(line, line->is_json ? "event" : "action", entry->event);
    audit_put_text(line, "outcome", OUTCOMES[entry->outcome]);
    audit_put_text(line, "client", entry->client);
    audit_put_bytes(line, "caller", entry->caller);
    audit_put_bytes(line, "user", entry->user);
    audit_put_bytes(line, "role", entry->role);
    audit_put_text(line, "access", ACCESSES[entry->permission.access]);
    audit_put_bytes(line, "key", entry->permission.key);
    audit_put_bytes(line, "range_end", entry->permission.range_end);
    audit_put_text(line, "reason", entry->reason);
    if (dropped > 0) {
        (void)snprintf(number, sizeof(number), "%" PRIu64, dropped);
        audit_put_name(line, "dropped");
        audit_put(line, number);
    }
    if (line->is_json)
        audit_put(line, "}\n");
}

/* ---- the file ---- */

/* Opens the audit file. The file may be a pipe, so O_NONBLOCK is set: if the pipe's reader
 * stalls, lines are lost, but no thread blocks. */
static int audit_open_file(const char *path)
{
    return open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
}

static void audit_batch_reopen(struct audit_batch *batch, const char *path)
{
    int descriptor = audit_open_file(path);

    if (descriptor < 0) {
        batch->error = errno;
        return;
    }
    close(batch->descriptor);
    batch->descriptor = descriptor;
}

static void audit_batch_write(struct side_work *work)
{
    struct audit_log *log = work->data;
    struct audit_batch *batch = &log->batch;

    if (batch->reopens)
        audit_batch_reopen(batch, log->path);
    if (batch->is_torn)
        batch->is_torn = write(batch->descriptor, "\n", 1) != 1;
    while (batch->written < batch->lines.size) {
        ssize_t size = write(batch->descriptor, batch->lines.data + batch->written,
                             batch->lines.size - batch->written);

        if (size < 0 && errno == EINTR)
            continue;
        if (size <= 0) {
            batch->error = size < 0 ? errno : EIO;
            return;
        }
        batch->written += (size_t)size;
        batch->is_torn = batch->lines.data[batch->written - 1] != '\n';
    }
}

static void audit_log_flush(struct audit_log *log);

static void audit_on_batch_written(struct side_work *work)
{
    struct audit_log *log = work->data;
    struct audit_batch *batch = &log->batch;

    for (size_t i = batch->written; i < batch->lines.size; i++)
        log->dropped += batch->lines.data[i] == '\n';
    if (batch->error != 0 && (!log->is_failing || batch->reopens))
        log_error(log->logger, "audit_log_failed", "file=\"%s\" reason=\"%s\"", log->path,
                  strerror(batch->error));
    log->is_failing = batch->error != 0;
    log->is_writing = false;
    byte_buffer_release(&batch->lines);
    audit_log_flush(log);
}

static void audit_log_flush(struct audit_log *log)
{
    struct audit_batch *batch = &log->batch;

    if (log->is_writing || (log->waiting.size == 0 && !log->wants_reopening))
        return;
    batch->work.data = log;
    batch->lines = log->waiting;
    batch->written = 0;
    batch->error = 0;
    batch->reopens = log->wants_reopening;
    log->waiting = (struct byte_buffer){0};
    log->wants_reopening = false;
    log->is_writing = true;
    side_work_start(&batch->work, log->loop, audit_batch_write, audit_on_batch_written);
}

/* ---- the log ---- */

static bool audit_log_has_room(struct audit_log *log, enum audit_outcome outcome)
{
    bool is_change = outcome == AUDIT_DONE || outcome == AUDIT_UNKNOWN;

    if (log->path != NULL)
        return log->waiting.size < (is_change ? WAITING_BYTES_MAX : WAITING_BYTES_MAX / 2);
    if (uv_now(log->loop) >= log->period_ends_ms) {
        log->period_ends_ms = uv_now(log->loop) + PERIOD_MS;
        log->period_lines = 0;
    }
    return log->period_lines < (is_change ? PERIOD_LINES_MAX : PERIOD_REFUSALS_MAX);
}

/* Queues a line for the file, or writes it to the ordinary log if there is no file. Returns false
 * if the line is lost. */
static bool audit_log_take(struct audit_log *log, const struct byte_buffer *text,
                           enum audit_outcome outcome)
{
    if (text->size == 0 || text->failed)
        return false;
    if (log->path == NULL) {
        log->period_lines++;
        logger_write(log->logger, outcome == AUDIT_DONE ? DECREE_LOG_INFO : DECREE_LOG_WARN,
                     "audit", "%.*s", (int)text->size, (const char *)text->data);
        return true;
    }
    log->waiting.failed = false;
    byte_buffer_append(&log->waiting, text->data, text->size);
    return !log->waiting.failed;
}

void audit_log_add(struct audit_log *log, const struct audit_entry *entry)
{
    struct audit_line line = {.is_json = log->path != NULL};

    if (audit_log_has_room(log, entry->outcome))
        audit_put_entry(&line, entry, log->dropped);
    if (!audit_log_take(log, &line.text, entry->outcome))
        log->dropped++;
    byte_buffer_release(&line.text);
    audit_log_flush(log);
}

void audit_log_reopen(struct audit_log *log)
{
    log->wants_reopening = log->path != NULL;
    audit_log_flush(log);
}

int audit_log_init(struct audit_log *log, uv_loop_t *loop, const char *path,
                   const struct logger *logger, char *error_text)
{
    int descriptor = path != NULL ? audit_open_file(path) : -1;

    if (path != NULL && descriptor < 0)
        return sentence_fail(error_text, DECREE_IO, "--audit-log: cannot write to %s: %s", path,
                             strerror(errno));
    *log = (struct audit_log){
        .loop = loop, .logger = logger, .path = path, .batch.descriptor = descriptor};
    return 0;
}

void audit_log_release(struct audit_log *log)
{
    assert(!log->is_writing);
    byte_buffer_release(&log->waiting);
    if (log->path != NULL)
        close(log->batch.descriptor);
}
