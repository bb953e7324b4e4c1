/* SPDX-License-Identifier: MIT */
/* joint_exchange.h -- transfers the store and a second state machine in one stream (machine_exchange.h). The second
 * machine is always saved whole.
 *
 *     hint      empty; or a byte, 0 for a state and 1 for a part, and then the store's hint
 *     a state   portions of the other machine, each behind its size in 4 bytes, little-endian; 4 zeros; the store's stream
 *     a part    the store's stream
 *
 * The other machine switches to its new state in the same call as the store, so it must detect all errors earlier, in
 * load_next.
 */
#ifndef DECREE_ETCD_JOINT_EXCHANGE_H
#define DECREE_ETCD_JOINT_EXCHANGE_H

#include "engine.h"

struct joint_exchange {
    struct machine_exchange store; /* has its own context */
    /* The second state machine. Only its functions for saving and loading are used. */
    struct decree_machine other;
    /* Begins a local checkpoint of both machines. */
    void *(*local_begin)(void *owner);
    void *owner;
};

/* Returns the machine_exchange for both machines. joint is borrowed. */
struct machine_exchange joint_exchange_port(struct joint_exchange *joint);

#endif
