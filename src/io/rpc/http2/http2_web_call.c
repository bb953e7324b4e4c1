/* SPDX-License-Identifier: MIT */
/* http2_web_call.c -- manages a plain HTTP call from its headers to its end, and enforces its time
 * limits. */
#include "http2_connection.h"

#include <stdio.h>

#include "arithmetic.h"

/* If a request is refused while the client is still sending it, the stream is reset only after
 * this time. Some clients drop an answer that comes together with a reset. */
#define LINGER_MS 1000u

static struct http2_web_call *web_call_new(struct http2_stream *stream)
{
    struct http2_server *server = stream->connection->server;
    struct http2_web_call *call = calloc(1, sizeof(*call));

    if (call == NULL)
        return NULL;
    call->client = http2_web_client_join(stream->connection);
    if (call->client == NULL) {
        free(call);
        return NULL;
    }
    call->shared = (struct http_call){
        .carrier = &http2_carrier, .site = http1_site(server->http1), .peer = &call->client->peer};
    call->stream = stream;
    budget_claim_init(&call->head_claim, &stream->connection->account);
    call->since_ms = stream->began_ms;
    list_init(&call->queue_link);
    list_init(&call->link);
    list_append(&server->web.calls, &call->link);
    return call;
}

/* Charges the call's headers to the memory budget, because a few compressed bytes can expand into
 * large headers. Returns false if they have no room. */
static bool web_call_count_head(struct http2_web_call *call)
{
    struct http2_connection *connection = call->stream->connection;

    if (!call->head.failed && budget_claim_take_head(&call->head_claim, call->head.capacity))
        return true;
    http2_log_refused(connection->server, &connection->peer,
                      "the headers of open requests take too much memory");
    http2_web_head_forget(call);
    return false;
}

static void web_call_judge(struct http2_web_call *call)
{
    char text[HTTP_REFUSAL_BYTES];
    unsigned status = http_call_judge(&call->shared, call->body_size, text);

    call->stream->body_bytes_max = call->shared.site->body_bytes_max;
    if (status == 0 && call->body_size != HTTP_SIZE_UNKNOWN)
        call->stream->expected_bytes = (size_t)call->body_size;
    if (status != 0 && text[0] != '\0')
        http_call_fail(&call->shared, status, text);
    else if (status != 0)
        http_call_answer(&call->shared, status, HTTP_TEXT_TYPE, NULL, 0);
    else if (http_call_header(&call->shared, "expect") != NULL)
        http2_web_continue(call);
}

static void web_on_head(struct http2_stream *stream)
{
    struct http2_web_call *call = web_call_new(stream);
    const char *fault;

    stream->web_call = call;
    if (call == NULL) {
        stream->answered = true;
        http2_stream_reset(stream, NGHTTP2_REFUSED_STREAM);
        return;
    }
    fault = http2_web_head_finish(&stream->connection->web_head, call);
    if (!web_call_count_head(call))
        http_call_fail(&call->shared, 503, "this server is receiving too much data; try again");
    else if (fault != NULL)
        http_call_fail(&call->shared, 400, fault);
    else
        web_call_judge(call);
}

static void web_on_body(struct http2_stream *stream)
{
    struct http_call *call = &stream->web_call->shared;
    char text[HTTP_REFUSAL_BYTES];

    if (stream->in.size > stream->web_call->body_size) {
        http_call_fail(call, 400, "the size of the body differs from content-length");
        return;
    }
    if (stream->in.size <= call->site->body_bytes_max)
        return;
    (void)snprintf(text, sizeof(text), "the body has more than %u bytes",
                   call->site->body_bytes_max);
    http_call_fail(call, 413, text);
}

/* Moves a complete request from the connection's ready list to a separate queue for plain HTTP,
 * so that it holds up no gRPC request. */
static void web_on_whole(struct http2_stream *stream)
{
    struct http2_web_call *call = stream->web_call;

    list_remove(&stream->ready_link);
    if (call->body_size != HTTP_SIZE_UNKNOWN && call->body_size != stream->in.size) {
        http_call_fail(&call->shared, 400, "the size of the body differs from content-length");
        return;
    }
    call->since_ms = uv_now(stream->connection->server->loop);
    list_append(&call->client->queue, &call->queue_link);
    http2_web_client_wake(call->client);
}

static void web_on_late(struct http2_stream *stream, uint32_t limit_ms)
{
    char text[HTTP_REFUSAL_BYTES];

    (void)snprintf(text, sizeof(text), "the request was not complete within %u ms", limit_ms);
    http_call_fail(&stream->web_call->shared, 408, text);
}

static int web_on_room(struct http2_stream *stream)
{
    if (!stream->web_call->is_reset)
        http_call_report_writable(&stream->web_call->shared);
    return 0;
}

static void web_on_closed(struct http2_stream *stream)
{
    struct http2_web_call *call = stream->web_call;
    struct http2_connection *connection;

    if (call == NULL)
        return;
    connection = call->client->connection;
    if (call->is_working)
        call->client->moved_ms = uv_now(connection->server->loop);
    budget_claim_release(&call->head_claim);
    connection->server->web.open_count -= call->is_working || call->is_lasting;
    list_remove(&call->link);
    list_remove(&call->queue_link);
    stream->web_call = NULL;
    call->stream = NULL;
    call->shared.request.body = NULL;
    call->shared.request.body_size = 0;
    http_call_report_gone(&call->shared);
    http2_web_call_free_if_unused(call);
}

const struct http2_handler http2_web_handler = {
    .head = web_on_head,
    .body = web_on_body,
    .whole = web_on_whole,
    .late = web_on_late,
    .request = web_on_room,
    .closed = web_on_closed,
};

/* ---- time limits ---- */

/* Ends a call whose client does not read the answer. The stream is reset first. If the client does
 * not read the reset either, its connection is closed. */
static void web_call_drop_unread(struct http2_web_call *call)
{
    struct http2_connection *connection = call->stream->connection;

    http_port_log_dropped(&connection->server->port, &connection->peer,
                          "the client does not read its answer");
    if (call->is_reset)
        http2_server_note_gone(connection->server, connection);
    else
        http2_web_reset(call, NGHTTP2_CANCEL);
}

static void web_call_check_answer(struct http2_web_call *call, uint64_t now_ms)
{
    const struct http2_stream *stream = call->stream;
    size_t unsent = stream->out.size - stream->out_sent;
    uint64_t sent = call->written_bytes - unsent;
    bool is_drained = unsent == 0 && !call->is_reset;

    if (sent != call->sent_bytes && call->is_working)
        call->client->moved_ms = now_ms;
    if (sent != call->sent_bytes || (is_drained && !stream->answered)) {
        call->sent_bytes = sent;
        call->since_ms = now_ms;
    } else if (is_drained && !stream->complete && now_ms - call->since_ms >= LINGER_MS) {
        http2_web_reset(call, NGHTTP2_NO_ERROR);
    } else if (now_ms - call->since_ms >= call->shared.site->unread_ms) {
        web_call_drop_unread(call);
    }
}

void http2_web_limit_time(struct http2_server *server, uint64_t now_ms)
{
    for (struct list_link *link = server->web.calls.next; link != &server->web.calls;
         link = link->next) {
        struct http2_web_call *call = list_owner(link, struct http2_web_call, link);

        if (list_alone(&call->queue_link)) {
            web_call_check_answer(call, now_ms);
        } else if (now_ms - max_u64(call->since_ms, call->client->moved_ms) >=
                   server->limits.request_ms) {
            list_remove(&call->queue_link);
            http2_log_refused(server, &call->client->peer,
                              "earlier requests of this connection took too long");
            http_call_fail(&call->shared, 503,
                           "earlier requests of this connection took too long; try again");
        }
    }
}
