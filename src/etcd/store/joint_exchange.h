/* SPDX-License-Identifier: MIT */
/* joint_exchange.h -- one stream (machine_exchange.h) for the store and for a machine beside it, which is saved whole.
 *
 *     hint      empty; or a byte, 0 for a state and 1 for a part, and then the store's hint
 *     a state   portions of the other machine, each behind its size in 4 bytes, little-endian; 4 zeros; the store's stream
 *     a part    the store's stream
 *
 * The other machine changes over in the same call as the store, so it must find its errors in load_next.
 */
#ifndef DECREE_ETCD_JOINT_EXCHANGE_H
#define DECREE_ETCD_JOINT_EXCHANGE_H

#include "engine.h"

struct joint_exchange {
    struct machine_exchange store; /* with its context */
    struct decree_machine other;   /* only the functions that save and load */
    /* Begins a local checkpoint of both. */
    void *(*local_begin)(void *owner);
    void *owner;
};

/* joint is borrowed. */
struct machine_exchange joint_exchange_port(struct joint_exchange *joint);

#endif
