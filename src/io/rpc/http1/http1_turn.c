/* SPDX-License-Identifier: MIT */
/* http1_turn.c -- limits the time that the handlers take in one turn of the loop.
 *
 * One turn can bring requests on thousands of connections, and a handler such as that of /metrics
 * takes milliseconds. So when the turn's time is used up, whole requests wait for later turns, oldest
 * first. A connection has one request at a time, so the connections are served round-robin.
 */
#include "http1_connection.h"

#include <assert.h>

/* Once the handlers have taken this long in a turn, further requests wait for the next turn. The
 * limit is low because a client's write needs about four turns, and is delayed in each. */
#define TURN_NS UINT64_C(500000)

static void run_handler(struct http1_connection *connection)
{
    uint64_t began_ns = uv_hrtime();

    assert(connection->busy && connection->phase == HTTP1_ASKED);
    http_call_dispatch(&connection->call, connection->body.data, connection->body.size);
    assert(connection->phase != HTTP1_ASKED || connection->call.kept > 0 ||
           connection->call.events != NULL);
    connection->server->spent_ns += uv_hrtime() - began_ns;
}

void http1_dispatch(struct http1_connection *connection)
{
    struct http1_server *server = connection->server;

    assert(connection->phase == HTTP1_READING);
    connection->phase = HTTP1_ASKED;
    budget_claim_end_body(&connection->claim, &connection->body);
    if (server->spent_ns < TURN_NS && list_alone(&server->waiting)) {
        run_handler(connection);
        return;
    }
    list_append(&server->waiting, &connection->waiting_link);
    loop_part_stay_awake(&server->part, true);
}

static void serve_waiting(struct http1_connection *connection)
{
    list_remove(&connection->waiting_link);
    connection->busy = true;
    run_handler(connection);
    connection->busy = false;
    http1_connection_drive(connection);
    /* A call whose handler waits or streams ends when the client closes its side of the connection.
     * The client may have done that already, while the request was queued. */
    if (connection->saw_end && connection->call.events != NULL)
        http1_connection_close(connection);
}

/* If a handler runs here, the next turn follows at once. The handler may leave work for a part of
 * the loop that has already run in this turn. */
void http1_turn(struct http1_server *server)
{
    server->spent_ns = 0;
    if (!loop_part_is_awake(&server->part))
        return;
    loop_part_stay_awake(&server->part, !list_alone(&server->waiting));
    while (server->spent_ns < TURN_NS && !list_alone(&server->waiting))
        serve_waiting(list_owner(server->waiting.next, struct http1_connection, waiting_link));
}
