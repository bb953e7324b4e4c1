/* SPDX-License-Identifier: MIT */
/* sim_witness.h -- the callbacks through which a simulated node's engine reports to the checkers
 * and the trace. Their context is the struct sim_node. */
#ifndef DECREE_SIM_WITNESS_H
#define DECREE_SIM_WITNESS_H

#include "sim_cluster.h"

void sim_witness_decision(void *context, decree_slot slot, const struct decree_command *command);

/* Applies a command to the node's machine (sim_machine.h). Returns a pointer to the uint64_t value
 * that the command's key had before, or NULL if the command is not for that machine. */
void *sim_witness_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size);

/* Tells the checkers that the node loads a state. A simulated node's state is the list of all
 * decisions (sim_state.h), so the node will report them all again, from slot 1. */
void sim_witness_load(struct sim_node *node);

/* Call this while the state is being saved or replaced, so that a fault can hit the node then. */
void sim_witness_state(struct sim_node *node);

void sim_witness_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns);
void sim_witness_transfer(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                          int error);
void sim_witness_trouble(void *context, int system_errno, const char *what);
void sim_witness_trace(void *context, const struct decree_trace *trace);
void sim_witness_record(void *context, const struct decree_record *record);

/* Reports that the node decides the slot, and applies its command. */
void sim_witness_command(struct sim_node *node, decree_slot slot,
                         const struct decree_command *command);

/* Returns true if the decision is a wake-up of the application's machine. The engine reports that as an empty
 * command. */
bool sim_witness_is_wake_up(const struct sim_node *node, const struct decree_command *command);

#endif
