/* SPDX-License-Identifier: MIT */
/* loop_node.h -- a node with a transport of peer_links.h, on a loop that the test runs itself. */
#ifndef DECREE_TESTS_NET_LOOP_NODE_H
#define DECREE_TESTS_NET_LOOP_NODE_H

#include "message_tools.h"
#include "peer_links.h"

#define LOOP_NODE_CLUSTER 77u
#define LOOP_NODE_MESSAGE_BYTES_MAX 100000u

struct loop_node {
    uv_loop_t *loop;
    decree_node_id id;
    struct transport *transport; /* NULL while it is closed or closing */
    uint16_t port;
    uint32_t messages, unreachable; /* how often the transport has reported each of these */
    /* These count log lines. `refusals` counts peer_refuses. `strangers` counts
     * peer_does_not_answer or, over tcp, hello_refused. */
    uint32_t warnings, refusals, strangers;
    uint32_t plain_links, ups; /* these count the log lines link_plain and link_up */
    char warning[1024];        /* the details of the last warning */
    bool close_when_called;    /* close the transport when it next reports something */
    bool is_closed;
    struct logger logger;
};

/* Opens the node's transport, or fails the test. Fields of `config` that are not set become
 * LOOP_NODE_CLUSTER, LOOP_NODE_MESSAGE_BYTES_MAX, and a free port of 127.0.0.1. The host ""
 * stands for all addresses. */
void loop_node_open(struct loop_node *node, peer_links_open *open, uv_loop_t *loop,
                    const struct peer_links_config *config);

/* Like loop_node_open(), but returns the error instead of failing the test. */
int loop_node_try_open(struct loop_node *node, peer_links_open *open, uv_loop_t *loop,
                       const struct peer_links_config *config, char *error_text);

void loop_node_connect(struct loop_node *node, decree_node_id peer, const char *host,
                       uint16_t port);

/* Sends a message, or a heartbeat, and flushes. */
void loop_node_send(struct loop_node *node, const struct decree_message *message);
void loop_node_beat(struct loop_node *node, decree_node_id to);

/* Returns true if the link for urgent messages to this peer is up. */
bool loop_node_is_connected(const struct loop_node *node, decree_node_id peer);

struct peer_links_counters loop_node_counters(const struct loop_node *node);

/* Closes the transport, if it is open, and runs the loop until it is closed. */
void loop_node_close(struct loop_node *node);

/* Closes the loop, and fails the test if anything is left on it. */
void loop_end(uv_loop_t *loop);

#endif
