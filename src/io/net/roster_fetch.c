/* SPDX-License-Identifier: MIT */
/* roster_fetch.c -- see roster_fetch.h. */
#include "roster_fetch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "http1_call.h"
#include "peer_links_parts.h"

#define FETCH_CALLS_MAX (PEER_LISTENERS_MAX * DECREE_MEMBERS_MAX)

struct fetch_call {
    struct fetch *fetch;
    struct peer_address peer; /* one of the peer's addresses */
    char host[ENDPOINT_HOST_BYTES];
    /* The reason of the first TLS failure, or empty. */
    char tls_reason[PEER_LINKS_ERROR_BYTES];
};

struct fetch {
    uv_loop_t loop;
    struct roster_fetch_options options;
    uint64_t until_ms; /* the deadline, by the loop's clock */
    uint32_t call_count;
    struct fetch_call calls[FETCH_CALLS_MAX];
};

static void fetch_begin_call(struct fetch_call *call, struct tls_context *tls);

static void fetch_on_tls_failure(struct fetch_call *call, const char *reason)
{
    const struct roster_fetch_options *options = &call->fetch->options;
    bool is_first = call->tls_reason[0] == '\0';

    if (is_first)
        (void)snprintf(call->tls_reason, sizeof(call->tls_reason), "%s", reason);
    if (is_first && options->tls.allows_plain && !call->peer.is_https &&
        uv_now(&call->fetch->loop) < call->fetch->until_ms)
        fetch_begin_call(call, NULL);
    else
        options->tls_failed(options->context, call->peer.peer, call->tls_reason);
}

static void fetch_on_done(void *context, const struct http1_outcome *outcome)
{
    struct fetch_call *call = context;
    const struct roster_fetch_options *options = &call->fetch->options;

    if (outcome->status == 200)
        options->fetched(options->context, outcome->body, outcome->size);
    else if (outcome->status != 0 && options->refused != NULL)
        options->refused(options->context, call->peer.peer, outcome->body, outcome->size);
    else if (outcome->handshake_failed)
        fetch_on_tls_failure(call, outcome->reason);
}

/* Sends the request to one address. If memory runs out, the peer counts as one that does not
 * answer. */
static void fetch_begin_call(struct fetch_call *call, struct tls_context *tls)
{
    struct fetch *fetch = call->fetch;
    const struct http1_call_options options = {
        .path = fetch->options.path != NULL ? fetch->options.path : "/roster",
        .timeout_ms = fetch->until_ms - uv_now(&fetch->loop),
        .answer_bytes_max = DECREE_NOTES_MAX,
        .done = fetch_on_done,
        .context = call};
    struct endpoint endpoint;

    assert(tls != NULL || !call->peer.is_https);
    peer_link_fill_endpoint(&endpoint, call->peer.host, call->peer.port);
    endpoint.tls = tls;
    (void)http1_call_begin(&fetch->loop, &endpoint, &options);
}

/* Asks the peer at all of its addresses at once. */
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
    fetch->until_ms = uv_now(&fetch->loop) + options->timeout_ms;
    for (uint32_t i = 0; i < count; i++)
        fetch_ask_peer(fetch, &peers[i]);
    (void)uv_run(&fetch->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&fetch->loop);
    free(fetch);
    return 0;
}
