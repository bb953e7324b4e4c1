/* SPDX-License-Identifier: MIT */
/* replica_call.c -- see replica_call.h. */
#include "replica_call.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "http1_client.h"
#include "peer_links_parts.h"

#define CALL_TIMEOUT_MS 5000u /* with the lookup of the name, and the handshake */

struct replica_call {
    struct replica_caller *caller; /* NULL: the call is over */
    uint32_t number;
    struct http1_client *client;
    uv_timer_t timer;
};

static void call_end(struct replica_call *call)
{
    call->caller->calls[call->number] = NULL;
    call->caller = NULL;
}

static void call_finish(struct replica_call *call, const char *failure, const uint8_t *data,
                        size_t size)
{
    struct replica_caller *caller = call->caller;

    if (caller == NULL)
        return;
    call_end(call);
    caller->done(caller->context, call->number, failure, data, size);
}

static void call_on_answer(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct replica_call *call = context;

    if (status == 0)
        return;
    call_finish(call, status == 200 ? NULL : "the program at its address has no roster", body,
                size);
    http1_client_close(call->client, "answered");
}

static void call_free(uv_handle_t *timer)
{
    free(timer->data);
}

static void call_on_closed(void *context, const char *reason)
{
    struct replica_call *call = context;
    char failure[REPLICA_FAILURE_BYTES];

    (void)snprintf(failure, sizeof(failure), "%s%s",
                   http1_client_handshake_failed(call->client) ? "TLS fails: " : "", reason);
    call_finish(call, failure, NULL, 0);
    uv_close((uv_handle_t *)&call->timer, call_free);
}

static void call_on_timeout(uv_timer_t *timer)
{
    struct replica_call *call = timer->data;

    http1_client_close(call->client, "no answer in time");
}

bool replica_call_begin(struct replica_caller *caller, uint32_t number, const char *path)
{
    const struct cluster_member *entry = &caller->replicas->all.members[number];
    struct replica_call *call = calloc(1, sizeof(*call));
    struct http1_client_options options = {.answer_bytes_max = DECREE_NOTES_MAX};
    struct http1_client_sink sink = {.context = call, .closed = call_on_closed};
    struct http1_client_request request = {
        .method = "GET", .path = path, .done = call_on_answer, .context = call};
    struct endpoint endpoint;

    assert(caller->calls[number] == NULL);
    if (call == NULL)
        return false;
    peer_link_fill_endpoint(&endpoint, entry->host, entry->port);
    endpoint.tls = caller->tls;
    call->client = http1_client_open(caller->loop, &endpoint, &options, &sink);
    if (call->client == NULL) {
        free(call);
        return false;
    }
    call->caller = caller;
    call->number = number;
    caller->calls[number] = call;
    (void)uv_timer_init(caller->loop, &call->timer);
    call->timer.data = call;
    (void)uv_timer_start(&call->timer, call_on_timeout, CALL_TIMEOUT_MS, 0);
    if (http1_client_send(call->client, &request) == DECREE_NOMEM)
        http1_client_close(call->client, "out of memory");
    return true;
}

void replica_calls_cancel(struct replica_caller *caller)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        struct replica_call *call = caller->calls[i];

        if (call == NULL)
            continue;
        call_end(call);
        http1_client_close(call->client, "cancelled");
    }
}
