/* SPDX-License-Identifier: MIT */
/* replica_admit.h -- lets the leader admit a replica (replica_plan.h). When a replica asks to
 * join, the leader sends GET /roster back to it, and then proposes the change of members. */
#ifndef DECREE_IO_REPLICA_ADMIT_H
#define DECREE_IO_REPLICA_ADMIT_H

#include "host.h"
#include "replica_call.h"

struct replica_admission {
    struct replica_admitter *admitter;
    /* The change of members that would add the replica. It is NULL except while the leader sends
     * GET /roster to the replica, or adds the replica. */
    struct roster_change *change;
    uint64_t due_ms;    /* queries before this time are ignored */
    uint64_t logged_ms; /* when the last refusal was logged, or 0 */
};

/* If this struct is all zero, it admits nobody. */
struct replica_admitter {
    struct host *host;
    const struct logger *logger;
    struct replica_caller caller;
    struct replica_admission admissions[DECREE_MEMBERS_MAX];
};

/* Starts to admit replicas. All arguments are borrowed, and the struct must stay until the host has
 * closed. */
void replica_admitter_open(struct replica_admitter *admitter, uv_loop_t *loop, struct host *host,
                           const struct replicas *replicas, struct tls_context *tls,
                           const struct logger *logger);
void replica_admitter_close(struct replica_admitter *admitter);

/* Takes the query string of a GET /roster, in which a replica may ask to join. */
void replica_admitter_on_query(struct replica_admitter *admitter, const char *query, size_t size);

#endif
