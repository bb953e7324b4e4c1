/* SPDX-License-Identifier: MIT */
/* joint_exchange.h -- transfers the store and a second state machine in one stream (machine_exchange.h). The second
 * machine is always saved whole.
 *
 * The receiver's hint is empty, or is one byte followed by the store's own hint. That byte says what to send:
 *
 *     0  a state   the second machine's state, then 4 zero bytes, then the store's stream
 *     1  a part    only the store's stream
 *
 * The second machine's state comes in portions. Each portion follows its size, which has 4 bytes, little-endian.
 *
 * Both machines switch to their new states in one call, so the second machine's switch must not fail. It must
 * detect all errors earlier, in load_next.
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
