/* SPDX-License-Identifier: MIT */
/* sim_exchange.h -- implements machine_exchange.h for the machine of sim_state.h.
 *
 * Its saved state only grows at its end. So the hint is the size of the receiver's state, and the stream has the rest.
 * All calls work in portions of any size, and make the engine wait now and then.
 */
#ifndef DECREE_SIM_EXCHANGE_H
#define DECREE_SIM_EXCHANGE_H

#include "machine_exchange.h"

/* The context is the struct sim_node. */
struct machine_exchange sim_exchange(void);

#endif
