/* SPDX-License-Identifier: MIT */
/* check_broadcast.h -- checks the properties of total order broadcast, with one checker for
 * each. */
#ifndef DECREE_SIM_CHECK_BROADCAST_H
#define DECREE_SIM_CHECK_BROADCAST_H

#include <decree/paxos.h>

#include "message_table.h"
#include "network.h"
#include "verdict.h"

/* The state of all broadcast checkers. It begins all zero, except for `verdict`. */
struct broadcast_checks {
    struct verdict *verdict;
    /* For each node, this numbers its "lives". A new life begins when the node starts or loads a
     * state, and in each life the node delivers all messages from the first. */
    uint64_t lives[SIM_NODES_MAX + 1];
    /* The checker total_order keeps the common order of all nodes here, from index 0. */
    struct message_name *order;
    size_t order_count, order_capacity;
    /* This counts the messages that each node has delivered in its present life. */
    uint64_t places[SIM_NODES_MAX + 1];
    /* The checker no_duplication keeps here, for each node and message, the node's value of `lives`
     * at the last delivery. The same value at another delivery shows a duplicate. */
    struct message_table last_life;
    /* The checker no_creation keeps here a checksum of each message's bytes, which is never 0. */
    struct message_table sums;
    /* The checker fifo keeps here the last delivered message, by node and origin. */
    struct message_name last[SIM_NODES_MAX + 1][DECREE_MEMBERS_MAX + 1];
    /* For each node and message, the checker uniform_agreement keeps here the node's value of
     * `lives` at the delivery. So a delivery in an earlier life does not count. The entry for node
     * 0 is 1 if any node has delivered the message. */
    struct message_table delivered;
    struct message_name *anywhere; /* lists each message that any node has delivered */
    size_t anywhere_count, anywhere_capacity;
};

void broadcast_checks_release(struct broadcast_checks *checks);

/* Call this when a node starts or loads a state. It will deliver all messages again. */
void broadcast_checks_on_boot(struct broadcast_checks *checks, unsigned node);

/* Checks that all nodes deliver the same messages in the same order. After a restart, a node
 * must begin again with the first message. The first node to reach a position in the order
 * defines which message belongs there. */
void total_order_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name);

/* Checks that a node delivers no message twice between two starts. */
void no_duplication_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                               const struct message_name *name);

/* These check that each delivered message was broadcast before, by the origin that it names, and
 * with the same bytes. */
void no_creation_on_broadcast(struct broadcast_checks *checks, uint64_t now_ns,
                              const struct message_name *name, const uint8_t *bytes, uint32_t size);
void no_creation_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name, const uint8_t *bytes, uint32_t size);

/* Checks that the node delivers the messages of each origin in order. `name` says in which of its
 * starts ("incarnations") the origin has sent this message. The node must already have delivered
 * all earlier messages from that start, and none from a later start. */
void fifo_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                     const struct message_name *name);

/* Notes a delivery. If any node has delivered a message, even one that crashed at once, every node
 * must deliver it in the end. */
void uniform_agreement_on_deliver(struct broadcast_checks *checks, unsigned node,
                                  const struct message_name *name);
/* Checks at the end of the run that the node has delivered every message that any node has
 * delivered. Only the node's deliveries since its last start count. */
void uniform_agreement_finish(struct broadcast_checks *checks, uint64_t now_ns, unsigned node);

#endif
