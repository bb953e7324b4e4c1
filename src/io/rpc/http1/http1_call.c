/* SPDX-License-Identifier: MIT */
/* http1_call.c -- see http1_call.h. */
#include "http1_call.h"

#include <stdlib.h>

#include "byte_buffer.h"

struct http1_call {
    struct http1_client *client;
    uv_timer_t timer;
    /* The caller's callback. It is NULL after http1_call_cancel(). */
    void (*done)(void *context, const struct http1_outcome *outcome);
    void *context;
    unsigned status;
    struct byte_buffer body;
    bool is_connected, has_given_up;
};

void http1_call_give_up(struct http1_call *call, const char *reason)
{
    call->has_given_up = true;
    http1_client_close(call->client, reason);
}

static void call_on_connected(void *context)
{
    ((struct http1_call *)context)->is_connected = true;
}

static void call_on_answer(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct http1_call *call = context;

    /* Without an answer there is nothing to do here. call_on_closed() follows, and gets the
     * reason. */
    if (status == 0)
        return;
    byte_buffer_append(&call->body, body, size);
    call->status = call->body.failed ? 0 : status;
    http1_call_give_up(call, call->body.failed ? "out of memory" : "");
}

static void call_on_timeout(uv_timer_t *timer)
{
    http1_call_give_up(timer->data, "no answer in time");
}

static void call_free(uv_handle_t *timer)
{
    free(timer->data);
}

static void call_on_closed(void *context, const char *reason)
{
    struct http1_call *call = context;

    if (call->done != NULL)
        call->done(call->context,
                   &(struct http1_outcome){call->status, call->body.data, call->body.size, reason,
                                           http1_client_handshake_failed(call->client),
                                           call->is_connected && !call->has_given_up});
    byte_buffer_release(&call->body);
    uv_close((uv_handle_t *)&call->timer, call_free);
}

struct http1_call *http1_call_begin(uv_loop_t *loop, const struct endpoint *endpoint,
                                    const struct http1_call_options *options)
{
    struct http1_call *call = calloc(1, sizeof(*call));
    const struct http1_client_options limits = {.answer_bytes_max = options->answer_bytes_max};
    const struct http1_client_sink sink = {call, call_on_connected, call_on_closed};
    const struct http1_client_request request = {.method = options->body_size > 0 ? "POST" : "GET",
                                                 .path = options->path,
                                                 .body = options->body,
                                                 .body_size = options->body_size,
                                                 .done = call_on_answer,
                                                 .context = call};

    if (call == NULL ||
        (call->client = http1_client_open(loop, endpoint, &limits, &sink)) == NULL) {
        free(call);
        return NULL;
    }
    call->done = options->done;
    call->context = options->context;
    (void)uv_timer_init(loop, &call->timer);
    call->timer.data = call;
    (void)uv_timer_start(&call->timer, call_on_timeout, options->timeout_ms, 0);
    if (http1_client_send(call->client, &request) != 0)
        http1_call_give_up(call, "the request is too large, or memory is short");
    return call;
}

void http1_call_cancel(struct http1_call *call)
{
    if (call == NULL)
        return;
    call->done = NULL;
    http1_client_close(call->client, "cancelled");
}
