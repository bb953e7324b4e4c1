/* SPDX-License-Identifier: MIT */
/* broadcasts.h -- lets simulated nodes broadcast and deliver messages, and checks the properties of
 * total order broadcast.
 *
 * Now and then a node broadcasts a few messages, which it proposes like any command. Each message
 * is a unique number and padding. Decided messages pass through the real hold-back queue of
 * machines/broadcast/. Five checkers see each delivery: total_order, no_duplication, no_creation,
 * fifo and uniform_agreement.
 *
 * A sixth checker, validity, runs when no request is open. It checks that a node that stayed up has
 * delivered all of its own messages.
 */
#ifndef DECREE_SIM_BROADCASTS_H
#define DECREE_SIM_BROADCASTS_H

#include "check_broadcast.h"
#include "holdback.h"
#include "prng.h"
#include "sender.h"

struct sim_cluster;

/* The number of messages in a run is limited to this percentage of the option `operations`. */
#define BROADCASTS_PERCENT 40u
/* The size of a command with a message, without the padding. */
#define BROADCASTS_BYTES (ENVELOPE_BYTES_MAX + 8u)

struct broadcasts {
    struct sim_cluster *cluster;
    struct prng prng;
    uint64_t turn; /* counts the calls of broadcasts_start(); events of earlier calls are ignored */
    unsigned nodes;
    uint64_t numbers; /* the number of messages made so far */
    uint64_t limit;   /* the limit for `numbers`, which keeps a run short */
    /* This counts the decided messages that a node could not deliver at once, because an earlier
     * message of the same origin was missing. */
    uint64_t held;
    struct holdback holdbacks[SIM_NODES_MAX + 1];
    struct sender senders[SIM_NODES_MAX + 1];
    struct broadcast_checks checks;
};

/* `cluster` is borrowed. */
void broadcasts_init(struct broadcasts *broadcasts, struct sim_cluster *cluster);
void broadcasts_release(struct broadcasts *broadcasts);

/* Makes this set of nodes begin to broadcast. It may be called again after broadcasts_stop(). */
void broadcasts_start(struct broadcasts *broadcasts, unsigned nodes);
void broadcasts_stop(struct broadcasts *broadcasts);

/* Call this when the node starts. It will deliver all messages again. */
void broadcasts_on_boot(struct broadcasts *broadcasts, unsigned node);

/* Call this when the node loads a state. It will deliver all messages again, but continues the
 * numbering of its own broadcasts. */
void broadcasts_on_load(struct broadcasts *broadcasts, unsigned node);

/* Returns true if the command belongs to the broadcast machine. Its contents are not checked. */
bool broadcasts_owns(const uint8_t *data, uint32_t size);

/* Returns the number of the message in this command, or 0 if these bytes were never broadcast. No
 * other message or operation has the same number. */
uint64_t broadcasts_number(const uint8_t *data, uint32_t size);

/* Applies a command of the broadcast machine at this node, and delivers the messages that are now
 * due. */
void broadcasts_apply(struct broadcasts *broadcasts, unsigned node, const uint8_t *data,
                      uint32_t size);

/* Checks that these nodes have delivered all messages that they have broadcast since their last
 * start. They must have no open request. */
void broadcasts_check_validity(struct broadcasts *broadcasts, unsigned nodes);

/* Checks at the end of the run that each node has delivered every message that any node has
 * delivered. */
void broadcasts_finish(struct broadcasts *broadcasts);

#endif
