/* SPDX-License-Identifier: MIT */
/* loop_node.c -- see loop_node.h. */
#include "loop_node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void on_log(void *context, enum decree_log_level level, const char *event,
                   const char *details)
{
    struct loop_node *node = context;

    assert_non_null(details);
    node->warnings += level == DECREE_LOG_WARN;
    if (level == DECREE_LOG_WARN)
        (void)snprintf(node->warning, sizeof(node->warning), "%s", details);
    node->plain_links += strcmp(event, "link_plain") == 0;
    node->ups += strcmp(event, "link_up") == 0;
    node->refusals += strcmp(event, "peer_refuses") == 0;
    node->strangers += strcmp(event, "peer_does_not_answer") == 0 ||
                       strcmp(event, "hello_refused") == 0;
}

static void on_closed(void *context)
{
    ((struct loop_node *)context)->is_closed = true;
}

static void close_node(struct loop_node *node)
{
    struct transport *transport = node->transport;

    node->transport = NULL;
    transport->ops->close(transport, on_closed, node);
}

static void on_message(void *context, const struct peer_message *message)
{
    struct loop_node *node = context;

    assert_non_null(node->transport);
    assert_true(message->u.paxos->type == DECREE_HEARTBEAT ||
                message->u.paxos->type == DECREE_P2A || message->u.paxos->type == DECREE_P2B ||
                peer_message_is_greeting(message));
    assert_int_equal(message->u.paxos->to, node->id);
    node->messages++;
    if (node->close_when_called)
        close_node(node);
}

static void on_unreachable(void *context, decree_node_id peer)
{
    struct loop_node *node = context;

    assert_non_null(node->transport);
    assert_true(peer != 0);
    node->unreachable++;
    if (node->close_when_called)
        close_node(node);
}

int loop_node_try_open(struct loop_node *node, peer_links_open *open, uv_loop_t *loop,
                       const struct peer_links_config *config, char *error_text)
{
    struct transport_sink sink = {node, on_message, on_unreachable};
    struct peer_links_config full = *config;
    int error;

    *node = (struct loop_node){
        .loop = loop, .id = config->self, .logger = {node, DECREE_LOG_DEBUG, on_log}};
    full.logger = &node->logger;
    if (full.cluster_id == 0)
        full.cluster_id = LOOP_NODE_CLUSTER;
    if (full.listen_host == NULL)
        full.listen_host = "127.0.0.1";
    else if (full.listen_host[0] == '\0')
        full.listen_host = NULL;
    if (full.message_bytes_max == 0)
        full.message_bytes_max = LOOP_NODE_MESSAGE_BYTES_MAX;
    error = open(&node->transport, loop, &full, &sink, error_text);
    if (error == 0)
        node->port = peer_links_port(node->transport);
    return error;
}

void loop_node_open(struct loop_node *node, peer_links_open *open, uv_loop_t *loop,
                    const struct peer_links_config *config)
{
    char error_text[PEER_LINKS_ERROR_BYTES];

    if (loop_node_try_open(node, open, loop, config, error_text) != 0)
        fail_msg("%s", error_text);
}

void loop_node_connect(struct loop_node *node, decree_node_id peer, const char *host, uint16_t port)
{
    assert_int_equal(peer_links_connect(node->transport, peer, host, port), 0);
}

void loop_node_send(struct loop_node *node, const struct decree_message *message)
{
    struct peer_message peer_message = message_of(message);

    node->transport->ops->send(node->transport, &peer_message);
    node->transport->ops->flush(node->transport);
}

void loop_node_beat(struct loop_node *node, decree_node_id to)
{
    struct decree_message beat = message_beat(node->id, to, 1);

    loop_node_send(node, &beat);
}

bool loop_node_is_connected(const struct loop_node *node, decree_node_id peer)
{
    struct peer_traffic traffic;

    peer_links_traffic(node->transport, peer, &traffic);
    return traffic.connected;
}

struct peer_links_counters loop_node_counters(const struct loop_node *node)
{
    struct peer_links_counters counters;

    peer_links_counters(node->transport, &counters);
    return counters;
}

void loop_node_close(struct loop_node *node)
{
    if (node->transport != NULL)
        close_node(node);
    while (!node->is_closed)
        (void)uv_run(node->loop, UV_RUN_ONCE);
}

void loop_end(uv_loop_t *loop)
{
    assert_int_equal(uv_run(loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(loop), 0);
}
