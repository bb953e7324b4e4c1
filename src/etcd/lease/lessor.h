/* SPDX-License-Identifier: MIT */
/* lessor.h -- keeps the time of leases. The leader's lessor decides that a lease has ended, and
 * proposes a command that revokes it.
 *
 *     applied commands --> granted, renewed, revoked       on every member
 *     keep-alive       --> lessor_renew() --> done()       on any member
 *     lease_renew 0, lease_expire --> the log              by the leader
 *
 * Leading. Only the leader's clock counts. A new leader first puts a lease_renew of id 0 into the log.
 * That makes void all commands about leases that an earlier leader still has under way. The new leader
 * then gives each lease the remaining time of its last checkpoint (see below), or its full time if it
 * has none. That is never less than the client was promised.
 *
 * Proofs. Before the lessor renews leases, or lets them expire, a linearizable read proves that this
 * member still leads. One read serves all renewals and expiries that wait for it, and all renewals of
 * the next 50 ms. Another member may become the leader while the read is under way. Three rules make
 * that safe:
 *
 * - A new leader gives every lease 250 ms of extra time.
 * - If the read took longer than 250 ms, the renewals that waited for it go through the log.
 * - An expiry carries kv_lease_stamp(). So it is void if another member has renewed the lease in the
 *   log meanwhile.
 *
 * Pauses. The lessor's clock advances by at most half a second between two turns. So if the leader
 * was stopped, frozen or slow, leases do not expire because of that pause.
 *
 * Renewing. The leader usually just moves the deadline, and writes nothing, so keep-alives are cheap.
 * But if the lease has a checkpoint, or one may be under way, the renewal must cancel that checkpoint,
 * and so is a command in the log (lease_renewals).
 *
 * Followers. Any other member sends its renewals to the leader in a message, and the leader treats them
 * as its own. The follower reports the answer when it has applied as much as the leader had, so that it
 * knows the caller's rights. If the leader cannot be told, changes, or does not answer soon, the renewals
 * become a command, which any leader sees when it is applied. A member has only one batch of renewals
 * under way, and collects new ones for the next.
 *
 * Checkpoints. A checkpoint is a command with which the leader records the remaining time of leases.
 *
 * - A lease gets one when half of its time has passed since its last renewal or checkpoint, and at
 *   least once a minute. Clients renew after a third of the time, so active leases cost no log entries.
 * - A new leader also writes one after two seconds for each lease that nobody renews, and again each
 *   time that its time in office has doubled. So such a lease ends however often leaders change, if
 *   each leads for some seconds.
 * - Before a leader hands over or stops, it writes checkpoints of all leases, so that the next leader
 *   does not extend them.
 *
 * When a leader dies, a lease is extended by the time since its last checkpoint. That is at most half
 * of its remaining time, and at most half of the time that the dead leader has led. Like an expiry, a
 * checkpoint carries a stamp. It is void if it comes from an earlier leader, or if the leader wrote it
 * without knowing of a renewal.
 *
 * Questions. Only the leader knows how much time a lease has left. Any other member asks it in a
 * message. If that fails as above, it asks through the log (lease_question). The leader then answers with
 * a checkpoint, which all members read.
 */
#ifndef DECREE_ETCD_LESSOR_H
#define DECREE_ETCD_LESSOR_H

#include "backend.h"
#include "linked_list.h"
#include "tasks.h"

struct lessor;

/* A request to renew a lease. The caller owns this struct, and keeps it until done() is called. */
struct lease_renewal {
    struct list_link link, age_link;
    struct lessor *lessor;
    uint64_t since_ms;
    int64_t id;
    bool is_errand; /* A follower has sent it, so it is not sent on. */
    /* This is called once, later, with the error 0, NOMEM, TOO_LARGE or LOST. seconds is the
     * granted time, or 0 if the lease does not exist. */
    void (*done)(struct lease_renewal *renewal, int error, int64_t seconds);
    /* Called at most once, when the renewal exceeds the request timeout. done() is still called
     * later. */
    void (*late)(struct lease_renewal *renewal);
};

/* This error means that the request has taken too long. All other errors are negative. */
#define LESSOR_LATE 1

/* A request for the time that a lease has left. The caller owns this struct, and keeps it until
 * done() is called. */
struct lease_question {
    struct list_link link;
    int64_t id;
    uint64_t since_ms;
    /* The leader that has got a message with the request, or 0; that message's number, and the
     * request's place in it. */
    uint64_t told_id, number;
    size_t index;
    bool is_answered;
    int64_t seconds; /* the leader's answer to that message */
    /* When the request was last sent to the leader through the log, or 0 if it never was. */
    uint64_t asked_ms;
    uint64_t event_count; /* the lessor's event_count at that time */
    /* This is called once, later, with the error 0, LESSOR_LATE or LOST. seconds is -1 if the lease
     * does not exist. */
    void (*done)(struct lease_question *question, int error, int64_t seconds);
};

/* Makes a lessor. The backend and the tasks are borrowed, and the backend reports leases to the
 * lessor from now on. seed is for its hash table, and late_ms is how long a request may take.
 * Returns NULL when out of memory. */
struct lessor *lessor_new(struct backend *backend, struct tasks *tasks, uint64_t seed,
                          uint32_t late_ms);

/* Does the due work on renewals, expiries and lease checkpoints. Call it after a turn of the
 * backend, and not in its completions. */
void lessor_turn(struct lessor *lessor);

/* Begins to renew a lease. The caller has set id, done and late. */
void lessor_renew(struct lessor *lessor, struct lease_renewal *renewal);

/* Asks how much time a lease has left. The caller has set id and done. If the lessor is closing,
 * done is called at once. */
void lessor_ask(struct lessor *lessor, struct lease_question *question);

/* Begins to write the remaining time of all leases into the log, before another member takes over.
 * Does nothing unless this member leads. */
void lessor_checkpoint_all(struct lessor *lessor);

/* Works like lessor_checkpoint_all(), and is called before a snapshot. It skips a lease whose
 * time in the log exceeds its real remaining time by at most a second. So two snapshots in quick
 * succession are equal. */
void lessor_checkpoint_stale(struct lessor *lessor);

/* Returns true until the remaining times that lessor_checkpoint_all() or lessor_checkpoint_stale()
 * has begun to write are all in the log, or the log has taken none for a second. */
bool lessor_awaits_checkpoints(const struct lessor *lessor);

/* Returns when the lease ends, by this member's own clock. The result is only good for comparing
 * leases. */
uint64_t lessor_ends_ms(const struct lessor *lessor, int64_t id);

/* Begins to close the lessor. Renewals that wait in the lessor end with LOST. Renewals that are
 * already proposed end when the backend completes them. With may_wait, a leader first writes
 * checkpoints of all leases; see lessor_awaits_checkpoints(). May be called again. */
void lessor_close(struct lessor *lessor, bool may_wait);
bool lessor_is_closed(const struct lessor *lessor);

/* Frees the lessor. It must be closed or have had no request, and the backend must have completed
 * all its operations. Does nothing with NULL. */
void lessor_free(struct lessor *lessor);

#endif
