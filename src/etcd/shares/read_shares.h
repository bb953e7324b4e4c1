/* SPDX-License-Identifier: MIT */
/* read_shares.h -- divides the event loop's time fairly among the clients that read.
 *
 * One confirmation by the leader can release thousands of reads. If they were all answered at once,
 * everything else would wait for them. So each turn of the loop has a budget of time for reads. Those
 * beyond it wait in a fair queue, which charges each client the time that its reads take.
 */
#ifndef DECREE_ETCD_READ_SHARES_H
#define DECREE_ETCD_READ_SHARES_H

#include "services.h"

struct read_shares {
    const struct services *services;
    struct fair_queue queue;
    struct task serving;
    uint64_t short_turn_ns; /* the time that one turn may spend on reads while clients write */
    uint64_t left_ns;       /* the time that the current turn may still spend on reads */
};

/* short_turn_ns is the time that one turn may spend on reads while clients write. 0 selects the
 * default. Other values are for the simulator. */
void read_shares_init(struct read_shares *shares, const struct services *services,
                      uint64_t short_turn_ns);
void read_shares_release(struct read_shares *shares);

/* Resets the time that reads may take. Call it in each turn of the loop, before the tasks run. */
void read_shares_turn(struct read_shares *shares);

/* Calls answer() for a read. That happens at once if no other read waits and this turn
 * of the loop has time left. Otherwise the call first waits in the fair queue. */
void read_shares_answer(struct grpc_call *call, void (*answer)(struct grpc_call *call));

#endif
