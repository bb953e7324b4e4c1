/* SPDX-License-Identifier: MIT */
/* sim_mixed.h -- lets some starts of a node exchange messages as release 0.5.0 does.
 *
 * Such a node never sees the flag has_types in a greeting, and its peers never see that flag in its own
 * greetings. So its engine sends the forms of forms_0_5.h. It loses each message that has a type or an
 * extra. Each start draws anew, so a run has rolling upgrades and ways back, among all other faults.
 */
#ifndef DECREE_SIM_MIXED_H
#define DECREE_SIM_MIXED_H

#include "sim_cluster.h"

/* Encodes the node's message as sim_wire_write() does. */
int sim_mixed_write(struct sim_node *node, const struct peer_message *message);

/* Passes a message to the node's engine, if its release can read it. */
void sim_mixed_deliver(struct sim_node *node, const struct peer_message *message);

#endif
