/* SPDX-License-Identifier: MIT */
/* sim_node_inside.h -- what the files of a simulated node share; only they include it.
 *
 *     sim_node.c         its life: start, crash, freeze
 *     sim_node_open.c    its side of start.h
 *     sim_node_turns.c   its clock, turns and packets
 *     sim_node_calls.c   requests of clients and operators; its state
 */
#ifndef DECREE_SIM_NODE_INSIDE_H
#define DECREE_SIM_NODE_INSIDE_H

#include "sim_cluster.h"

/* Opens the engine and the journal, and restores all records. Errors: as start.h; then both are closed again. */
int sim_node_open(struct sim_node *node);

/* A run begins: the clock gets a new offset and rate. */
void sim_node_set_clock(struct sim_node *node);

/* Gives the engine the time of the node's clock, as its owner must before each call. */
void sim_node_set_now(struct sim_node *node);

/* The node's time for a time of the world that is not past. */
uint64_t sim_node_time(const struct sim_node *node, uint64_t world_ns);

/* Something has arrived: a turn follows shortly. */
void sim_node_turn_soon(struct sim_node *node);

/* Packets that arrived while the node was frozen: hands them to the engine, or drops them. */
void sim_node_take_packets(struct sim_node *node);
void sim_node_drop_packets(struct sim_node *node);

#endif
