/* SPDX-License-Identifier: MIT */
/* http2_server.c -- the part of the server that all connections share: the port, the limits and the
 * flush.
 *
 * A turn of the loop, and the place of the flush in it:
 *
 *     timers -> prepare: http2_flush() -> wait for events, read -> closing -> timers ...
 *
 * If a connection gets new output or requests after the flush, it keeps the loop awake, so that the next
 * flush comes at once.
 *
 * A request for which the handler had no room is stalled. It is offered again at the first flush after an
 * answer was given or a stream was freed, or else some milliseconds later. Stalled requests do not keep
 * the loop awake, because room appears only when another request completes, and that wakes the loop.
 */
#include "http2_connection.h"

#include <assert.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "prng.h"
#include "socket_progress.h"

#define CLOSING_TIMER_MS 50u

static const struct http2_limits DEFAULTS = {
    .connections_max = 20000,
    .streams_max = 262144,
    .connection_streams_max = 8192,
    .header_bytes_max = 64 * 1024,
    .header_count_max = 256,
    .request_bytes_max = (size_t)512 * 1024 * 1024,
    .answer_bytes_max = (size_t)1024 * 1024 * 1024,
    .connection_answer_bytes_max = (size_t)16 * 1024 * 1024,
    .watch_bytes_max = (size_t)1024 * 1024 * 1024,
    .control_frames_max = 10000,
    .greeting_ms = 10000,
    .request_ms = 30000,
};

#define OR_DEFAULT(limits, name) \
    (limits)->name = (limits)->name != 0 ? (limits)->name : DEFAULTS.name

static void http2_fill_limits(struct http2_limits *limits)
{
    OR_DEFAULT(limits, connections_max);
    OR_DEFAULT(limits, streams_max);
    OR_DEFAULT(limits, connection_streams_max);
    OR_DEFAULT(limits, header_bytes_max);
    OR_DEFAULT(limits, header_count_max);
    OR_DEFAULT(limits, request_bytes_max);
    OR_DEFAULT(limits, answer_bytes_max);
    OR_DEFAULT(limits, connection_answer_bytes_max);
    OR_DEFAULT(limits, watch_bytes_max);
    OR_DEFAULT(limits, control_frames_max);
    OR_DEFAULT(limits, greeting_ms);
    OR_DEFAULT(limits, request_ms);
}

/* ---- the flush ---- */

static void close_gone(struct http2_server *server)
{
    for (unsigned i = 0; i < HTTP2_CLOSES_PER_TURN && !list_alone(&server->gone); i++)
        http2_connection_close(list_owner(server->gone.next, struct http2_connection, turn_link));
    if (!list_alone(&server->gone))
        loop_part_stay_awake(&server->part, true);
}

/* Returns true if the stalled requests should be offered to the handler again. That is the case
 * if an answer was given or a stream freed since the last offer, or if HTTP2_STALLED_MS have
 * passed. They are not offered in every turn, because an offer may itself wake the loop, which
 * would then spin. */
static bool may_find_room(struct http2_server *server)
{
    uint64_t now_ms = uv_now(server->loop);

    if (server->releases == server->releases_then && now_ms - server->asked_ms < HTTP2_STALLED_MS)
        return false;
    server->releases_then = server->releases;
    server->asked_ms = now_ms;
    return true;
}

void http2_flush(struct http2_server *server)
{
    struct list_link turn;

    list_init(&turn);
    /* Offer the stalled requests first. Otherwise newer requests would take all the room that
     * the handler has. */
    if (may_find_room(server))
        list_move_all(&turn, &server->stalled);
    list_move_all(&turn, &server->dirty);
    loop_part_stay_awake(&server->part, !list_alone(&server->web.ready));
    while (!list_alone(&turn))
        http2_connection_flush(list_owner(turn.next, struct http2_connection, turn_link));
    close_gone(server);
    http2_stream_free_spent(server);
    client_budget_turn(&server->budget);
}

/* Starts the plain HTTP requests that are ready, and then flushes. If a handler has run, the
 * next turn follows at once. The handler may have left work for a part of the loop that has
 * already run in this turn. */
static void http2_server_on_turn(void *context)
{
    struct http2_server *server = context;
    bool has_started = http2_web_turn(server);

    http2_flush(server);
    if (has_started)
        loop_part_stay_awake(&server->part, true);
}

/* ---- the port ---- */

static const char NO_HTTP1[] = "HTTP/1.1 505 HTTP Version Not Supported\r\nConnection: close\r\n"
                               "Content-Type: text/plain\r\nContent-Length: 28\r\n\r\n"
                               "This port speaks HTTP/2 only";

static uint32_t http2_server_count_connections(void *context)
{
    struct http2_server *server = context;
    uint32_t others = server->http1 != NULL ? http1_connections(server->http1) : 0;

    return server->counters.connections + others;
}

/* Refuses a client that speaks HTTP/1, or no HTTP at all, on a port that takes only HTTP/2. */
static void refuse_http1(struct http2_server *server, struct channel *channel, uint8_t first_byte)
{
    uv_buf_t answer = uv_buf_init((char *)(uintptr_t)NO_HTTP1, sizeof(NO_HTTP1) - 1);

    server->counters.broken++;
    if (first_byte >= 'A' && first_byte <= 'Z')
        (void)channel_try_write(channel, &answer, 1);
    http2_server_drop(server, channel);
}

static void http2_server_take(void *context, struct channel *channel, bool is_http2,
                              const uint8_t *bytes, size_t size)
{
    struct http2_server *server = context;

    assert(!server->closing);
    /* The kernel would keep megabytes for each client that does not read, and they count for a
     * container's limit. */
    socket_limit_unsent(
        &channel->tcp, (int)max_u64(server->limits.answer_bytes_max / 64, HTTP2_PAYLOAD_BYTES_MAX));
    if (is_http2)
        http2_connection_adopt(server, channel, bytes, size);
    else if (server->http1 != NULL)
        http1_adopt(server->http1, channel, bytes, size);
    else
        refuse_http1(server, channel, bytes[0]);
}

int http2_listen(struct http2_server *server, const char *host, uint16_t port,
                 const struct tls_policy *tls, uint16_t *ret_port)
{
    return http_port_listen(&server->port, host, port, tls, ret_port);
}

/* ---- opening and closing ---- */

void http2_free(struct http2_server *server)
{
    assert(server->part.holds == 0);
    assert(server->counters.streams == 0);
    http2_stream_pool_release(server);
    free(server);
}

static void visit_all(struct list_link *connections,
                      void (*visit)(struct http2_connection *connection))
{
    for (struct list_link *link = connections->next; link != connections; link = link->next)
        visit(list_owner(link, struct http2_connection, link));
}

static void close_after_grace(struct http2_connection *connection)
{
    const struct http_grace *grace = &connection->server->grace;

    /* An idle client may not read its socket, and then it answers no ping. */
    if (uv_now(connection->server->loop) - grace->began_ms >= grace->ms / 4)
        http2_pings_dismiss(connection);
    if (!connection->closing &&
        http_grace_is_over(grace, &connection->delivery, connection->channel,
                           connection->answer_bytes > 0 || connection->writing != NULL))
        http2_connection_close(connection);
}

static void http2_server_on_timer(void *context)
{
    struct http2_server *server = context;
    uint64_t now_ms = uv_now(server->loop);

    if (server->closing) {
        visit_all(&server->newcomers, close_after_grace);
        visit_all(&server->connections, close_after_grace);
        return;
    }
    visit_all(&server->connections, http2_flow_check);
    visit_all(&server->connections, http2_pings_tick);
    http2_limit_time(server, now_ms);
    http2_web_limit_time(server, now_ms);
    for (struct list_link *link = server->newcomers.next; link != &server->newcomers;
         link = link->next) {
        struct http2_connection *connection = list_owner(link, struct http2_connection, link);

        if (now_ms - connection->accepted_ms < server->limits.greeting_ms)
            break;
        http2_connection_close(connection);
    }
}

int http2_open(struct http2_server **ret_server, uv_loop_t *loop,
               const struct http2_handler *handler, struct http1_server *http1,
               const struct http2_limits *limits, const struct logger *logger)
{
    static const struct loop_part_calls calls = {http2_server_on_turn, http2_server_on_timer};
    struct http2_server *server = calloc(1, sizeof(*server));
    struct http_port_sink sink = {server, http2_server_count_connections, http2_server_take, true};
    struct prng prng;

    if (server == NULL)
        return DECREE_NOMEM;
    assert(handler->stream_bytes >= sizeof(struct http2_stream));
    server->loop = loop;
    server->handler = handler;
    server->http1 = http1;
    server->logger = logger;
    if (limits != NULL)
        server->limits = *limits;
    http2_fill_limits(&server->limits);
    list_init(&server->newcomers);
    list_init(&server->connections);
    list_init(&server->dirty);
    list_init(&server->stalled);
    list_init(&server->gone);
    list_init(&server->arriving);
    list_init(&server->spent);
    client_budget_init(&server->budget,
                       (struct budget_limits){server->limits.request_bytes_max,
                                              server->limits.answer_bytes_max,
                                              server->limits.connection_answer_bytes_max,
                                              server->limits.watch_bytes_max});
    list_init(&server->web.calls);
    list_init(&server->web.ready);
    list_init(&server->free_streams);
    prng_init(&prng, uv_hrtime() ^ (uintptr_t)server);
    server->hash_factor = prng_next(&prng) | 1;
    if (http1 != NULL)
        http1_share_budget(http1, &server->budget);
    http_port_init(&server->port, loop, &sink, logger, server->limits.connections_max,
                   server->limits.greeting_ms);
    loop_part_start(&server->part, loop, &calls, server);
    loop_part_set_timer(&server->part, HTTP2_TICK_MS, HTTP2_TICK_MS);
    *ret_server = server;
    return 0;
}

void http2_close(struct http2_server *server, uint32_t grace_ms, void (*closed)(void *context),
                 void *context)
{
    assert(!server->closing);
    server->closing = true;
    server->closed = closed;
    server->closed_context = context;
    server->grace = (struct http_grace){.began_ms = uv_now(server->loop), .ms = grace_ms};
    loop_part_hold(&server->part);
    http_port_close(&server->port, loop_part_inner_closed, &server->part);
    if (server->http1 != NULL) {
        loop_part_hold(&server->part);
        http1_close(server->http1, grace_ms, loop_part_inner_closed, &server->part);
    }
    loop_part_set_timer(&server->part, grace_ms > 0 ? CLOSING_TIMER_MS : 0, CLOSING_TIMER_MS);
    visit_all(&server->newcomers, grace_ms > 0 ? http2_pings_announce_stop : http2_pings_dismiss);
    visit_all(&server->connections, grace_ms > 0 ? http2_pings_announce_stop : http2_pings_dismiss);
    http2_server_close_without_connections(server);
}

struct client_budget *http2_budget(struct http2_server *server)
{
    return &server->budget;
}

uint32_t http2_reached_limit(const struct http2_server *server)
{
    uint32_t limit = server->limits.connections_max;

    return http_port_connections(&server->port) >= limit ? limit : 0;
}

void http2_counters(const struct http2_server *server, struct http2_counters *ret_counters)
{
    *ret_counters = server->counters;
    ret_counters->request_bytes = client_budget_used(&server->budget);
    ret_counters->accepted = server->port.accepted;
    ret_counters->refused = server->port.refused;
    ret_counters->broken += server->port.broken;
    ret_counters->connections += http_port_newcomers(&server->port);
}
