/* SPDX-License-Identifier: MIT */
/* sim_exchange.h -- sends the state of sim_state.h to a peer as a stream, by implementing
 * machine_exchange.h.
 *
 * That state only grows at its end. So the receiver sends the size of its own state as its hint,
 * and the stream has the rest. All calls work in portions of any size, and make the engine wait now
 * and then.
 */
#ifndef DECREE_SIM_EXCHANGE_H
#define DECREE_SIM_EXCHANGE_H

#include "machine_exchange.h"

/* Returns the functions that stream a node's state. Their context is the struct sim_node. */
struct machine_exchange sim_exchange(void);

#endif
