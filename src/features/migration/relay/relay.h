/* SPDX-License-Identifier: MIT */
/* relay.h -- the gate of a member during a migration: it passes the calls of clients on to etcd, or holds them.
 *
 *     admit --> the store serves --------------------------------------------------> the method's handler
 *           \-> a passage: waits while nobody serves -> a linearizable read -> etcd     ^
 *                      \------------------ the store serves by now ---------------------/
 *
 * The read shows that etcd still had the data after the call arrived. So a member that has missed the cut-over never returns
 * old data from etcd. A call that etcd refuses because of the fence has done nothing; it waits, and goes to the side that serves
 * next. Streams end at each cut-over, and their clients resume them.
 */
#ifndef DECREE_ETCD_RELAY_H
#define DECREE_ETCD_RELAY_H

#include "relay_port.h"
#include "services.h"

struct relay {
    const struct services *services;
    struct grpc_server *calls;
    struct relay_port port;
    struct list_link passages;
    size_t queued_bytes; /* answers of etcd that clients have not taken */
    unsigned questions;  /* of hearings, under way to etcd */
    uint64_t asked_ms,
        answered; /* of etcd's users: the last question, and the answer as of the last turn */
    bool refuses_any_token; /* etcd does so while its authentication is off; see pick_proof() */
    /* Of the migration, as of the last turn: */
    uint64_t attempt, order, delay_ms;
    bool is_active; /* calls have to pass relay_takes() */
    bool has_local_streams;
};

/* services and calls are borrowed; port is copied. Errors: NOMEM. */
int relay_init(struct relay *relay, const struct services *services, struct grpc_server *calls,
               const struct relay_port *port);

/* To be called after each turn of the backend, before watches see the store. */
void relay_turn(struct relay *relay);

/* For admit(), while is_active. Returns true if the call now has the relay as its handler, and needs no further admission. */
bool relay_takes(struct relay *relay, struct grpc_call *call);

/* Likewise. Returns true, after it has answered the call, if that asks for a snapshot of a copy that is partial or old. */
bool relay_refuses_snapshot(const struct relay *relay, struct grpc_call *call);

/* Ends all calls that it has, before the tasks stop. */
void relay_stop(struct relay *relay);

#endif
