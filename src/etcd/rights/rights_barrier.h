/* SPDX-License-Identifier: MIT */
/* rights_barrier.h -- holds a request until this member knows the cluster's users and roles.
 *
 * The member knows them once a linearizable read has completed. All waiting calls share one read
 * at a time, so a flood of unauthorized calls does not fill the node's queue. A read needs a
 * leader, so a wait may also end in other ways, which enum rights_wait lists.
 */
#ifndef DECREE_ETCD_RIGHTS_BARRIER_H
#define DECREE_ETCD_RIGHTS_BARRIER_H

#include "backend.h"
#include "grpc.h"
#include "method_table.h"

struct rights_barrier {
    struct tasks *tasks;
    struct task turn, check; /* `check` polls while calls wait */
    struct backend *backend;
    struct list_link waiters; /* oldest first */
    uint64_t reads_begun, read_done;
    bool is_reading;
    /* When this member was last seen to be up to date with a quorum. */
    uint64_t level_ms;
};

/* Initializes the barrier. Its memory must stay valid until the backend has completed all
 * operations. */
void rights_barrier_init(struct rights_barrier *barrier, struct tasks *tasks,
                         struct backend *backend);

/* Makes a request wait until this member knows the current users and roles, and returns true. The
 * call is then tried again later, or fails. Returns false if the request has waited already, or
 * need not wait. */
bool rights_barrier_holds(struct rights_barrier *barrier, struct grpc_call *call,
                          enum rights_wait wait);

/* Returns true if this member is being repaired, waits for other founders, or has not caught up
 * since it joined. */
bool rights_barrier_is_rebuilding(struct backend *backend);

/* Returns true if the call is waiting at the barrier. The handler of a stream checks this,
 * because the stream may be woken for another reason, and must not take a request while it
 * waits. */
bool rights_barrier_has(const struct grpc_call *call);

/* Returns true if the request has waited, and its linearizable read has completed. */
bool rights_barrier_has_read(const struct grpc_call *call);

/* Call this when a stream has taken a request, so that its next request can wait again. */
void rights_barrier_reset(struct grpc_call *call);

/* Closes the barrier. Call it when all calls have ended. */
void rights_barrier_close(struct rights_barrier *barrier);

#endif
