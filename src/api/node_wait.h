/* SPDX-License-Identifier: MIT */
/* node_wait.h -- the function of node_wait.c for the other files of the public API. */
#ifndef DECREE_NODE_NODE_WAIT_H
#define DECREE_NODE_NODE_WAIT_H

#include <decree/node.h>

/* Calls `take` on the loop thread, where it may call the engine, and blocks meanwhile. Returns 0 exactly if it has
 * done so. Errors: as decree_node_read_wait(). */
[[nodiscard]] int node_visit_wait(struct decree_node *node, uint64_t timeout_ms, decree_take *take,
                                  void *argument);

#endif
