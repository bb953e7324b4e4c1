/* SPDX-License-Identifier: MIT */
/* line_server.c -- the listener of a line server and what its connections share.
 *
 *     the loop has read --> dirty connections --> line_server_flush(): each gets a turn --> the loop waits
 *
 * A connection with something to do is dirty. One that becomes dirty after the flush keeps the loop
 * awake, so that the next flush comes at once.
 */
#include <assert.h>
#include <inttypes.h>
#include <sys/resource.h>

#include "line_inside.h"
#include "listen_address.h"

#define ACCEPTS_PER_TURN 128u
#define LISTEN_BACKLOG 1024
#define WAITING_CHECK_MS 500u

static const struct line_limits DEFAULTS = {
    .connections_max = 10000,
    .line_bytes_max = 64 * 1024,
    .unread_bytes_max = 1024 * 1024,
    .finish_ms = 10000,
};

/* Clients get half of the descriptors: the process needs some for files and other connections. */
uint32_t line_server_connections_default(void)
{
    struct rlimit descriptors;

    if (getrlimit(RLIMIT_NOFILE, &descriptors) != 0 ||
        descriptors.rlim_cur / 2 > DEFAULTS.connections_max)
        return DEFAULTS.connections_max;
    return (uint32_t)(descriptors.rlim_cur / 2) + 1;
}

#define OR_DEFAULT(limits, name) \
    (limits)->name = (limits)->name != 0 ? (limits)->name : DEFAULTS.name

static void fill_limits(struct line_limits *limits)
{
    if (limits->connections_max == 0)
        limits->connections_max = line_server_connections_default();
    OR_DEFAULT(limits, line_bytes_max);
    OR_DEFAULT(limits, unread_bytes_max);
    OR_DEFAULT(limits, finish_ms);
}

/* ---- turns ---- */

void line_server_note_dirty(struct line_server *server, struct line_connection *connection)
{
    if (connection->closing || connection->turning || !list_alone(&connection->dirty_link))
        return;
    if (list_alone(&server->dirty))
        loop_part_stay_awake(&server->part, true);
    list_append(&server->dirty, &connection->dirty_link);
}

void line_server_flush(struct line_server *server)
{
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, &server->dirty);
    loop_part_stay_awake(&server->part, server->owes_accept);
    while (!list_alone(&taken)) {
        struct line_connection *connection = list_owner(taken.next, struct line_connection,
                                                        dirty_link);

        list_remove(&connection->dirty_link);
        line_connection_turn(connection);
    }
}

/* Closes connections whose clients do not read their last answers, or have gone while they wait for
 * one. */
static void check_waiting(void *context)
{
    struct line_server *server = context;
    bool waiting = false;

    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = link->next) {
        struct line_connection *connection = list_owner(link, struct line_connection, link);
        bool late = connection->finishing && uv_now(server->loop) >= connection->finish_at_ms;

        waiting = waiting || connection->finishing || connection->ended;
        if (late || (connection->ended && line_connection_is_gone(connection)))
            line_drop(connection);
    }
    if (!waiting)
        loop_part_stop_timer(&server->part);
}

void line_server_note_waiting(struct line_server *server)
{
    if (!loop_part_has_timer(&server->part))
        loop_part_set_timer(&server->part, WAITING_CHECK_MS, WAITING_CHECK_MS);
}

/* ---- accepting ---- */

static void line_server_accept(struct line_server *server, int status)
{
    int error = status == 0 ? line_connection_accept(server) : status;

    if (error == 0)
        return;
    /* Logs the first, the second, the fourth and so on, so that a flood of connections does not
     * flood the log. */
    server->refused_count++;
    if ((server->refused_count & (server->refused_count - 1)) == 0)
        log_warn(server->logger, "line_client_refused", "connections=%" PRIu32 " refused=%" PRIu64,
                 server->connection_count, server->refused_count);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct line_server *server = listener->data;

    if (status != 0 || ++server->accepted_count < ACCEPTS_PER_TURN) {
        line_server_accept(server, status);
        return;
    }
    server->owes_accept = true;
    loop_part_stay_awake(&server->part, true);
}

static void turn_line_server(void *context)
{
    struct line_server *server = context;

    server->accepted_count = 0;
    if (server->owes_accept && !uv_is_closing((uv_handle_t *)&server->listener))
        line_server_accept(server, 0);
    server->owes_accept = false;
    line_server_flush(server);
}

int line_server_listen(struct line_server *server, const char *host, uint16_t port,
                       const struct tls_policy *tls, uint16_t *ret_port)
{
    struct sockaddr_storage address = {0};
    int error = listen_address_find(server->loop, host, port, &address);

    assert(!server->is_listening);
    if (error == 0)
        error = listen_address_open(&server->listener, &address, LISTEN_BACKLOG, on_connection,
                                    ret_port);
    if (error != 0)
        return error;
    if (tls != NULL)
        server->tls = *tls;
    server->is_listening = true;
    return 0;
}

/* ---- opening and closing ---- */

int line_server_open(struct line_server **ret_server, uv_loop_t *loop,
                     const struct line_handler *handler, const struct line_limits *limits,
                     const struct logger *logger)
{
    static const struct loop_part_calls part_calls = {.turn = turn_line_server,
                                                      .timer = check_waiting};
    struct line_server *server = calloc(1, sizeof(*server));

    assert(handler->line != NULL);
    assert(handler->closed != NULL);
    if (server == NULL)
        return DECREE_NOMEM;
    server->loop = loop;
    server->handler = *handler;
    server->logger = logger;
    if (limits != NULL)
        server->limits = *limits;
    fill_limits(&server->limits);
    list_init(&server->connections);
    list_init(&server->silent);
    list_init(&server->dirty);
    loop_part_start(&server->part, loop, &part_calls, server);
    uv_tcp_init(loop, &server->listener);
    server->listener.data = server;
    loop_part_hold(&server->part);
    *ret_server = server;
    return 0;
}

static void on_line_server_closed(void *context)
{
    struct line_server *server = context;
    void (*closed)(void *context) = server->closed;
    void *closed_context = server->closed_context;

    assert(server->connection_count == 0);
    free(server);
    closed(closed_context);
}

void line_server_connection_gone(struct line_server *server)
{
    assert(server->connection_count > 0);
    server->connection_count--;
    loop_part_let_go(&server->part);
}

void line_server_close(struct line_server *server, void (*closed)(void *context), void *context)
{
    assert(closed != NULL);
    line_server_flush(server);
    server->closed = closed;
    server->closed_context = context;
    for (struct list_link *link = server->connections.next; link != &server->connections;
         link = link->next)
        line_drop(list_owner(link, struct line_connection, link));
    server->listener.data = &server->part;
    uv_close((uv_handle_t *)&server->listener, loop_part_handle_closed);
    loop_part_close(&server->part, on_line_server_closed, server);
}
