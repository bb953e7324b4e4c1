/* SPDX-License-Identifier: MIT */
/* roster_fetch.c -- see roster_fetch.h.
 *
 * The smallest library has no parser of HTTP, and needs none here: a member's answer is a head with Content-Length,
 * and that many bytes. Anything else counts as no answer. */
#include "roster_fetch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_socket.h"
#include "number.h"
#include "peer_links_parts.h"

#define FETCH_CALLS_MAX (PEER_LISTENERS_MAX * DECREE_MEMBERS_MAX)
#define FETCH_HEAD_BYTES 4096u

struct fetch_call {
    struct fetch *fetch;
    struct client_socket *socket;
    struct byte_buffer answer;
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

static void fetch_on_connected(void *context)
{
    struct fetch_call *call = context;
    const char *path = call->fetch->options.path;
    const char *const parts[] = {"GET ", path != NULL ? path : "/roster",
                                 " HTTP/1.1\r\nHost: ", call->socket->endpoint.name, "\r\n\r\n"};

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        byte_buffer_append(&call->socket->out, parts[i], strlen(parts[i]));
    if (call->socket->out.failed)
        client_socket_end(call->socket, "out of memory");
    else
        client_socket_write(call->socket, 0);
}

/* Returns the status of the answer and the size of its head, or 0 unless the answer is complete. */
static uint64_t fetch_status(const struct byte_buffer *answer, size_t *ret_head_size)
{
    char head[FETCH_HEAD_BYTES] = "", length[64], *end;
    uint64_t status = 0;
    size_t size;

    memcpy(head, answer->data, answer->size < sizeof(head) ? answer->size : sizeof(head) - 1);
    end = strstr(head, "\r\n\r\n");
    if (end == NULL || strncmp(head, "HTTP/1.1 ", strlen("HTTP/1.1 ")) != 0)
        return 0;
    size = (size_t)(end - head) + strlen("\r\n\r\n");
    head[size] = '\0';
    (void)snprintf(length, sizeof(length), "\r\nContent-Length: %zu\r\n", answer->size - size);
    if (strcasestr(head, length) == NULL || answer->size - size > DECREE_NOTES_MAX)
        return 0;
    *ret_head_size = size;
    (void)number_take(head + strlen("HTTP/1.1 "), SIZE_MAX, 599, &status);
    return status;
}

static void fetch_on_received(void *context, const uint8_t *bytes, size_t size)
{
    struct fetch_call *call = context;
    const struct roster_fetch_options *options = &call->fetch->options;
    struct byte_buffer *answer = &call->answer;
    size_t head_size = 0;
    uint64_t status;

    byte_buffer_append(answer, bytes, size);
    if (answer->failed || answer->size > FETCH_HEAD_BYTES + DECREE_NOTES_MAX) {
        client_socket_end(call->socket, "the answer is too large");
        return;
    }
    status = fetch_status(answer, &head_size);
    if (status == 0)
        return;
    client_socket_end(call->socket, "it has answered");
    if (status == 200)
        options->fetched(options->context, answer->data + head_size, answer->size - head_size);
    else if (options->refused != NULL)
        options->refused(options->context, call->peer.peer, answer->data + head_size,
                         answer->size - head_size);
}

static void fetch_on_written(void *) {}

static void fetch_on_timeout(void *context)
{
    client_socket_end(((struct fetch_call *)context)->socket, "no answer in time");
}

static void fetch_on_closed(void *context)
{
    struct fetch_call *call = context;
    struct client_socket *socket = call->socket;

    byte_buffer_release(&call->answer);
    if (socket->handshake_failed)
        fetch_on_tls_failure(call, socket->reason);
    free(socket);
}

/* Sends the request to one address. If memory runs out, the peer counts as one that does not
 * answer. */
static void fetch_begin_call(struct fetch_call *call, struct tls_context *tls)
{
    static const struct client_socket_calls calls = {.part.timer = fetch_on_timeout,
                                                     .connected = fetch_on_connected,
                                                     .received = fetch_on_received,
                                                     .written = fetch_on_written,
                                                     .closed = fetch_on_closed};
    struct fetch *fetch = call->fetch;
    struct endpoint endpoint;

    assert(tls != NULL || !call->peer.is_https);
    peer_link_fill_endpoint(&endpoint, call->peer.host, call->peer.port);
    endpoint.tls = tls;
    call->socket = calloc(1, sizeof(*call->socket));
    if (call->socket != NULL &&
        client_socket_open(call->socket, &fetch->loop, &endpoint, &calls, call))
        loop_part_set_timer(&call->socket->part, fetch->until_ms - uv_now(&fetch->loop), 0);
    else
        free(call->socket);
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
