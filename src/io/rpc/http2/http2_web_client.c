/* SPDX-License-Identifier: MIT */
/* http2_web_client.c -- decides when a complete plain HTTP request goes to its handler.
 *
 * One read can bring thousands of requests, and each may be costly. So the connections are
 * served round-robin, one request each, for a bounded time in each turn of the loop.
 *
 * A connection is skipped while its answers are unread. It is also skipped while handlers are
 * working on many of its calls, because each such call may hold a large answer. A call that the
 * client has reset still counts until its handler resumes it, because the reset does not stop
 * the work.
 *
 * Watches and locks may last for ever, so a new request cannot wait until such a call ends. They
 * count only as streams, like those of gRPC, because a proxy may use one connection for all clients.
 */
#include "http2_connection.h"

/* One turn of the loop spends at most this much time on starting requests. */
#define TURN_NS 1000000u
/* When handlers are working on this many calls of a connection, its further requests wait. */
#define CLIENT_WORKING_MAX 32u

struct http2_web_client *http2_web_client_join(struct http2_connection *connection)
{
    struct http2_web_client *client = connection->web_client;

    if (client == NULL) {
        client = calloc(1, sizeof(*client));
        if (client == NULL)
            return NULL;
        client->connection = connection;
        client->peer = connection->peer;
        list_init(&client->ready_link);
        list_init(&client->queue);
        connection->web_client = client;
    }
    client->call_count++;
    return client;
}

static void client_leave(struct http2_web_client *client, const struct http2_web_call *call)
{
    assert(client->call_count > 0);
    client->call_count--;
    client->working_count -= call->is_working;
    if (client->connection != NULL)
        http2_web_client_wake(client);
    else if (client->call_count == 0)
        free(client);
}

void http2_web_call_free_if_unused(struct http2_web_call *call)
{
    if (call->stream != NULL || call->shared.kept > 0)
        return;
    client_leave(call->client, call);
    http2_web_head_forget(call);
    free(call);
}

void http2_web_client_detach(struct http2_web_client *client)
{
    assert(list_alone(&client->queue));
    list_remove(&client->ready_link);
    client->connection->web_client = NULL;
    client->connection = NULL;
    if (client->call_count == 0)
        free(client);
}

/* Returns the client's next call, or NULL if none may start now. */
static struct http2_web_call *client_next_call(const struct http2_web_client *client)
{
    struct http2_web_call *call;

    if (list_alone(&client->queue) || client->working_count >= CLIENT_WORKING_MAX ||
        client->connection->failed || client->connection->broken)
        return NULL;
    call = list_owner(client->queue.next, struct http2_web_call, queue_link);
    return budget_account_may_send(&client->connection->account, BUDGET_ANSWERS, 0) ? call : NULL;
}

void http2_web_client_wake(struct http2_web_client *client)
{
    struct http2_server *server = client->connection->server;

    if (!list_alone(&client->ready_link) || client_next_call(client) == NULL)
        return;
    list_append(&server->web.ready, &client->ready_link);
    loop_part_stay_awake(&server->part, true);
}

static void client_dispatch(struct http2_web_client *client, struct http2_web_call *call)
{
    http_call_dispatch(&call->shared, call->stream->in.data, call->stream->in.size);
    call->is_lasting = call->shared.events != NULL;
    call->is_working = !call->is_lasting;
    assert(call->shared.kept > 0 || call->is_lasting || call->stream->answered || call->is_reset);
    client->working_count += call->is_working;
    client->connection->server->web.open_count++;
}

static void client_start(struct http2_web_client *client, struct http2_web_call *call)
{
    static const char FULL[] = "this server has too many open requests; try again";
    struct http2_server *server = client->connection->server;

    list_remove(&call->queue_link);
    if (server->web.open_count < call->shared.site->calls_max) {
        client_dispatch(client, call);
        return;
    }
    http2_log_refused(server, &client->peer, FULL);
    http_call_fail(&call->shared, 503, FULL);
}

bool http2_web_turn(struct http2_server *server)
{
    struct list_link *ready = &server->web.ready;
    uint64_t until_ns;

    if (list_alone(ready))
        return false;
    until_ns = uv_hrtime() + TURN_NS;
    do {
        struct http2_web_client *client = list_owner(ready->next, struct http2_web_client,
                                                     ready_link);
        struct http2_web_call *call = client_next_call(client);

        list_remove(&client->ready_link);
        if (call != NULL)
            client_start(client, call);
        http2_web_client_wake(client);
    } while (!list_alone(ready) && uv_hrtime() < until_ns);
    return true;
}
