/* SPDX-License-Identifier: MIT */
/* client_keepalive.c -- pings the server while a call waits, so that the client notices a frozen or unreachable one. */
#include "client_inside.h"

static void keepalive_on_timeout(uv_timer_t *timer)
{
    struct client *client = timer->data;

    if (client->connection_is_ready && grpc_client_is_silent(client->connection))
        grpc_client_close(client->connection, "the server does not answer pings");
    else
        client_keepalive_start(client);
}

static void keepalive_on_interval(uv_timer_t *timer)
{
    struct client *client = timer->data;

    if (!client->connection_is_ready)
        return;
    grpc_client_ping(client->connection);
    uv_timer_start(timer, keepalive_on_timeout, client->keepalive_timeout_ms, 0);
}

void client_keepalive_start(struct client *client)
{
    if (client->keepalive_ms > 0)
        uv_timer_start(&client->keepalive, keepalive_on_interval, client->keepalive_ms, 0);
}
