/* SPDX-License-Identifier: MIT */
/* http1_server.c -- opens and closes the server, and enforces its time limits once a second. */
#include "http1_connection.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "socket_progress.h"

#define CLOSING_TIMER_MS 50u /* replaces HTTP1_TIMER_MS while the server closes */
/* A new connection must send its first bytes within this time. */
#define GREETING_MS 10000u

static const struct http1_limits DEFAULTS = {
    .connections_max = 20000,
    .header_bytes_max = 32 * 1024,
    .header_count_max = 256,
    .body_bytes_max = 4 * 1024 * 1024,
    .request_bytes_max = (size_t)256 * 1024 * 1024,
    .unsent_bytes_max = 1024 * 1024,
    .request_ms = 30000,
    .unread_ms = 30000,
    .idle_ms = 120000,
};

#define OR_DEFAULT(limits, name) \
    (limits)->name = (limits)->name != 0 ? (limits)->name : DEFAULTS.name

static void http1_fill_limits(struct http1_limits *limits)
{
    OR_DEFAULT(limits, connections_max);
    OR_DEFAULT(limits, header_bytes_max);
    OR_DEFAULT(limits, header_count_max);
    OR_DEFAULT(limits, body_bytes_max);
    OR_DEFAULT(limits, request_bytes_max);
    OR_DEFAULT(limits, unsent_bytes_max);
    OR_DEFAULT(limits, request_ms);
    OR_DEFAULT(limits, unread_ms);
    OR_DEFAULT(limits, idle_ms);
}

/* ---- time limits ---- */

static void check_time_limits(struct http1_connection *connection, uint64_t now_ms)
{
    const struct http1_limits *limits = &connection->server->limits;
    uint64_t age_ms = now_ms - connection->since_ms;
    bool unread = http1_connection_unsent(connection) > 0;

    if (connection->closing)
        return;
    if (unread && socket_has_moved(&connection->channel->tcp, &connection->mark))
        connection->progress_ms = now_ms;
    if (unread && now_ms - connection->progress_ms >= limits->unread_ms) {
        http_port_log_dropped(&connection->server->port, &connection->peer,
                              "the client does not read its answer");
        http1_connection_close(connection);
    } else if (connection->phase == HTTP1_LEAVING) {
        if (!unread && age_ms >= HTTP1_LINGER_MS)
            http1_connection_close(connection);
    } else if (connection->phase == HTTP1_READING && connection->begun) {
        if (age_ms < limits->request_ms || budget_claim_waits(&connection->claim))
            return;
        connection->wrong_status = 408;
        snprintf(connection->wrong, sizeof(connection->wrong),
                 "the request was not complete within %u ms", limits->request_ms);
        http1_answer_wrong(connection);
    } else if (connection->phase == HTTP1_READING && !unread && age_ms >= limits->idle_ms) {
        http1_connection_close(connection);
    }
}

static void check_stall(struct http1_connection *connection)
{
    bool is_awaited = connection->phase == HTTP1_READING && connection->claim.bytes > 0 &&
                      !budget_claim_waits(&connection->claim) && !connection->closing;

    if (!budget_account_check_stall(&connection->account, is_awaited))
        return;
    connection->wrong_status = 408;
    (void)snprintf(connection->wrong, sizeof(connection->wrong), BUDGET_STALLED_TEXT);
    http1_answer_wrong(connection);
}

static bool is_after_grace(struct http1_connection *connection)
{
    return !connection->closing &&
           http_grace_is_over(&connection->server->grace, &connection->delivery,
                              connection->channel, http1_connection_unsent(connection) > 0);
}

static void http1_server_on_turn(void *context)
{
    struct http1_server *server = context;

    http1_turn(server);
    client_budget_turn(server->budget);
}

static void http1_server_on_timer(void *context)
{
    struct http1_server *server = context;
    uint64_t now_ms = uv_now(server->loop);
    struct list_link *next;

    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = next) {
        struct http1_connection *connection = list_owner(link, struct http1_connection, link);

        next = link->next;
        if (!server->closing)
            check_stall(connection);
        else if (is_after_grace(connection))
            http1_connection_close(connection);
        check_time_limits(connection, now_ms);
    }
}

/* ---- opening and closing ---- */

static uint32_t http1_server_count_connections(void *context)
{
    return ((const struct http1_server *)context)->connection_count;
}

static void http1_server_take(void *context, struct channel *channel, bool is_http2,
                              const uint8_t *bytes, size_t size)
{
    (void)is_http2; /* the HTTP/1.1 parser will refuse an HTTP/2 client */
    http1_adopt(context, channel, bytes, size);
}

int http1_open(struct http1_server **ret_server, uv_loop_t *loop,
               const struct http1_options *options)
{
    static const struct loop_part_calls calls = {http1_server_on_turn, http1_server_on_timer};
    struct http1_server *server = calloc(1, sizeof(*server));
    struct http_port_sink sink = {server, http1_server_count_connections, http1_server_take, false};

    if (server == NULL)
        return DECREE_NOMEM;
    assert(options->routes != NULL);
    server->loop = loop;
    if (options->limits != NULL)
        server->limits = *options->limits;
    http1_fill_limits(&server->limits);
    server->site = (struct http_site){.context = options->context,
                                      .routes = options->routes,
                                      .admit = options->admit,
                                      .calls_max = server->limits.connections_max,
                                      .body_bytes_max = server->limits.body_bytes_max,
                                      .unsent_bytes_max = server->limits.unsent_bytes_max,
                                      .unread_ms = server->limits.unread_ms};
    client_budget_init(&server->own_budget,
                       (struct budget_limits){.request_bytes = server->limits.request_bytes_max});
    server->budget = &server->own_budget;
    list_init(&server->connections);
    list_init(&server->waiting);
    http_port_init(&server->port, loop, &sink, options->logger, server->limits.connections_max,
                   GREETING_MS);
    loop_part_start(&server->part, loop, &calls, server);
    *ret_server = server;
    return 0;
}

int http1_listen(struct http1_server *server, const char *host, uint16_t port,
                 const struct tls_policy *tls, uint16_t *ret_port)
{
    return http_port_listen(&server->port, host, port, tls, ret_port);
}

void http1_share_budget(struct http1_server *server, struct client_budget *budget)
{
    assert(server->connection_count == 0);
    server->budget = budget;
}

const struct http_site *http1_site(const struct http1_server *server)
{
    return &server->site;
}

uint32_t http1_connections(const struct http1_server *server)
{
    return server->connection_count + http_port_newcomers(&server->port);
}

uint64_t http1_broken(const struct http1_server *server)
{
    return server->broken_count + server->port.broken;
}

void http1_close(struct http1_server *server, uint32_t grace_ms, void (*closed)(void *context),
                 void *context)
{
    struct list_link *next;

    assert(!server->closing);
    server->closing = true;
    server->closed = closed;
    server->closed_context = context;
    server->grace = (struct http_grace){.began_ms = uv_now(server->loop), .ms = grace_ms};
    loop_part_hold(&server->part);
    http_port_close(&server->port, loop_part_inner_closed, &server->part);
    loop_part_set_timer(&server->part, CLOSING_TIMER_MS, CLOSING_TIMER_MS);
    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = next) {
        struct http1_connection *connection = list_owner(link, struct http1_connection, link);

        next = link->next;
        /* A connection with a streamed answer is not closed at once, because the stream may be a
         * large answer that is about to end. */
        if (connection->phase == HTTP1_STREAMING)
            connection->keep_alive = false;
        else if (connection->phase == HTTP1_READING && !connection->begun &&
                 http1_connection_unsent(connection) == 0)
            http1_connection_close(connection);
    }
    http1_server_rest_without_connections(server);
}

void http1_free(struct http1_server *server)
{
    assert(server->part.holds == 0);
    assert(client_budget_used(&server->own_budget) == 0);
    free(server);
}
