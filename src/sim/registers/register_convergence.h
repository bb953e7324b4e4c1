/* SPDX-License-Identifier: MIT */
/* register_convergence.h -- when all nodes are healed, each gets every version that a client has seen, without
 * any request. Status must not show that too early: the check is made as soon as all nodes report that no member
 * is behind. A deleted version must be gone everywhere by then.
 */
#ifndef DECREE_SIM_REGISTER_CONVERGENCE_H
#define DECREE_SIM_REGISTER_CONVERGENCE_H

#include "register_clients.h"

/* The clients are stopped. Does nothing in a stopped world, or without a roster: only greetings start a catch-up. */
void register_convergence_await(struct register_clients *clients);

#endif
