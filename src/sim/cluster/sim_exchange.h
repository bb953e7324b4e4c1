/* SPDX-License-Identifier: MIT */
/* sim_exchange.h -- sends the state of sim_state.h to a peer as a stream, by implementing
 * machine_exchange.h.
 *
 * Its saved state only grows at its end. So the hint is the size of the receiver's state, and the stream has the rest.
 * All calls work in portions of any size, and make the engine wait now and then.
 */
#ifndef DECREE_SIM_EXCHANGE_H
#define DECREE_SIM_EXCHANGE_H

#include "machine_exchange.h"

/* Returns the functions of the exchange. Their context is the struct sim_node. */
struct machine_exchange sim_exchange(void);

#endif
