/* SPDX-License-Identifier: MIT */
/* liveness.h -- checks that a healthy quorum makes progress: it elects one leader, keeps that
 * leader, and completes all requests.
 *
 * The functions take a set of nodes, with a bit for each id. These nodes must be up and connected,
 * and must make progress whatever the other nodes do.
 */
#ifndef DECREE_SIM_LIVENESS_H
#define DECREE_SIM_LIVENESS_H

#include "workload.h"

/* Runs until the nodes in the bit mask `set` have had one leader for steady_ns, without any change,
 * and every client has completed two operations since the call. If that takes longer than limit_ns,
 * it calls liveness_fail(). */
void liveness_settle(struct workload *workload, unsigned set, uint64_t steady_ns,
                     uint64_t limit_ns);

/* Asks the set's leader repeatedly to hand the lead over to the node `to`, until all nodes of the
 * set follow `to`. Fails the verdict if that takes longer than limit_ns. */
void liveness_hand_over(struct workload *workload, unsigned set, unsigned to, uint64_t limit_ns);

/* Runs until the nodes of the set have no open request, and have all applied the same log, at least
 * up to `slot`. Fails the verdict if that takes longer than limit_ns. Stop the clients first. */
void liveness_drain(struct workload *workload, unsigned set, decree_slot slot, uint64_t limit_ns);

/* Records in the run's verdict (verdict.h) that `expected` has not happened within limit_ns, and
 * ends the simulation. The text of the failure describes the state of each node. */
void liveness_fail(struct workload *workload, uint64_t limit_ns, const char *expected);

#endif
