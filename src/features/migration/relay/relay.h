/* SPDX-License-Identifier: MIT */
/* relay.h -- the relay, which passes the calls of a member's clients on to etcd during a migration,
 * or makes them wait.
 *
 *     admit -+-> decree's store serves -> the method's handler
 *            \-> a relayed call, which waits while nobody serves
 *                  +-> etcd serves -> a linearizable read of decree -> etcd
 *                  \-> decree's store serves by now -> the method's handler
 *
 * The linearizable read of decree shows that etcd was still in charge after the call arrived. So a
 * member that has missed the cut-over never returns old data from etcd. The cut-over makes etcd
 * refuse writes. A call that etcd refuses for that reason has done nothing; it waits, and goes to
 * the side that serves next. Streams end at each cut-over, and their clients resume them.
 *
 * When a member of etcd fails, a call goes to another one if that is safe: if etcd has surely not
 * begun it, if it only reads, or if it is a stream without an answer so far. Any other call ends as
 * UNAVAILABLE, as it would at that member. The client of a watch then resumes it after its last
 * revision, so no event is lost or doubled.
 */
#ifndef DECREE_MIGRATION_RELAY_H
#define DECREE_MIGRATION_RELAY_H

#include "relay_port.h"
#include "services.h"

struct relay {
    const struct services *services;
    struct service_hooks *hooks;
    struct grpc_server *calls;
    struct relay_port port;
    struct list_link relayed_calls;
    size_t queued_bytes; /* the size of etcd's answers that clients have not read yet */
    /* This many LeaseTimeToLive calls are under way to etcd, to check clients' rights for the keys
     * of a lease (rights_check.h). */
    unsigned questions;
    /* asked_ms is when the relay last asked for etcd's users. `answered` is the value that
     * relay_users.answered had in the relay's last turn. */
    uint64_t asked_ms, answered;
    /* etcd has refused the dummy token of pick_proof(), so the relay does not send that token
     * again. */
    bool refuses_any_token;
    /* These are copies of the fields of struct migration. Each turn compares them with the present
     * values, to notice changes. */
    uint64_t attempt, order, delay_ms;
    bool is_active; /* New calls are checked by relay_takes(). */
    bool has_local_streams;
    /* While writers are slowed, the next write may begin at this time; see MIGRATION_GAP. */
    uint64_t next_write_us;
    /* This is the longest time that a write has waited at this member because of a migration's
     * pause, since the operator's last order. */
    uint64_t paused_ms;
};

static inline struct relay *call_relay(const struct grpc_call *call)
{
    return call_services(call)->features[service_feature_place(&migration_services)];
}

#endif
