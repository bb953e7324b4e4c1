/* SPDX-License-Identifier: MIT */
/* sim_sendings.h -- shows the messages that a node sends: in the trace, in the drawing, and to the
 * checker of registers' proposals.
 */
#ifndef DECREE_SIM_SENDINGS_H
#define DECREE_SIM_SENDINGS_H

#include "sim_cluster.h"

/* The message is sent next, to the node with this number. */
void sim_sendings_add(struct sim_node *node, unsigned to, const struct peer_message *message);

/* The turn is over: prints what was added. Messages of the log that differ only in their receiver
 * are printed once. */
void sim_sendings_flush(struct sim_node *node);

#endif
