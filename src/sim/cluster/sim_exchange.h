/* SPDX-License-Identifier: MIT */
/* sim_exchange.h -- sends the state of sim_state.h to a peer as a stream, by implementing
 * machine_exchange.h.
 *
 * That state only grows at its end. So the receiver's hint to the sender is the size of the
 * state that it already has, and the sender sends the rest. The calls handle portions of random
 * sizes, and make the engine wait now and then.
 */
#ifndef DECREE_SIM_EXCHANGE_H
#define DECREE_SIM_EXCHANGE_H

#include "machine_exchange.h"

/* Returns the functions that stream a node's state. Their context is the struct sim_node. */
struct machine_exchange sim_exchange(void);

#endif
