/* SPDX-License-Identifier: MIT */
/* register_liveness.h -- checks that registers make progress without a leader. Once a quorum is
 * healthy, every operation must be done within a bounded number of retransmission intervals.
 *
 * Each function runs the world until its condition holds, and fails the verdict if that takes too
 * long. All do nothing in a stopped world.
 */
#ifndef DECREE_SIM_REGISTER_LIVENESS_H
#define DECREE_SIM_REGISTER_LIVENESS_H

#include "register_clients.h"

/* Starts the clients on this set of nodes, which is healthy, and runs until each has completed some
 * operations. */
void register_liveness_settle(struct register_clients *clients, unsigned set);

/* Stops the clients, and runs until none of them waits. */
void register_liveness_drain(struct register_clients *clients);

/* Reads all versions of all registers once more through this node, if clients have used any. */
void register_liveness_sweep(struct register_clients *clients, unsigned node);

/* Checks that the nodes catch up by themselves once all are healed. The clients are stopped. As
 * soon as all nodes report that no member is behind, each node must have every version that a
 * client has seen, and no deleted version. So this also tests that no node reports that too
 * early.
 *
 * Without the option `roster` this does nothing. A catch-up begins only with a greeting, the
 * message by which members introduce themselves, and nodes without that option send no greetings.
 */
void register_convergence_await(struct register_clients *clients);

#endif
