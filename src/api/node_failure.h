/* SPDX-License-Identifier: MIT */
/* node_failure.h -- lets the machines of the ordered log and of broadcast end their node when
 * memory runs out. */
#ifndef DECREE_NODE_NODE_FAILURE_H
#define DECREE_NODE_NODE_FAILURE_H

/*
 * Reports from `apply` that there is no memory for the command. It takes no node, because `apply`
 * may run before decree_node_open() has returned one. The node of this thread ends with
 * DECREE_FATE_FAILED after its turn. Until then the machine must ignore commands, save nothing, and
 * complete requests with LOST.
 */
void node_fail_for_memory(void);

#endif
