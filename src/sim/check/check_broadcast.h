/* SPDX-License-Identifier: MIT */
/* check_broadcast.h -- the checkers of total order broadcast, one for each property. */
#ifndef DECREE_SIM_CHECK_BROADCAST_H
#define DECREE_SIM_CHECK_BROADCAST_H

#include <decree/paxos.h>

#include "message_table.h"
#include "network.h"
#include "verdict.h"

struct broadcast_checks { /* all zero, but for verdict: nothing has happened yet */
    struct verdict *verdict;
    uint64_t lives[SIM_NODES_MAX + 1]; /* by node */
    /* total_order */
    struct message_name *order; /* one list for all, from 0 */
    size_t order_count, order_room;
    uint64_t places[SIM_NODES_MAX + 1]; /* by node: how many in this life */
    /* no_duplication */
    struct message_table last_life; /* by node: the life in which it was delivered */
    /* no_creation */
    struct message_table sums; /* a sum of its bytes, never 0 */
    /* fifo */
    struct message_name last[SIM_NODES_MAX + 1][DECREE_MEMBERS_MAX + 1]; /* by node and origin */
    /* uniform_agreement */
    struct message_table delivered; /* by node: the life in which it was; by 0: 1 */
    struct message_name *anywhere;  /* each once */
    size_t anywhere_count, anywhere_room;
};

void broadcast_checks_release(struct broadcast_checks *checks);

/* A life of the node begins: it delivers everything again. */
void broadcast_checks_on_boot(struct broadcast_checks *checks, unsigned node);

/* All nodes deliver the same messages in the same order, each life of each node
 * from the first message on. The first node that delivers an nth message fixes it for all. */
void total_order_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name);

/* No life of a node delivers a message twice. */
void no_duplication_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                               const struct message_name *name);

/* What is delivered was broadcast before, by the origin that is named, with these bytes. */
void no_creation_on_broadcast(struct broadcast_checks *checks, uint64_t now_ns,
                              const struct message_name *name, const uint8_t *bytes, uint32_t size);
void no_creation_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name, const uint8_t *bytes, uint32_t size);

/* FIFO per origin: who delivers a message has delivered all that the same life of its
 * origin broadcast before it, and nothing that a later life did. */
void fifo_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                     const struct message_name *name);

/* What any node ever delivered, even one that died at once, every node has
 * delivered in the end. */
void uniform_agreement_on_deliver(struct broadcast_checks *checks, unsigned node,
                                  const struct message_name *name);
/* The end of the run: this life of the node must have delivered everything. */
void uniform_agreement_finish(struct broadcast_checks *checks, uint64_t now_ns, unsigned node);

#endif
