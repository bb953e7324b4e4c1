/* SPDX-License-Identifier: MIT */
/* write_shares.h -- shares the log among clients, so that a greedy one does not hold up the others.
 *
 *     a light connection's write -----------------------------------> the log
 *     a heavy connection's write --> fair_queue --> write_window ---> the log
 *
 * The log has one order, so a small write cannot pass megabytes that were proposed before it. The
 * megabytes must therefore wait before they are proposed. A connection is *heavy* while it has many
 * bytes of writes open, or is one of many such connections of a client. The server's own commands, such
 * as renewals of leases, never wait here.
 *
 * A narrow window costs throughput, so the window widens if the log is busy with heavy clients only.
 * A member that
 * serves a light client while the log is busy proposes a *plea*. Each member that applies the plea
 * narrows its window for a while. So it does not matter at which member the greedy client is.
 *
 * A plea is a command that revokes the lease 0. That lease never exists, so a plea changes nothing in the
 * store, also at members of earlier releases.
 */
#ifndef DECREE_ETCD_WRITE_SHARES_H
#define DECREE_ETCD_WRITE_SHARES_H

#include "services.h"
#include "write_window.h"

struct write_shares {
    const struct services *services;
    uint64_t light_bytes; /* A connection with more bytes of open writes is heavy. */
    struct fair_queue queue;
    struct write_window window;
    struct task serving, pleading;
    uint64_t pleas;           /* backend.pleas, as of the last turn */
    uint64_t last_plea_ms;    /* 0: no plea has come since the log became busy */
    uint64_t next_plea_ms;    /* No further plea is needed before this time. */
    uint64_t narrow_until_ms; /* 0: the window is wide */
    bool is_pleading;         /* This member's plea is under way. */
    /* When the present measurement of the log's load began, and the cost of all commands until then. */
    uint64_t measured_ms, measured_cost;
    uint64_t busy_until_ms; /* The log counts as busy until this time. */
    /* The writes in the queue wait between these times, even if the window is open. */
    uint64_t rest_began_ns, rest_until_ms;
};

/* light_bytes scales all limits, so that the simulator's small loads reach them. 0 selects the
 * default. */
void write_shares_init(struct write_shares *shares, const struct services *services,
                       uint64_t light_bytes);
void write_shares_release(struct write_shares *shares);

/* Follows the commands that were applied. Call it in each turn. */
void write_shares_turn(struct write_shares *shares);

/* Returns true if a call may propose its command now. Otherwise the call waits, and its handler
 * returns 0 without an answer. The handler gets the request again when it is the call's turn. */
bool write_shares_admit(struct grpc_call *call, const struct command *command);

/* Call this if the backend has no room for the command of an admitted call. Returns true if the call
 * now waits for its turn. Otherwise the calls in the queue would take all room that becomes free. */
bool write_shares_hold(struct grpc_call *call);

/* Reports whether the backend has taken the command of an admitted call. */
void write_shares_offered(struct grpc_call *call, bool is_taken);

/* Reports that the backend has completed the command, even if the client has gone. */
void write_shares_done(struct grpc_call *call);

/* Reports a call that needs the log to be quick, such as a read. If its connection is light and the
 * log is busy, the member proposes a plea. */
void write_shares_note_neighbour(const struct grpc_call *call);

#endif
