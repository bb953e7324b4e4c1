/* SPDX-License-Identifier: MIT */
/* sim_state.h -- the state that a simulated node saves in checkpoints and loads from them: all decisions
 * so far.
 *
 * A real machine saves less. But so a node that loads a state shows each decision to the checkers again,
 * and they need no second way to judge: whatever a checkpoint lacks or has too much is found as if the
 * node had decided it.
 */
#ifndef DECREE_SIM_STATE_H
#define DECREE_SIM_STATE_H

#include <decree/node.h>

struct sim_node;

struct sim_state {                    /* all zero: empty */
    struct decree_command *decisions; /* by slot, from 1 at index 0; with references */
    size_t count, capacity;
};

void sim_state_release(struct sim_state *state);

/* The node hands out the next decision. */
void sim_state_add(struct sim_state *state, const struct decree_command *command);

/* The machine of a node, with the functions that save and load. */
struct decree_machine sim_state_machine(struct sim_node *node);

#endif
