/* SPDX-License-Identifier: MIT */
/* etcd_link.c -- see etcd_link.h. */
#include "etcd_link.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "grpc_client.h"
#include "grpc_parse.h"
#include "http1_call.h"
#include "method_table.h"
#include "protobuf_wire.h"
#include "relay_port.h"
#include "source_tls.h"
#include "unnamed_file.h"

/* This is the interval of pings to etcd. etcd drops a client that pings more often than every 5
 * s. */
#define PING_MS 10000u
#define PROGRESS_MS 100u
#define SNAPSHOT_SILENCE_MS 60000u
#define METRICS_BYTES_MAX ((size_t)32 << 20)
#define ROOM_CHECK_BYTES (UINT64_C(16) << 20)
#define SECTOR_BYTES 512u

struct spooled { /* A stream from etcd whose messages are buffered in a file. */
    struct grpc_client_call call;
    struct etcd_link *link;
    int file; /* the unnamed file with the messages; -1 if the stream has none */
    uint64_t written, taken, total;
    bool is_open, has_news;
    char reason[LINK_TEXT_BYTES]; /* why the stream has ended; empty: no error */
};

struct etcd_link {
    uv_loop_t loop;
    uv_timer_t timer, ping;
    uv_async_t wakeup;
    atomic_bool has_news, is_stopped;
    const char *folder;
    struct source_tls tls;
    struct grpc_client *connection; /* NULL before link_connect(), and after it has closed */
    bool is_ready, is_settled, is_late;
    char reason[LINK_TEXT_BYTES]; /* why the connection has ended */
    struct grpc_client_call calls[LINK_CALLS_MAX];
    size_t open_calls;
    /* link_await_marker() makes this extra call. Its answer shows that etcd has read all that
     * was sent before it. */
    struct grpc_client_call marker;
    bool is_marker_over, is_marker_answered;
    struct spooled watch, snapshot;
    struct byte_buffer message; /* the message that watch_next() has returned last */
};

/* ---- waiting ---- */

static uint64_t link_now_ms(void *)
{
    return uv_hrtime() / 1000000;
}

static void on_late(uv_timer_t *timer)
{
    ((struct etcd_link *)timer->data)->is_late = true;
    uv_stop(timer->loop);
}

static void on_wakeup(uv_async_t *) {}

/* Runs the loop until the flag is set, for at most `ms`. If flag is NULL, it waits for etcd_link_bring_news(). */
static void link_wait(struct etcd_link *link, const bool *flag, uint64_t ms)
{
    link->is_late = false;
    uv_update_time(&link->loop);
    uv_timer_start(&link->timer, on_late, ms, 0);
    while (!link->is_late && !atomic_load(&link->is_stopped) &&
           !(flag != NULL ? *flag : atomic_exchange(&link->has_news, false)))
        uv_run(&link->loop, UV_RUN_ONCE);
    uv_timer_stop(&link->timer);
}

static void link_rest(void *context, uint64_t ms)
{
    link_wait(context, NULL, ms);
}

void etcd_link_await(struct etcd_link *link, const atomic_bool *flag)
{
    while (!atomic_load(flag))
        uv_run(&link->loop, UV_RUN_ONCE);
}

void etcd_link_wake(struct etcd_link *link)
{
    (void)uv_async_send(&link->wakeup);
}

void etcd_link_bring_news(struct etcd_link *link)
{
    atomic_store(&link->has_news, true);
    etcd_link_wake(link);
}

void etcd_link_stop(struct etcd_link *link)
{
    atomic_store(&link->is_stopped, true);
    etcd_link_wake(link);
}

/* ---- the connection ---- */

static void on_ready(void *context)
{
    struct etcd_link *link = context;

    link->is_ready = link->is_settled = true;
}

static void on_closed(void *context, const char *reason)
{
    struct etcd_link *link = context;

    (void)snprintf(link->reason, sizeof(link->reason), "%s", reason);
    link->connection = NULL;
    link->is_ready = false;
    link->is_settled = true;
    uv_stop(&link->loop);
}

/* Pings etcd while calls are open, and closes the connection if etcd stays silent. The calls'
 * timeouts are too long to detect a frozen etcd, because a HashKV call may take an hour. */
static void on_ping_due(uv_timer_t *timer)
{
    struct etcd_link *link = timer->data;

    if (link->is_ready && grpc_client_is_silent(link->connection))
        grpc_client_close(link->connection, "etcd does not answer pings");
    else if (link->is_ready && (link->open_calls > 0 || link->watch.is_open))
        grpc_client_ping(link->connection);
}

static void link_disconnect(struct etcd_link *link, const char *reason)
{
    if (link->connection != NULL)
        grpc_client_close(link->connection, reason);
    while (link->connection != NULL)
        uv_run(&link->loop, UV_RUN_ONCE);
}

static bool link_find_endpoint(struct etcd_link *link, const Decree__V1__MigrationSource *source,
                               const char *url, struct endpoint *ret_endpoint, char *reason)
{
    if (!source_tls_fits(&link->tls, source)) {
        link_disconnect(link, "the certificates have changed");
        source_tls_release(&link->tls);
    }
    return source_tls_endpoint(&link->tls, source, url, ret_endpoint, reason);
}

static bool link_connect(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, char *reason)
{
    struct etcd_link *link = context;
    const struct grpc_client_sink sink = {link, on_ready, on_closed};
    struct endpoint endpoint;

    link_disconnect(link, "decree has gone to another member");
    if (!link_find_endpoint(link, source, url, &endpoint, reason))
        return false;
    (void)snprintf(link->reason, sizeof(link->reason), "out of memory");
    link->is_settled = false;
    link->connection = grpc_client_open(&link->loop, &endpoint, &sink);
    if (link->connection != NULL)
        link_wait(link, &link->is_settled, timeout_ms);
    if (link->is_ready)
        return true;
    link_disconnect(link, "no answer in time");
    memcpy(reason, link->reason, LINK_TEXT_BYTES);
    return false;
}

/* Begins a call. This function and link_send() return false if the call has ended already. */
static bool link_begin(struct etcd_link *link, struct grpc_client_call *call)
{
    call->api_version = method_path_has_data(call->path) ? RELAY_API_VERSION : NULL;
    if (!link->is_ready || atomic_load(&link->is_stopped)) {
        reply_init(&call->reply);
        reply_fail(&call->reply, GRPC_UNAVAILABLE,
                   link->is_ready ? "the member stops" : link->reason);
        call->done(call);
        return false;
    }
    grpc_client_start(link->connection, call);
    return !list_alone(&call->link);
}

/* Sends the request of a call. The link opens every call as a stream. So `request` is the bare
 * message, and grpc_client_send() adds the gRPC prefix. */
static bool link_send(struct etcd_link *link, struct grpc_client_call *call,
                      struct kv_bytes request)
{
    if (grpc_client_send(link->connection, call, request.data, request.size) != 0)
        grpc_client_cancel(link->connection, call, GRPC_INTERNAL, "out of memory");
    return !list_alone(&call->link);
}

/* ---- calls ---- */

static void on_answer(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    byte_buffer_append(&((struct link_call *)call->context)->answer, message, size);
}

static void on_call_done(struct grpc_client_call *call)
{
    struct link_call *result = call->context;

    result->status = result->answer.failed ? GRPC_INTERNAL : call->reply.code;
    (void)snprintf(result->text, sizeof(result->text), "%.380s",
                   result->answer.failed ? "out of memory" : call->reply.text);
    reply_release(&call->reply);
    call->context = NULL;
}

static void count_open_calls(struct etcd_link *link, size_t count)
{
    link->open_calls = 0;
    for (size_t i = 0; i < count; i++)
        link->open_calls += link->calls[i].context != NULL;
}

static void on_marker_done(struct grpc_client_call *call)
{
    struct etcd_link *link = call->context;

    link->is_marker_over = true;
    link->is_marker_answered = call->reply.has_status;
    reply_release(&call->reply);
}

/* Waits until etcd has read all calls that were sent so far. It does so by making one more call,
 * the marker. Any answer to that will do, even a refusal. A ping would be simpler, but etcd
 * drops a client that pings often. */
static bool link_await_marker(struct etcd_link *link, uint64_t timeout_ms)
{
    static const uint8_t empty[REPLY_HEAD_BYTES];

    link->marker = (struct grpc_client_call){.path = "/grpc.health.v1.Health/Check",
                                             .body = empty,
                                             .body_size = sizeof(empty),
                                             .done = on_marker_done,
                                             .context = link};
    link->is_marker_over = false;
    if (link->is_ready) /* nghttp2 would send the marker's headers before the pending requests. */
        grpc_client_flush(link->connection);
    if (link_begin(link, &link->marker))
        link_wait(link, &link->is_marker_over, timeout_ms);
    if (!link->is_marker_over)
        grpc_client_cancel(link->connection, &link->marker, GRPC_DEADLINE_EXCEEDED, "");
    return link->is_marker_answered;
}

static void link_end_calls(struct etcd_link *link, size_t count, enum grpc_status status,
                           const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (link->calls[i].context != NULL)
            grpc_client_cancel(link->connection, &link->calls[i], status, text);
}

static void link_send_requests(struct etcd_link *link, struct link_call *const *calls, size_t count,
                               uint64_t until_ms)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t now_ms = link_now_ms(link);

        if (link->calls[i].context != NULL && calls[i]->keeps_behind &&
            (now_ms >= until_ms || !link_await_marker(link, until_ms - now_ms)))
            link_end_calls(link, count, GRPC_DEADLINE_EXCEEDED, "no answer in time");
        if (link->calls[i].context != NULL &&
            link_send(link, &link->calls[i],
                      (struct kv_bytes){calls[i]->request.data, calls[i]->request.size}))
            grpc_client_half_close(link->connection, &link->calls[i]);
    }
}

/* Half of the streams that etcd permits stay free. A marker that had to wait for a stream would
 * wait for calls that wait for it. */
static size_t link_calls_max(void *context)
{
    struct etcd_link *link = context;
    uint32_t streams = link->is_ready ? grpc_client_streams_max(link->connection) : 0;

    return (size_t)min_u64(max_u64(streams / 2, 1), LINK_CALLS_MAX);
}

static void link_exchange(void *context, struct link_call *const *calls, size_t count,
                          const struct link_terms *terms)
{
    struct etcd_link *link = context;
    uint64_t until_ms = link_now_ms(link) + terms->timeout_ms, now_ms;

    assert(count <= LINK_CALLS_MAX);
    uv_run(&link->loop, UV_RUN_NOWAIT); /* notices a connection that has ended meanwhile */
    for (size_t i = 0; i < count; i++) {
        link->calls[i] = (struct grpc_client_call){.path = calls[i]->path,
                                                   .timeout_ms = terms->timeout_ms,
                                                   .token = terms->token,
                                                   .requires_leader = true,
                                                   .done = on_call_done,
                                                   .message = on_answer,
                                                   .context = calls[i]};
        (void)link_begin(link, &link->calls[i]);
    }
    if (terms->may_send != NULL && !link_await_marker(link, terms->timeout_ms))
        link_end_calls(link, count, GRPC_DEADLINE_EXCEEDED, "no answer in time");
    else if (terms->may_send != NULL && !terms->may_send(terms->argument))
        link_end_calls(
            link, count, GRPC_ABORTED,
            "decree has not sent the call, because its try is over or an earlier call may still arrive");
    link_send_requests(link, calls, count, until_ms);
    link->is_late = false;
    now_ms = link_now_ms(link);
    uv_update_time(&link->loop);
    uv_timer_start(&link->timer, on_late, until_ms > now_ms ? until_ms - now_ms : 1, 0);
    for (count_open_calls(link, count);
         link->open_calls > 0 && !link->is_late && !atomic_load(&link->is_stopped);
         count_open_calls(link, count)) {
        uv_run(&link->loop, UV_RUN_ONCE);
        for (size_t i = 0; i < count && terms->answer_bytes_max > 0; i++)
            if (link->calls[i].context != NULL &&
                link->calls[i].reply.body.size > terms->answer_bytes_max)
                link_end_calls(link, count, GRPC_RESOURCE_EXHAUSTED, "the answer is too long");
    }
    uv_timer_stop(&link->timer);
    link_end_calls(link, count, GRPC_DEADLINE_EXCEEDED, "no answer in time");
    link->open_calls = 0;
}

/* ---- streams ---- */

static void on_stream_done(struct grpc_client_call *call)
{
    struct spooled *stream = call->context;

    if (call->reply.code != GRPC_OK)
        (void)snprintf(stream->reason, sizeof(stream->reason), "%.380s", call->reply.text);
    reply_release(&call->reply);
    stream->is_open = false;
    stream->has_news = true;
}

static void spooled_close(struct spooled *stream)
{
    if (stream->is_open)
        grpc_client_cancel(stream->link->connection, &stream->call, GRPC_CANCELLED,
                           "decree has ended it");
    if (stream->file >= 0)
        (void)close(stream->file);
    *stream = (struct spooled){.link = stream->link, .file = -1};
}

static void spooled_fail(struct spooled *stream, int error)
{
    char text[LINK_TEXT_BYTES];

    (void)snprintf(text, sizeof(text), "cannot keep etcd's data in a file of '%.200s': %s",
                   stream->link->folder, strerror(error));
    if (stream->is_open)
        grpc_client_cancel(stream->link->connection, &stream->call, GRPC_INTERNAL, text);
    memcpy(stream->reason, text, sizeof(text));
}

/* Writes to the stream's file. It fails if that would leave too little room on the disk for the journal. */
static bool spooled_write(struct spooled *stream, uint64_t at, const uint8_t *data, size_t size)
{
    if (at / ROOM_CHECK_BYTES != (at + size) / ROOM_CHECK_BYTES &&
        unnamed_file_room(stream->link->folder) < 2 * UNNAMED_FILE_JOURNAL_BYTES + size) {
        spooled_fail(stream, ENOSPC);
        return false;
    }
    for (size_t done = 0; done < size;) {
        ssize_t part = pwrite(stream->file, data + done, size - done, (off_t)(at + done));

        if (part < 0 && errno != EINTR) {
            spooled_fail(stream, errno);
            return false;
        }
        done += part > 0 ? (size_t)part : 0;
    }
    return true;
}

static int spooled_read(void *context, uint64_t at, uint8_t *data, size_t size)
{
    const struct spooled *stream = context;

    for (size_t done = 0; done < size;) {
        ssize_t part = pread(stream->file, data + done, size - done, (off_t)(at + done));

        if (part == 0 || (part < 0 && errno != EINTR))
            return DECREE_IO;
        done += part > 0 ? (size_t)part : 0;
    }
    return 0;
}

static bool spooled_open(struct spooled *stream, struct grpc_client_call call,
                         struct kv_bytes request)
{
    spooled_close(stream);
    stream->file = unnamed_file_open(stream->link->folder, 0);
    if (stream->file < 0) {
        spooled_fail(stream, -stream->file);
        return false;
    }
    stream->call = call;
    stream->call.done = on_stream_done;
    stream->call.context = stream;
    stream->is_open = true;
    return link_begin(stream->link, &stream->call) &&
           link_send(stream->link, &stream->call, request);
}

static void on_watch_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct spooled *watch = call->context;
    uint8_t prefix[REPLY_HEAD_BYTES];

    grpc_prefix_write(prefix, (uint32_t)size);
    if (spooled_write(watch, watch->written, prefix, sizeof(prefix)) &&
        spooled_write(watch, watch->written + sizeof(prefix), message, size))
        watch->written += sizeof(prefix) + size;
    watch->has_news = true;
}

static void link_watch_open(void *context, struct kv_bytes request, const char *token)
{
    (void)spooled_open(&((struct etcd_link *)context)->watch,
                       (struct grpc_client_call){.path = "/etcdserverpb.Watch/Watch",
                                                 .token = token,
                                                 .requires_leader = true,
                                                 .message = on_watch_message},
                       request);
}

static bool link_take_message(struct etcd_link *link)
{
    struct spooled *watch = &link->watch;
    uint8_t prefix[REPLY_HEAD_BYTES], *dest;

    byte_buffer_reset(&link->message, (size_t)4 << 20);
    if (spooled_read(watch, watch->taken, prefix, sizeof(prefix)) != 0)
        return false;
    dest = byte_buffer_reserve(&link->message, grpc_prefix_length(prefix));
    if (dest == NULL ||
        spooled_read(watch, watch->taken + sizeof(prefix), dest, grpc_prefix_length(prefix)) != 0)
        return false;
    byte_buffer_grew(&link->message, grpc_prefix_length(prefix));
    watch->taken += sizeof(prefix) + link->message.size;
    if (watch->taken < watch->written)
        return true;
    if (watch->written > ROOM_CHECK_BYTES && ftruncate(watch->file, 0) != 0)
        return false;
    watch->taken = watch->written = 0;
    return true;
}

static enum link_news link_watch_next(void *context, uint64_t wait_ms, struct kv_bytes *ret_message,
                                      char *reason)
{
    struct etcd_link *link = context;
    struct spooled *watch = &link->watch;

    watch->has_news = false;
    if (watch->taken == watch->written && watch->is_open && wait_ms > 0)
        link_wait(link, &watch->has_news, wait_ms);
    if (watch->taken == watch->written) {
        memcpy(reason, watch->reason, LINK_TEXT_BYTES);
        return watch->is_open && !atomic_load(&link->is_stopped) ? LINK_SILENCE : LINK_END;
    }
    if (!link_take_message(link)) {
        (void)snprintf(reason, LINK_TEXT_BYTES, "cannot read its file");
        return LINK_END;
    }
    *ret_message = (struct kv_bytes){link->message.data, link->message.size};
    return LINK_MESSAGE;
}

static void link_watch_close(void *context)
{
    struct etcd_link *link = context;

    spooled_close(&link->watch);
    byte_buffer_release(&link->message);
}

static void on_snapshot_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct spooled *snapshot = call->context;
    struct wire_item item;
    struct reader reader;
    uint64_t left = 0;

    reader_init(&reader, message, size);
    while (wire_next(&reader, &item)) {
        if (item.field == 2 && !item.is_bytes)
            left = item.number;
        if (item.field != 3 || !item.is_bytes)
            continue;
        if (!spooled_write(snapshot, snapshot->written, item.bytes.data, item.bytes.size))
            return;
        snapshot->written += item.bytes.size;
    }
    snapshot->total = snapshot->written + left;
}

static bool link_snapshot(void *context, const char *token, link_progress *progress, void *argument,
                          struct bolt_file *ret_file, char *reason)
{
    struct etcd_link *link = context;
    struct spooled *snapshot = &link->snapshot;
    uint64_t moved_ms = link_now_ms(link), seen = 0;

    if (spooled_open(snapshot,
                     (struct grpc_client_call){.path = "/etcdserverpb.Maintenance/Snapshot",
                                               .token = token,
                                               .message = on_snapshot_message},
                     (struct kv_bytes){0}))
        grpc_client_half_close(link->connection, &snapshot->call);
    while (snapshot->is_open) {
        link_wait(link, &snapshot->has_news, PROGRESS_MS);
        if (snapshot->is_open && !progress(argument, snapshot->written, snapshot->total))
            return false;
        moved_ms = seen != snapshot->written ? link_now_ms(link) : moved_ms;
        seen = snapshot->written;
        if (snapshot->is_open && link_now_ms(link) - moved_ms > SNAPSHOT_SILENCE_MS)
            grpc_client_cancel(link->connection, &snapshot->call, GRPC_DEADLINE_EXCEEDED,
                               "no answer in time");
    }
    memcpy(reason, snapshot->reason, LINK_TEXT_BYTES);
    *ret_file = (struct bolt_file){snapshot, snapshot->written - snapshot->written % SECTOR_BYTES,
                                   spooled_read};
    return snapshot->reason[0] == '\0';
}

static void link_snapshot_close(void *context)
{
    spooled_close(&((struct etcd_link *)context)->snapshot);
}

/* ---- metrics ---- */

struct fetching {
    struct byte_buffer *page;
    char *reason;
    bool is_over, has_page;
};

static void on_page(void *context, const struct http1_outcome *outcome)
{
    struct fetching *fetching = context;

    fetching->is_over = true;
    fetching->has_page = outcome->status == 200;
    if (fetching->has_page)
        byte_buffer_append(fetching->page, outcome->body, outcome->size);
    else if (outcome->status == 0)
        (void)snprintf(fetching->reason, LINK_TEXT_BYTES, "%s", outcome->reason);
    else
        (void)snprintf(fetching->reason, LINK_TEXT_BYTES, "the status is %u", outcome->status);
}

static bool link_metrics(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, struct byte_buffer *page, char *reason)
{
    struct etcd_link *link = context;
    struct fetching fetching = {.page = page, .reason = reason};
    const struct http1_call_options options = {.path = "/metrics",
                                               .timeout_ms = timeout_ms,
                                               .answer_bytes_max = METRICS_BYTES_MAX,
                                               .done = on_page,
                                               .context = &fetching};
    struct http1_call *call;
    struct endpoint endpoint;

    if (!link_find_endpoint(link, source, url, &endpoint, reason))
        return false;
    uv_update_time(&link->loop);
    call = http1_call_begin(&link->loop, &endpoint, &options);
    if (call == NULL) {
        (void)snprintf(reason, LINK_TEXT_BYTES, "out of memory");
        return false;
    }
    while (!fetching.is_over) {
        if (atomic_load(&link->is_stopped))
            http1_call_give_up(call, "the member stops");
        uv_run(&link->loop, UV_RUN_ONCE);
    }
    return fetching.has_page && !page->failed;
}

/* ---- the link ---- */

static void link_close(void *context)
{
    link_disconnect(context, "decree has ended it");
}

struct link_port etcd_link_port(struct etcd_link *link)
{
    return (struct link_port){.context = link,
                              .now_ms = link_now_ms,
                              .rest = link_rest,
                              .connect = link_connect,
                              .exchange = link_exchange,
                              .calls_max = link_calls_max,
                              .watch_open = link_watch_open,
                              .watch_next = link_watch_next,
                              .watch_close = link_watch_close,
                              .snapshot = link_snapshot,
                              .snapshot_close = link_snapshot_close,
                              .metrics = link_metrics,
                              .disconnect = link_close};
}

struct etcd_link *etcd_link_new(const char *folder)
{
    struct etcd_link *link = calloc(1, sizeof(*link));

    if (link == NULL || uv_loop_init(&link->loop) != 0) {
        free(link);
        return NULL;
    }
    link->folder = folder;
    link->watch = link->snapshot = (struct spooled){.link = link, .file = -1};
    uv_timer_init(&link->loop, &link->timer);
    uv_timer_init(&link->loop, &link->ping);
    link->timer.data = link->ping.data = link;
    uv_timer_start(&link->ping, on_ping_due, PING_MS, PING_MS);
    /* This cannot fail, because libuv has already created the descriptor for wakeups when it
     * initialized the loop. */
    (void)uv_async_init(&link->loop, &link->wakeup, on_wakeup);
    return link;
}

void etcd_link_free(struct etcd_link *link)
{
    if (link == NULL)
        return;
    link_watch_close(link);
    link_snapshot_close(link);
    link_close(link);
    uv_close((uv_handle_t *)&link->timer, NULL);
    uv_close((uv_handle_t *)&link->ping, NULL);
    uv_close((uv_handle_t *)&link->wakeup, NULL);
    while (uv_run(&link->loop, UV_RUN_DEFAULT) != 0) {}
    (void)uv_loop_close(&link->loop);
    source_tls_release(&link->tls);
    free(link);
}
