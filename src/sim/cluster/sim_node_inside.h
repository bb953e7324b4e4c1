/* SPDX-License-Identifier: MIT */
/* sim_node_inside.h -- what the files of a simulated node share. Besides them, only code that plugs
 * a second state machine into a node (sim_app.h) includes it.
 *
 *     sim_node.c         its clock, turns and packets; start, freeze and crash; requests
 *     sim_node_open.c    its settings, and its side of start.h
 */
#ifndef DECREE_SIM_NODE_INSIDE_H
#define DECREE_SIM_NODE_INSIDE_H

#include "sim_cluster.h"

/* Opens the engine and the journal, and restores all records. Errors: as start.h; then both are closed again. */
[[nodiscard]] int sim_node_open(struct sim_node *node);

/* Gives the engine the time of the node's clock, as its owner must before each call. */
void sim_node_set_now(struct sim_node *node);

/* Converts a time of the world, which must not be in the past, to the node's clock. */
uint64_t sim_node_time(const struct sim_node *node, uint64_t world_ns);

/* Schedules a turn shortly, because something has arrived. */
void sim_node_turn_soon(struct sim_node *node);

#endif
