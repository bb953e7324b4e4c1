/* SPDX-License-Identifier: MIT */
/* member_exchange.h -- implements machine_exchange.h for all state machines of a server. The
 * store keeps its data in files of its own. The other machines have no files, so every
 * checkpoint and every state transfer contains their whole state. */
#ifndef DECREE_SERVER_MEMBER_EXCHANGE_H
#define DECREE_SERVER_MEMBER_EXCHANGE_H

#include "joint_exchange.h"
#include "kv_backend.h"
#include "machines.h"

struct member_exchange {
    const struct machines *all;
    /* The same machines as `all`, except that saving the store makes a local checkpoint
     * (machine_exchange.h). */
    struct machines local;
    struct machines others; /* all machines but the store */
    struct joint_exchange joint;
};

/* Returns the functions that transfer the state of all machines. Call this after all machines are
 * added. The three arguments are borrowed. */
struct machine_exchange member_exchange_init(struct member_exchange *exchange,
                                             const struct machines *machines,
                                             struct kv_backend *store);

#endif
