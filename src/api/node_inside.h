/* SPDX-License-Identifier: MIT */
/* node_inside.h -- what node.c offers to the blocking functions of node_wait.c. */
#ifndef DECREE_NODE_NODE_INSIDE_H
#define DECREE_NODE_NODE_INSIDE_H

#include <decree/node.h>

/* Returns true on the node's own thread, or on the one that has last driven a node without a thread. */
bool node_is_loop_thread(const struct decree_node *node);

void *node_machine_context(const struct decree_node *node);

#endif
