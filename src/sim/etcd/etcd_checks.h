/* SPDX-License-Identifier: MIT */
/* etcd_checks.h -- the checkers of `decree sim --etcd`. They hold what clients and members show against the model.
 *
 *     txns      check_txns.c      each answer is that of the model, at one step during its call
 *     rights    check_txns.c      the caller had the rights at that step; a refusal has a reason
 *     watches   check_watches.c   a watch gets exactly the model's changes, in order, and its marks are true
 *     leases    check_leases.c    no lease ends before a promised time, or long after it
 *               check_lessors.c   a leader has its proofs, and counts no pause
 *     locks     check_locks.c     the winner has the oldest key, and keeps it; an observer gets its values
 *     hashes    check_hashes.c    members that have made the same steps have the same store
 *     restores  check_restores.c  a restored snapshot or backup equals the history at its moment
 *     reports   client_inspector.c and client_registers.c: the other services answer truly
 *     replicas  etcd_replicas.c   nodes without data found no second cluster, and join again
 *     margin    etcd_outage.c     the judge of all diagnoses tells the truth about an outage
 *     recovery  etcd_recovery.c   only the recovered cluster takes writes
 *
 * The order of the log is the witness of strict serializability, so no checker has to search for an order. A call may
 * take effect at any step from its floor to the last step at its answer. The floor is the last step that any member
 * had made when the call began; for a serializable call, it is that of the call's own member.
 */
#ifndef DECREE_SIM_ETCD_CHECKS_H
#define DECREE_SIM_ETCD_CHECKS_H

#include "model_store.h"
#include "network.h"
#include "verdict.h"
#include "world.h"

#define CHECK_LOCK_PREFIX 'a' /* the first byte of the keys of locks, and of no other key */

struct check_call {
    const struct model_op *op;
    struct model_caller caller;
    size_t floor;
    uint64_t sent_ns;
    unsigned node;
    size_t own_step;   /* that this node had made then */
    uint64_t awake_ms; /* of its lessor then */
};

struct check_lessor {
    uint64_t clock_ms, awake_ms; /* the node's; the same without pauses */
    uint64_t asked_ms, asked_ns; /* of its last read */
    uint64_t proven_ns,
        quickly_proven_ns; /* when the last read began that has ended; that was also quick */
};

struct etcd_checks {
    struct model model;
    struct world *world;
    struct verdict *verdict;
    uint64_t skew;     /* of the members' clocks, per million */
    uint64_t slack_ns; /* that a healthy cluster may need to end a lease */
    uint64_t
        steady_ns; /* since then the cluster is healthy and has one leader; UINT64_MAX: not now */
    uint64_t crowded_ns; /* when a member last had no room for a command */
    bool server_compacts;
    struct check_lessor lessors[SIM_NODES_MAX + 1]; /* by node */
    struct open_write *writes; /* offered, and neither in the log nor refused */
    size_t write_count;
    int64_t *renewed_ids; /* of all leases that a client has ever tried to renew */
    size_t renewed_count;
    struct model_pair *held; /* the keys of locks that clients hold */
    size_t held_count;
    struct store_sums *sums; /* by step */
    size_t sum_count;
};

void etcd_checks_init(struct etcd_checks *checks, struct world *world, struct verdict *verdict);
void etcd_checks_release(struct etcd_checks *checks);

/* The first member applies this command of a node: the model makes a step, and all checkers look at it. */
void etcd_checks_step(struct etcd_checks *checks, uint64_t slot, unsigned node, const uint8_t *data,
                      size_t size);

/* Fails the verdict and stops the world. */
__attribute__((format(printf, 3, 4))) void etcd_checks_fail(struct etcd_checks *checks,
                                                            const char *checker, const char *format,
                                                            ...);

/* The world's time in which the fastest clock counts so many milliseconds; and the slowest. */
uint64_t check_at_least_ns(const struct etcd_checks *checks, int64_t ms);
uint64_t check_at_most_ns(const struct etcd_checks *checks, int64_t ms);

/* ---- check_txns.c ---- */

/* Returns false if another user has an equal write under way. The client must not send it then, because the log
 * could not show whose it is. */
bool check_write_offered(struct etcd_checks *checks, const struct check_call *call);

/* result: a text as model_store.h makes it. */
void check_answered(struct etcd_checks *checks, const struct check_call *call, const char *result);

/* The member says that the call has no effect. is_denied: because the user lacks a permission. */
void check_refused(struct etcd_checks *checks, const struct check_call *call, bool is_denied);

void check_txns_step(struct etcd_checks *checks);

/* ---- check_watches.c ---- */

struct check_watch {
    const char *key, *end;
    bool no_put, no_delete, prev_kv, progress_notify, fragment;
    int64_t next;           /* it has all earlier revisions; 0: it begins when it is created */
    size_t part;            /* events of the next revision that have come in fragments */
    int64_t offered;        /* its member has rested at this revision, so it lacks none up to it */
    struct check_call call; /* that has created it; the floor is its member's */
};

struct check_event {
    struct model_pair pair, previous; /* previous.key is NULL if there is none */
};

/* revision is always that of the response's header. */
void check_watch_created(struct etcd_checks *checks, struct check_watch *watch, int64_t revision);
void check_watch_events(struct etcd_checks *checks, struct check_watch *watch, int64_t revision,
                        const struct check_event *events, size_t count, bool is_fragment);
void check_watch_progress(struct etcd_checks *checks, struct check_watch *watch, int64_t revision);
void check_watch_compacted(struct etcd_checks *checks, const struct check_watch *watch,
                           int64_t compacted);

/* The watch was refused for want of a permission. Its stream began at this step of its member. */
void check_watch_denied(struct etcd_checks *checks, const struct check_watch *watch, size_t floor);

/* The client reads, and its member rests at this revision: no event may be missing. */
void check_watch_complete(struct etcd_checks *checks, const struct check_watch *watch,
                          int64_t revision);

/* ---- check_leases.c ---- */

/* A renewal of the lease is sent or answered, so it may live longer. */
void check_lease_touched(struct etcd_checks *checks, int64_t id);

/* The answers to a grant and to a renewal. seconds is 0 if the member finds no such lease. */
void check_lease_granted(struct etcd_checks *checks, const struct check_call *call, int64_t id);
void check_lease_renewed(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                         int64_t seconds);

/* The answer to a question. left is -1 if there is no such lease. keys: each after a space; NULL: not asked for. */
void check_lease_told(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                      int64_t left, int64_t granted, const char *keys);
void check_leases_listed(struct etcd_checks *checks, const struct check_call *call,
                         const int64_t *ids, size_t count);

void check_leases_step(struct etcd_checks *checks);

/* Looks for leases that are overdue. Returns the number of leases. */
size_t check_leases_end(struct etcd_checks *checks);

/* ---- check_lessors.c ---- */

/* The node runs now. This precedes the next four, and each turn of its services. */
void check_lessor_runs(struct etcd_checks *checks, unsigned node, uint64_t clock_ms);

/* It is the first to apply the last step; it proposes an expiry; its lessor begins a read; that read ends. */
void check_lessor_step(struct etcd_checks *checks, unsigned node);
void check_lessor_expires(struct etcd_checks *checks, unsigned node, int64_t id);
void check_lessor_asks(struct etcd_checks *checks, unsigned node);
void check_lessor_is_proven(struct etcd_checks *checks, unsigned node);

/* The two answers to a renewal. */
void check_lessor_renews(struct etcd_checks *checks, const struct check_call *call,
                         struct model_lease *lease);
void check_lessor_misses(struct etcd_checks *checks, const struct check_call *call, int64_t id);

/* Returns a lease whose time may be up at this node, or 0. */
int64_t check_lessor_find_due(const struct etcd_checks *checks, unsigned node);

/* ---- check_locks.c ---- */

/* call->op names the range of the lock's keys. revision is 0 if the answer does not say when the call has won. */
void check_lock_won(struct etcd_checks *checks, const struct check_call *call, const char *key,
                    int64_t revision);
void check_lock_released(struct etcd_checks *checks, const char *key);
void check_locks_step(struct etcd_checks *checks);

/* A Proclaim was answered with this revision. wanted has the key, the revision that made it, and the value. */
void check_proclaimed(struct etcd_checks *checks, const struct check_call *call,
                      const struct model_pair *wanted, int64_t revision);

struct check_observer {
    struct check_call call; /* its op names the range of the election's keys */
    struct model_pair last; /* that it has got; the key is NULL at first */
    uint64_t reads_since_ns;
};

void check_observed(struct etcd_checks *checks, struct check_observer *observer,
                    const struct model_pair *pair);

/* The observer reads. Its member rests at this revision; a steady cluster must have told it within this time. */
void check_observer_complete(struct etcd_checks *checks, const struct check_observer *observer,
                             int64_t revision);
void check_observer_knows(struct etcd_checks *checks, const struct check_observer *observer,
                          uint64_t patience_ns);

/* ---- check_hashes.c ---- */

/* A member has made this step, with this result. */
void check_applied(struct etcd_checks *checks, unsigned node, size_t step,
                   const struct kv_result *result);

/* Reads the whole store of a member that has made this step. */
void check_store(struct etcd_checks *checks, unsigned node, size_t step, const struct kv *kv);

/* Whether a store has the model's keys of a revision; its leases after a step. The model has the remaining times only of its last
 * step. */
bool check_has_keys(struct model *model, const struct kv *kv, int64_t revision);
bool check_has_leases(const struct model *model, size_t step, const struct kv *kv, bool with_times);

/* ---- check_restores.c ---- */

/* The store was restored from a snapshot that this call has saved. */
void check_snapshot_restored(struct etcd_checks *checks, const struct check_call *call,
                             const struct kv *kv);

/* The store was restored from a backup, up to this revision. is_exact: a follower saw that revision happen, so users and leases
 * count too. */
void check_backup_restored(struct etcd_checks *checks, const struct kv *kv, int64_t revision,
                           bool is_exact);

#endif
