/* SPDX-License-Identifier: MIT */
/* read_shares.h -- shares the loop among the clients that read.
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
    uint64_t short_turn_ns; /* the budget of a turn while clients write */
    uint64_t left_ns;       /* the rest of this turn's budget */
};

/* short_turn_ns scales the budgets, for the simulator. 0 selects the default. */
void read_shares_init(struct read_shares *shares, const struct services *services,
                      uint64_t short_turn_ns);
void read_shares_release(struct read_shares *shares);

/* Renews the budget. Call it in each turn, before the tasks run. */
void read_shares_turn(struct read_shares *shares);

/* Calls grpc_answer_in_turn(), now or when it is the call's turn. */
void read_shares_answer(struct grpc_call *call, void (*answer)(struct grpc_call *call));

#endif
