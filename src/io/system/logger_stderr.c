/* SPDX-License-Identifier: MIT */
/* logger_stderr.c -- formats each event as one line, and writes it to standard error.
 *
 * In JSON, each key=value of the details becomes a member of the object. A value that has only
 * digits becomes a number, and any other a string. A word without '=' becomes a member that is
 * true. Bytes that are not UTF-8 become U+FFFD, so that the line always parses.
 */
#include "logger_stderr.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "bytes.h"
#include "json_escape.h"
#include "log_details.h"
#include "os.h"
#include "pipe_signal.h"
#include "standard_files.h"

/* A longer number becomes a string, because not every JSON reader would keep it exactly. */
#define NUMBER_DIGITS_MAX 15u

static void put(struct writer *writer, const char *text)
{
    write_bytes(writer, text, strlen(text));
}

/* Writes the time in UTC with milliseconds, followed by `ending`. */
static void put_time(struct writer *writer, int64_t unix_ms, const char *ending)
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm parts;
    char text[64];

    gmtime_r(&seconds, &parts);
    snprintf(text, sizeof(text), "%04d-%02d-%02dT%02d:%02d:%02d.%03d", parts.tm_year + 1900,
             parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
             (int)(unix_ms % 1000));
    put(writer, text);
    put(writer, ending);
}

static void put_json_string(struct writer *writer, const char *text, size_t size)
{
    char spelling[JSON_SPELLING_BYTES];

    put(writer, "\"");
    for (size_t at = 0; at < size;) {
        at += json_escape((const uint8_t *)text + at, size - at, JSON_ESCAPES_NEEDED, spelling);
        put(writer, spelling);
    }
    put(writer, "\"");
}

static bool is_number(const char *text, size_t size)
{
    if (size == 0 || size > NUMBER_DIGITS_MAX || (size > 1 && text[0] == '0'))
        return false;
    for (size_t i = 0; i < size; i++)
        if (!isdigit((unsigned char)text[i]))
            return false;
    return true;
}

static void put_json_member(struct writer *writer, const struct log_detail *detail)
{
    put(writer, ",");
    put_json_string(writer, detail->key, detail->key_size);
    put(writer, ":");
    if (!detail->has_value)
        put(writer, "true");
    else if (!detail->is_quoted && is_number(detail->value, detail->value_size))
        write_bytes(writer, detail->value, detail->value_size);
    else
        put_json_string(writer, detail->value, detail->value_size);
}

static void put_json(struct writer *writer, int64_t unix_ms, enum decree_log_level level,
                     const char *event, const char *details)
{
    struct log_detail detail;

    put(writer, "{\"time\":\"");
    put_time(writer, unix_ms, "Z");
    put(writer, "\",\"level\":\"");
    put(writer, log_level_name(level));
    put(writer, "\",\"event\":");
    put_json_string(writer, event, strlen(event));
    while ((details = log_detail_next(details, &detail)) != NULL)
        put_json_member(writer, &detail);
    put(writer, "}\n");
}

static void put_event_in_words(struct writer *writer, const char *event)
{
    char words[64];

    snprintf(words, sizeof(words), "%s", event);
    for (char *at = words; (at = strchr(at, '_')) != NULL;)
        *at = ' ';
    put_json_string(writer, words, strlen(words));
}

/* Writes the event as JSON with etcd's keys. Parsers of etcd's log expect six decimals in `ts`. */
static void put_as_etcd(struct writer *writer, int64_t unix_ms, enum decree_log_level level,
                        const char *event, const char *details)
{
    struct log_detail detail;
    bool has_message = false;

    put(writer, "{\"level\":\"");
    put(writer, log_level_name(level));
    put(writer, "\",\"ts\":\"");
    put_time(writer, unix_ms, "000Z");
    put(writer, "\",\"time\":\"");
    put_time(writer, unix_ms, "Z");
    put(writer, "\",\"event\":");
    put_json_string(writer, event, strlen(event));
    while ((details = log_detail_next(details, &detail)) != NULL) {
        has_message = has_message || (detail.key_size == 3 && memcmp(detail.key, "msg", 3) == 0);
        put_json_member(writer, &detail);
    }
    if (!has_message) {
        put(writer, ",\"msg\":");
        put_event_in_words(writer, event);
    }
    put(writer, "}\n");
}

static void put_text(struct writer *writer, int64_t unix_ms, enum decree_log_level level,
                     const char *event, const char *details)
{
    put_time(writer, unix_ms, "Z");
    put(writer, " ");
    put(writer, log_level_name(level));
    put(writer, " ");
    put(writer, event);
    put(writer, *details == '\0' ? "" : " ");
    for (; *details != '\0'; details++)
        write_u8(writer, iscntrl((unsigned char)*details) ? (uint8_t)'?' : (uint8_t)*details);
    put(writer, "\n");
}

size_t log_line_format(char *line, enum log_format format, int64_t unix_ms,
                       enum decree_log_level level, const char *event, const char *details)
{
    struct writer writer;

    assert(format >= LOG_FORMAT_TEXT && format <= LOG_FORMAT_ETCD);
    assert(event != NULL);
    writer_init(&writer, (uint8_t *)line, LOG_LINE_BYTES);
    if (format == LOG_FORMAT_ETCD)
        put_as_etcd(&writer, unix_ms, level, event, details);
    else
        (format == LOG_FORMAT_JSON ? put_json : put_text)(&writer, unix_ms, level, event, details);
    if (!writer.failed)
        return (size_t)(writer.at - (uint8_t *)line);
    assert(*details != '\0');
    return log_line_format(line, format, unix_ms, level, event, "");
}

size_t log_line_of_loss(char *line, enum log_format format, uint64_t count)
{
    char details[128];

    (void)snprintf(details, sizeof(details),
                   "count=%" PRIu64 " reason=\"this place was too slow, or could not be written\"",
                   count);
    return log_line_format(line, format, os_wall_ms(), DECREE_LOG_WARN, "log_lines_dropped",
                           details);
}

/* Returns true if the whole line was written. */
static bool stderr_put(const struct logger_stderr *self, const char *line, size_t size)
{
    static atomic_bool is_torn;
    size_t written;

    if (self->may_wait)
        return write(STDERR_FILENO, line, size) == (ssize_t)size;
    if (is_torn && standard_files_write(STDERR_FILENO, "\n", 1) == 0)
        return false;
    written = standard_files_write(STDERR_FILENO, line, size);
    is_torn = written > 0 && written < size;
    return written == size;
}

static void write_line(void *context, enum decree_log_level level, const char *event,
                       const char *details)
{
    static atomic_uint dropped; /* by all loggers, because they share the descriptor */
    const struct logger_stderr *self = context;
    unsigned earlier = atomic_exchange(&dropped, 0);
    bool holds_signal = pipe_signal_hold();
    int saved_errno = errno;
    char line[LOG_LINE_BYTES];

    if (earlier > 0 && !stderr_put(self, line, log_line_of_loss(line, self->format, earlier)))
        dropped += earlier;
    if (!stderr_put(self, line,
                    log_line_format(line, self->format, os_wall_ms(), level, event, details)))
        dropped++;
    if (holds_signal)
        pipe_signal_drop();
    errno = saved_errno;
}

void logger_stderr_init(struct logger_stderr *stderr_logger, enum decree_log_level level,
                        enum log_format format)
{
    assert(level >= DECREE_LOG_DEBUG);
    assert(level <= DECREE_LOG_ERROR);
    stderr_logger->logger = (struct logger){
        .context = stderr_logger, .level = level, .write = write_line};
    stderr_logger->format = format;
    stderr_logger->may_wait = false;
}

static const char *const level_names[] = {
    [DECREE_LOG_DEBUG] = "debug",
    [DECREE_LOG_INFO] = "info",
    [DECREE_LOG_WARN] = "warn",
    [DECREE_LOG_ERROR] = "error",
};

const char *log_level_name(enum decree_log_level level)
{
    assert(level >= DECREE_LOG_DEBUG);
    assert(level <= DECREE_LOG_ERROR);
    return level_names[level];
}

enum decree_log_level log_level_find(const char *name)
{
    for (int level = DECREE_LOG_DEBUG; level <= DECREE_LOG_ERROR; level++)
        if (strcmp(level_names[level], name) == 0)
            return (enum decree_log_level)level;
    return 0;
}
