/* SPDX-License-Identifier: MIT */
/* call_server.c -- the port of the transports http and grpc. Each takes calls of both kinds, HTTP/1.1 with JSON and
 * gRPC.
 */
#include <assert.h>

#include "call_parts.h"
#include "grpc_port.h"
#include "listen_address.h"

#define REQUESTS_BYTES_MAX ((size_t)256 << 20) /* bodies kept, of all connections */
#define CONNECTIONS_MAX 512u /* two for each member, and some for people who look */
#define IDLE_MS 30000u       /* then a connection over HTTP/1.1 ends; a member connects again */
#define REQUEST_MS 600000u   /* a large message on a slow link takes minutes */
#define HOST_TEXT_BYTES 64u

static bool admit_all(struct grpc_call *call)
{
    assert(call->method != NULL);
    return true;
}

static int open_http1(struct call_transport *transport)
{
    struct http1_limits limits = {.connections_max = CONNECTIONS_MAX,
                                  .request_ms = REQUEST_MS,
                                  .idle_ms = IDLE_MS,
                                  .body_bytes_max = transport->links.config.message_bytes_max,
                                  .request_bytes_max = REQUESTS_BYTES_MAX};
    struct http1_options options = {.context = transport,
                                    .routes = http_inbound_routes,
                                    .limits = &limits,
                                    .logger = transport->links.config.logger};

    return http1_open(&transport->http1, transport->links.loop, &options);
}

static int open_grpc(struct call_transport *transport)
{
    struct http2_limits limits = {.connections_max = CONNECTIONS_MAX,
                                  .request_bytes_max = REQUESTS_BYTES_MAX,
                                  .request_ms = REQUEST_MS};
    struct grpc_options options = {.context = transport,
                                   .services = grpc_inbound_services,
                                   .routes = grpc_inbound_routes,
                                   .admit = admit_all,
                                   .message_bytes_max = transport->links.config.message_bytes_max};
    struct grpc_port_options port = {
        .limits = &limits, .http1 = transport->http1, .logger = transport->links.config.logger};

    return grpc_open(&transport->grpc, transport->links.loop, &options, &port);
}

/* Finds the address to listen on, as text of HOST_TEXT_BYTES. Returns 0 or an error of libuv. */
static int find_listen_host(const struct peer_links *links, char *ret_host)
{
    const struct peer_links_config *config = &links->config;
    struct sockaddr_storage address;
    int error = listen_address_find(links->loop, config->listen_host, config->listen_port,
                                    &address);

    return error != 0 ? error
                      : uv_ip_name((const struct sockaddr *)&address, ret_host, HOST_TEXT_BYTES);
}

int call_server_open(struct call_transport *transport, char *error_text)
{
    struct peer_links *links = &transport->links;
    char host[HOST_TEXT_BYTES];
    int error = open_http1(transport);

    if (error == 0)
        error = open_grpc(transport);
    if (error != 0)
        return error;
    error = find_listen_host(links, host);
    if (error == 0)
        error = grpc_listen(transport->grpc, host, links->config.listen_port, &links->config.tls,
                            &links->port);
    return error == 0 ? 0 : peer_links_listen_failed(links, error, error_text);
}

static void on_server_closed(void *context)
{
    struct call_transport *transport = context;

    if (transport->grpc != NULL)
        grpc_free(transport->grpc);
    http1_free(transport->http1);
    transport->grpc = NULL;
    transport->http1 = NULL;
    loop_part_let_go(&transport->links.part);
}

void call_server_close(struct peer_links *links)
{
    struct call_transport *transport = call_transport_of(links);

    if (transport->http1 == NULL)
        return;
    loop_part_hold(&links->part);
    if (transport->grpc != NULL) /* which closes the other */
        grpc_close(transport->grpc, 0, on_server_closed, transport);
    else
        http1_close(transport->http1, 0, on_server_closed, transport);
}
