/* SPDX-License-Identifier: MIT */
/* roster_fetch.c -- see roster_fetch.h. */
#include "roster_fetch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "http1_client.h"
#include "peer_links_parts.h"

#define FETCH_CALLS_MAX (PEER_LISTENERS_MAX * DECREE_MEMBERS_MAX)

struct fetch_call {
    struct fetch *fetch;
    struct peer_address peer; /* one of its addresses */
    char host[ENDPOINT_HOST_BYTES];
    struct http1_client *client;             /* NULL: closed */
    char tls_reason[PEER_LINKS_ERROR_BYTES]; /* of the first failure; empty: none */
};

struct fetch {
    uv_loop_t loop;
    uv_timer_t timer;
    struct roster_fetch_options options;
    bool is_late;
    uint32_t open; /* clients */
    uint32_t call_count;
    struct fetch_call calls[FETCH_CALLS_MAX];
};

static void fetch_begin_call(struct fetch_call *call, struct tls_context *tls);

static void fetch_on_answer(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct fetch_call *call = context;

    if (status == 200)
        call->fetch->options.fetched(call->fetch->options.context, body, size);
    else if (status != 0 && call->fetch->options.refused != NULL)
        call->fetch->options.refused(call->fetch->options.context, call->peer.peer, body, size);
    if (status != 0)
        http1_client_close(call->client, "answered");
}

static void fetch_on_tls_failure(struct fetch_call *call, const char *reason)
{
    const struct roster_fetch_options *options = &call->fetch->options;
    bool is_first = call->tls_reason[0] == '\0';

    if (is_first)
        (void)snprintf(call->tls_reason, sizeof(call->tls_reason), "%s", reason);
    if (is_first && options->tls.allows_plain && !call->peer.is_https && !call->fetch->is_late)
        fetch_begin_call(call, NULL);
    else
        options->tls_failed(options->context, call->peer.peer, call->tls_reason);
}

static void fetch_on_closed(void *context, const char *reason)
{
    struct fetch_call *call = context;
    bool tls_failed = http1_client_handshake_failed(call->client);

    assert(call->fetch->open > 0);
    call->client = NULL;
    if (tls_failed)
        fetch_on_tls_failure(call, reason);
    if (--call->fetch->open == 0)
        uv_stop(&call->fetch->loop);
}

static void fetch_on_timeout(uv_timer_t *timer)
{
    struct fetch *fetch = timer->data;

    fetch->is_late = true;
    for (uint32_t i = 0; i < fetch->call_count; i++)
        if (fetch->calls[i].client != NULL)
            http1_client_close(fetch->calls[i].client, "no answer in time");
}

/* Without memory, the peer counts as one that does not answer. */
static void fetch_begin_call(struct fetch_call *call, struct tls_context *tls)
{
    struct fetch *fetch = call->fetch;
    struct http1_client_options options = {.answer_bytes_max = DECREE_NOTES_MAX};
    struct http1_client_sink sink = {.context = call, .closed = fetch_on_closed};
    struct http1_client_request request = {
        .method = "GET", .path = "/roster", .done = fetch_on_answer, .context = call};
    struct endpoint endpoint;

    assert(tls != NULL || !call->peer.is_https);
    peer_link_fill_endpoint(&endpoint, call->peer.host, call->peer.port);
    endpoint.tls = tls;
    call->client = http1_client_open(&fetch->loop, &endpoint, &options, &sink);
    if (call->client == NULL)
        return;
    fetch->open++;
    if (http1_client_send(call->client, &request) != 0)
        http1_client_close(call->client, "not sent");
}

/* Asks at all of its addresses at once. */
static void fetch_ask_peer(struct fetch *fetch, const struct peer_address *peer)
{
    struct tls_context *tls = fetch->options.tls.context;

    for (uint32_t i = 0; i < PEER_LISTENERS_MAX; i++) {
        struct fetch_call *call = &fetch->calls[fetch->call_count];

        if (!peer_address_at(peer, i, call->host, &call->peer))
            return;
        if (i > 0 && call->peer.is_https && tls == NULL)
            continue;
        call->fetch = fetch;
        fetch->call_count++;
        fetch_begin_call(call, tls);
    }
}

static void fetch_close(struct fetch *fetch)
{
    uv_close((uv_handle_t *)&fetch->timer, NULL);
    (void)uv_run(&fetch->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&fetch->loop);
    free(fetch);
}

int roster_fetch(const struct peer_address *peers, uint32_t count,
                 const struct roster_fetch_options *options)
{
    struct fetch *fetch = calloc(1, sizeof(*fetch));

    assert(count <= DECREE_MEMBERS_MAX);
    if (fetch == NULL)
        return DECREE_NOMEM;
    if (uv_loop_init(&fetch->loop) != 0) {
        free(fetch);
        return DECREE_IO;
    }
    fetch->options = *options;
    (void)uv_timer_init(&fetch->loop, &fetch->timer);
    fetch->timer.data = fetch;
    (void)uv_timer_start(&fetch->timer, fetch_on_timeout, options->timeout_ms, 0);
    for (uint32_t i = 0; i < count; i++)
        fetch_ask_peer(fetch, &peers[i]);
    if (fetch->open > 0)
        (void)uv_run(&fetch->loop, UV_RUN_DEFAULT);
    assert(fetch->open == 0);
    fetch_close(fetch);
    return 0;
}
