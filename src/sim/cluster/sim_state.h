/* SPDX-License-Identifier: MIT */
/* sim_state.h -- the state that a simulated node saves in checkpoints and loads from them: all
 * decisions so far.
 *
 * A real state machine saves less. The full list lets a node that loads a checkpoint report each
 * decision to the checkers again, so checkpoints need no checker of their own. A missing or
 * extra command in a checkpoint shows up as a wrong decision.
 */
#ifndef DECREE_SIM_STATE_H
#define DECREE_SIM_STATE_H

#include <decree/node.h>

struct sim_node;

/* A zeroed struct is an empty state. */
struct sim_state {
    /* Slot 1 is at index 0. Each command holds a reference to its value. */
    struct decree_command *decisions;
    size_t count, capacity;
};

void sim_state_release(struct sim_state *state);

/* Appends the node's next decision. */
void sim_state_add(struct sim_state *state, const struct decree_command *command);

/* Returns the node's machine, with the functions that save and load. */
struct decree_machine sim_state_machine(struct sim_node *node);

#endif
