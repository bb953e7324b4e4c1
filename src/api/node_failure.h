/* SPDX-License-Identifier: MIT */
/* node_failure.h -- lets the machines of the ordered log and of broadcast end their node when
 * memory runs out. */
#ifndef DECREE_NODE_NODE_FAILURE_H
#define DECREE_NODE_NODE_FAILURE_H

/* Ends the node with DECREE_FATE_FAILED after its present turn. A machine calls this from
 * `apply` if it has no memory for a command. Until the node ends, the machine must ignore
 * commands, save nothing, and complete requests with LOST.
 *
 * The node is the one that runs on the calling thread. It is not an argument, because `apply`
 * may run before decree_node_open() has returned the node.
 */
void node_fail_for_memory(void);

#endif
