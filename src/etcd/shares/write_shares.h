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
 * A member that serves a light client while the log is busy proposes a *throttle request*. Each member that
 * applies the throttle request narrows its window for a while. So it does not matter which member the greedy
 * client is connected to.
 *
 * A throttle request is a command that revokes the lease 0. That lease never exists, so a throttle request changes nothing in the
 * store.
 */
#ifndef DECREE_ETCD_WRITE_SHARES_H
#define DECREE_ETCD_WRITE_SHARES_H

#include "services.h"
#include "write_window.h"

struct write_shares {
    const struct services *services;
    /* A connection whose unfinished writes exceed this many bytes counts as heavy, and its writes
     * must queue. */
    uint64_t light_bytes;
    struct fair_queue queue;
    struct write_window window;
    struct task serving, proposing;
    /* The value of backend.throttles in the last turn. A throttle request is a command that asks all members to
     * slow down their heavy connections. */
    uint64_t throttles;
    /* When the last throttle request was applied, or 0 if none was since the log became busy. */
    uint64_t last_throttle_ms;
    uint64_t next_throttle_ms; /* This member proposes no throttle request before this time. */
    /* Until this time, `window` is kept small to protect light clients. It is 0 while the window is
     * wide. */
    uint64_t narrow_until_ms;
    bool is_proposing; /* This member has proposed a throttle request that is not completed yet. */
    /* The log's load is measured in intervals. These are the start of the current interval, and the
     * total cost of the commands that were applied before it. */
    uint64_t measured_ms, measured_cost;
    uint64_t busy_until_ms; /* The log counts as busy until this time. */
    /* The start and the end of a pause after a very large write. Queued writes wait during the
     * pause, even if the window has room. */
    uint64_t rest_began_ns, rest_until_ms;
};

/* light_bytes is the size of unfinished writes above which a connection counts as heavy. 0 selects
 * the default. The other limits are multiples of it, so a small value lets the simulator's small
 * loads reach them. */
void write_shares_init(struct write_shares *shares, const struct services *services,
                       uint64_t light_bytes);
void write_shares_release(struct write_shares *shares);

/* Narrows or widens the window for heavy writes, according to the log's load and to the throttle requests that
 * were applied. Call it in each turn. */
void write_shares_turn(struct write_shares *shares);

/* Returns true if a call may propose its command now. Otherwise the call waits, and its handler
 * returns 0 without an answer. The handler gets the request again when it is the call's turn.
 * `takes_room` says that the command may add data. */
bool write_shares_admit(struct grpc_call *call, const struct command *command, bool takes_room);

/* Call this if the backend has no room for the command of an admitted call. If other calls are
 * queued, this call joins them, and the result is true. Outside of the queue it would starve,
 * because the queued calls would take all room that becomes free. */
bool write_shares_hold(struct grpc_call *call);

/* Reports whether the backend has taken the command of an admitted call. */
void write_shares_offered(struct grpc_call *call, bool is_taken);

/* Reports that the backend has completed the command, even if the client has gone. Only an
 * applied command shows that the queue moves, so waiting calls time out without a quorum. */
void write_shares_done(struct grpc_call *call, bool is_applied);

/* Reports a call that suffers when the log is slow, such as a read. If the log is busy and the
 * call's connection is not heavy itself, the member proposes a throttle request, which asks all members to slow
 * down their heavy connections. */
void write_shares_note_neighbour(const struct grpc_call *call);

#endif
