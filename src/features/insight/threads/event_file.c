/* SPDX-License-Identifier: MIT */
/* event_file.c -- see event_file.h. */
#include "event_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <uv.h>

#include "data_files.h"
#include "event_sentences.h"
#include "os.h"
#include "thread_util.h"

/* The thread pauses this long between two writes. */
#define PAUSE_NS UINT64_C(50000000)
/* The thread waits this long after a failed write. */
#define RETRY_NS UINT64_C(5000000000)
/* When the process has to exit at once, it still waits about this long for the file to be
 * written. */
#define END_NS UINT64_C(500000000)
#define STACK_BYTES ((size_t)256 << 10)

struct event_file {
    struct event_tap tap;
    char path[PATH_MAX];
    /* Only the thread uses this field and the next. It is -1 until the file is open. */
    int descriptor;
    bool has_failed;
    bool has_thread;
    pthread_t thread;
    pthread_cond_t changed, written;
    pthread_mutex_t mutex; /* guards the following fields */
    bool is_stopping, is_writing;
    char name[ROSTER_NAME_BYTES]; /* the member's name, once it has started */
    struct event_log event_log;
};

static struct event_log *file_lock(void *context)
{
    struct event_file *file = context;

    pthread_mutex_lock(&file->mutex);
    return &file->event_log;
}

static void file_unlock(void *context)
{
    struct event_file *file = context;

    if (file->event_log.is_due)
        pthread_cond_signal(&file->changed);
    pthread_mutex_unlock(&file->mutex);
}

void event_file_fill_port(struct event_file *file, struct insight_port *port)
{
    port->lock = file_lock;
    port->unlock = file_unlock;
    port->context = file;
}

/* ---- events ---- */

static void file_on_event(void *context, const struct member_event *event)
{
    struct event_file *file = context;

    event_log_tell(file_lock(file), (uint64_t)os_wall_ms(), event);
    if (event->kind == MEMBER_STARTED)
        (void)snprintf(file->name, sizeof(file->name), "%s", event->node);
    file_unlock(file);
}

static void file_on_warning(void *context, const char *event, const char *details)
{
    recent_warnings_add(&file_lock(context)->warnings, event, details);
    file_unlock(context);
}

const struct logger *event_file_logger(struct event_file *file)
{
    return &file->tap.logger;
}

/* ---- the thread ---- */

/* Writes one page to the file, which it opens if needed. Returns 0 or an errno. */
static int page_store(struct event_file *file, uint32_t page, const uint8_t *bytes)
{
    ssize_t count;

    if (file->descriptor < 0) {
        file->descriptor = open(file->path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
        if (file->descriptor < 0)
            return errno;
        data_files_keep_owner(file->path);
    }
    count = pwrite(file->descriptor, bytes, EVENT_LOG_PAGE_BYTES,
                   (off_t)page * EVENT_LOG_PAGE_BYTES);
    return count < 0 ? errno : count < (ssize_t)EVENT_LOG_PAGE_BYTES ? ENOSPC : 0;
}

/* Writes the pages that have changed. The caller holds the mutex, which this function releases for each write. Returns
 * false if a page remains unwritten. */
static bool file_write_pages(struct event_file *file)
{
    struct event_log *event_log = &file->event_log;
    uint8_t bytes[EVENT_LOG_PAGE_BYTES];
    int error = 0;

    event_log->is_due = false;
    file->is_writing = true;
    for (uint32_t page = 0; page < EVENT_LOG_PAGES && error == 0; page++) {
        if ((event_log->changed_pages >> page & 1) == 0)
            continue;
        event_log->changed_pages &= ~(UINT64_C(1) << page);
        event_log_write_page(event_log, page, bytes);
        pthread_mutex_unlock(&file->mutex);
        error = page_store(file, page, bytes);
        if (error != 0 && !file->has_failed)
            log_warn(file->tap.inner, "events_not_stored",
                     "path=\"%.700s\" reason=\"%s\" effect=\"a restart loses the latest events\"",
                     file->path, uv_strerror(uv_translate_sys_error(error)));
        file->has_failed = error != 0;
        pthread_mutex_lock(&file->mutex);
        event_log->changed_pages |= (uint64_t)(error != 0) << page;
    }
    event_log->is_due = event_log->is_due || error != 0;
    file->is_writing = false;
    pthread_cond_broadcast(&file->written);
    return error == 0;
}

static void *file_run(void *argument)
{
    struct event_file *file = argument;
    uint64_t next_ns = 0;

    pthread_mutex_lock(&file->mutex);
    while (!file->is_stopping) {
        uint64_t now_ns = thread_now_ns();

        if (!file->event_log.is_due)
            pthread_cond_wait(&file->changed, &file->mutex);
        else if (now_ns < next_ns)
            (void)thread_wait(&file->changed, &file->mutex, next_ns);
        else
            next_ns = now_ns + (file_write_pages(file) ? PAUSE_NS : RETRY_NS);
    }
    (void)file_write_pages(file);
    pthread_mutex_unlock(&file->mutex);
    return NULL;
}

void event_file_begin(struct event_file *file)
{
    if (file->has_thread)
        return;
    file->has_thread = thread_start_with_stack(&file->thread, "events", STACK_BYTES, file_run,
                                               file) == 0;
    if (!file->has_thread)
        log_warn(file->tap.inner, "events_not_stored", "reason=\"cannot start a thread\"");
}

/* ---- opening and closing ---- */

static void file_load(struct event_file *file)
{
    int descriptor = open(file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t *bytes = descriptor >= 0 ? malloc(EVENT_LOG_BYTES) : NULL;
    ssize_t count = bytes != NULL ? read(descriptor, bytes, EVENT_LOG_BYTES) : 0;
    const struct event_log_entry *started, *stopped;

    event_log_load(&file->event_log, bytes, count > 0 ? (size_t)count : 0);
    free(bytes);
    if (descriptor >= 0)
        close(descriptor);
    started = event_log_latest(&file->event_log, "started");
    stopped = event_log_latest(&file->event_log, "stopped");
    file->event_log.has_crashed = started != NULL &&
                                  (stopped == NULL || stopped->number < started->number);
}

struct event_file *event_file_open(const char *directory, const struct logger *logger)
{
    struct event_file *file = calloc(1, sizeof(*file));

    if (file == NULL)
        return NULL;
    file->tap = (struct event_tap){
        .inner = logger, .on_event = file_on_event, .on_warning = file_on_warning, .context = file};
    event_tap_init(&file->tap);
    file->descriptor = -1;
    if (snprintf(file->path, sizeof(file->path), "%s/events", directory) >= (int)sizeof(file->path))
        file->path[0] = '\0'; /* The journal refuses such a long path anyway. */
    pthread_mutex_init(&file->mutex, NULL);
    thread_condition_init(&file->changed);
    thread_condition_init(&file->written);
    file_load(file);
    return file;
}

/* Adds the event "stopped". The caller holds the mutex. */
static void record_stop(struct event_file *file, const char *reason)
{
    char text[2 * EVENT_LOG_TEXT_BYTES];

    (void)snprintf(text, sizeof(text), "%s has stopped%s%.400s.", file->name,
                   reason != NULL ? ": " : "", reason != NULL ? reason : "");
    event_log_add(&file->event_log, (uint64_t)os_wall_ms(),
                  &(struct event_log_news){reason != NULL ? DECREE_LOG_ERROR : DECREE_LOG_INFO,
                                           "stopped", reason != NULL ? "failure" : "", text});
    pthread_cond_signal(&file->changed);
}

void event_file_note_end(struct event_file *file, const char *reason)
{
    pthread_mutex_lock(&file->mutex);
    record_stop(file, reason);
    for (int waits = 0; waits < 2 && (file->event_log.is_due || file->is_writing); waits++)
        (void)thread_wait(&file->written, &file->mutex, thread_now_ns() + END_NS / 2);
    pthread_mutex_unlock(&file->mutex);
}

void event_file_close(struct event_file *file, const char *reason)
{
    pthread_mutex_lock(&file->mutex);
    record_stop(file, reason);
    file->is_stopping = true;
    pthread_mutex_unlock(&file->mutex);
    if (file->has_thread)
        (void)pthread_join(file->thread, NULL);
    if (file->descriptor >= 0)
        close(file->descriptor);
    pthread_cond_destroy(&file->changed);
    pthread_cond_destroy(&file->written);
    pthread_mutex_destroy(&file->mutex);
    free(file);
}
