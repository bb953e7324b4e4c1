/* SPDX-License-Identifier: MIT */
/* etcd_checks.h -- the checkers of `decree sim --etcd`. They compare what clients and members see
 * with a model (model_store.h). The model makes one "step" for each command in the log.
 *
 *     txns      check_txns.c      each answer is that of the model, at one step during its call
 *     rights    check_txns.c      the caller had the rights at that step; a refusal has a reason
 *     watches   check_watches.c   a watch gets exactly the model's changes, in order, and true revisions
 *     leases    check_leases.c    no lease ends before a promised time, or long after it
 *               check_lessors.c   a leader proves that it leads, and expires no lease because of its own pause
 *     locks     check_locks.c     the winner has the oldest key, and keeps it; an observer gets the winner's values
 *     hashes    check_hashes.c    members that have made the same steps have the same store
 *     headers   etcd_client.c     a member's term never falls, and never exceeds that of all leaders
 *     restores  check_restores.c  a restored snapshot or backup equals the history at its moment
 *     reports   client_inspector.c and client_registers.c: the other services answer truly
 *     replicas  etcd_replicas.c   nodes without data join again, and never create a second cluster
 *     margin    etcd_outage.c     `decree diagnose` tells the truth about an outage
 *     recovery  etcd_recovery.c   only the recovered cluster takes writes
 *
 * The drills of drill.h have further checkers.
 *
 * The checkers test strict serializability against the order of the log, so none has to search for
 * an order. A call may take effect at any step from its "floor" to the last step before its answer.
 * The floor is the last step that any member had made when the call began. For a serializable call,
 * it is the last step that the called member had made.
 */
#ifndef DECREE_SIM_ETCD_CHECKS_H
#define DECREE_SIM_ETCD_CHECKS_H

#include "model_store.h"
#include "network.h"
#include "verdict.h"
#include "world.h"

/* The keys of locks begin with this byte, and no other key does. */
#define CHECK_LOCK_PREFIX 'a'

struct check_call {
    const struct model_op *op;
    struct model_caller caller;
    size_t floor;
    uint64_t sent_ns;
    unsigned node;
    /* the step of the model that the called node had reached when the call began */
    size_t own_step;
    /* The called node's clock without its pauses (check_lessor.awake_ms), when the call began. */
    uint64_t awake_ms;
    uint64_t term; /* The next answer has at least this term. 0: it has no header. */
};

struct check_lessor {
    /* clock_ms is the node's clock. awake_ms is the same clock without the node's pauses. */
    uint64_t clock_ms, awake_ms;
    /* when the lessor's last read began, by the node's clock and by the world's */
    uint64_t asked_ms, asked_ns;
    /* A lessor proves by a linearizable read that its node still leads. proven_ns is when its
     * last finished read began. quickly_proven_ns is the same for the last read that took at
     * most 250 ms. */
    uint64_t proven_ns, quickly_proven_ns;
    uint64_t told_ns[SIM_NODES_MAX + 1]; /* when it last sent a message to each node; 0: never */
};

struct etcd_checks {
    struct model model;
    struct world *world;
    struct verdict *verdict;
    uint64_t skew;     /* the skew of the members' clocks, in parts per million */
    uint64_t slack_ns; /* A healthy cluster may need this much extra time to end a lease. */
    /*
     * The cluster has been "steady" since this time: it is healthy, and has one leader. This is
     * UINT64_MAX if it is not.
     */
    uint64_t steady_ns;
    uint64_t crowded_ns; /* when a member last had no room for another command */
    bool server_compacts;
    struct check_lessor lessors[SIM_NODES_MAX + 1]; /* by node */
    /* These writes were sent, and are neither in the log nor refused yet. */
    struct open_write *writes;
    size_t write_count;
    int64_t *renewed_ids; /* the ids of all leases that a client has tried to renew */
    size_t renewed_count;
    struct model_pair *held; /* the keys of locks that clients hold */
    size_t held_count;
    struct store_sums *sums; /* the members' hashes, indexed by the model's step */
    size_t sum_count;
};

void etcd_checks_init(struct etcd_checks *checks, struct world *world, struct verdict *verdict);
void etcd_checks_release(struct etcd_checks *checks);

/* Call this once for each command, when the earliest member applies it. `node` has proposed the
 * command. The model applies it too, and all checkers inspect the result. */
void etcd_checks_step(struct etcd_checks *checks, uint64_t slot, unsigned node, const uint8_t *data,
                      size_t size);

/* Fails the run with this text, and stops the simulation. */
__attribute__((format(printf, 3, 4))) void etcd_checks_fail(struct etcd_checks *checks,
                                                            const char *checker, const char *format,
                                                            ...);

/*
 * These convert milliseconds of a member's clock to the world's time. The first assumes the fastest
 * clock, and the second the slowest.
 */
uint64_t check_at_least_ns(const struct etcd_checks *checks, int64_t ms);
uint64_t check_at_most_ns(const struct etcd_checks *checks, int64_t ms);

/* ---- check_txns.c ---- */

/* Notes a write that a client is about to send. Returns false if another user has an identical
 * write under way. The client must not send its write then, because the checker could not tell
 * from the log which user's write was applied. */
bool check_write_offered(struct etcd_checks *checks, const struct check_call *call);

/* Checks a call's answer against the model. `result` is in the text form of model_op.h. */
void check_answered(struct etcd_checks *checks, const struct check_call *call, const char *result);

/* Call this when a member refuses the call. A refused write must never take effect. is_denied means
 * that the reason is a missing permission, and the user must then really lack it. */
void check_refused(struct etcd_checks *checks, const struct check_call *call, bool is_denied);

void check_txns_step(struct etcd_checks *checks);

/* ---- check_watches.c ---- */

struct check_watch {
    const char *key, *end;
    bool no_put, no_delete, prev_kv, progress_notify, fragment;
    /* The watch has received all revisions before this one. 0 means that it starts at the revision
     * at which it is created. */
    int64_t next;
    /* This counts the events of the next revision that have already arrived in fragments. */
    size_t part;
    /* At this revision the watch's member had no work left, and the client was reading. So the
     * member has sent all events up to it, and the watch must have them. */
    int64_t offered;
    /* The call that has created the watch. call.floor is the number of commands that the called
     * member had applied when the call began. */
    struct check_call call;
};

struct check_event {
    struct model_pair pair, previous; /* previous.key is NULL if there is none */
};

/* The following functions check a watch's responses. `revision` is that of the response's
 * header. */
void check_watch_created(struct etcd_checks *checks, struct check_watch *watch, int64_t revision);
void check_watch_events(struct etcd_checks *checks, struct check_watch *watch, int64_t revision,
                        const struct check_event *events, size_t count, bool is_fragment);
void check_watch_progress(struct etcd_checks *checks, struct check_watch *watch, int64_t revision);
void check_watch_compacted(struct etcd_checks *checks, const struct check_watch *watch,
                           int64_t compacted);

/* Checks a watch that was refused for lack of a permission. `floor` is the number of commands that
 * the watch's member had applied when the stream began. */
void check_watch_denied(struct etcd_checks *checks, const struct check_watch *watch, size_t floor);

/* Checks that no event is missing. The client must be reading, and its member must have no work
 * left at this revision. */
void check_watch_complete(struct etcd_checks *checks, const struct check_watch *watch,
                          int64_t revision);

/* ---- check_leases.c ---- */

/* Call this when a renewal of the lease is sent or answered, since the lease may then live
 * longer. */
void check_lease_touched(struct etcd_checks *checks, int64_t id);

/*
 * These check the answers to a grant and to a renewal. `seconds` is 0 if the member finds no such
 * lease.
 */
void check_lease_granted(struct etcd_checks *checks, const struct check_call *call, int64_t id);
void check_lease_renewed(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                         int64_t seconds);

/*
 * Checks the answer to a question about a lease. `left` is -1 if there is no such lease. `keys` has
 * each key after a space, or is NULL if they were not asked for.
 */
void check_lease_told(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                      int64_t left, int64_t granted, const char *keys);
void check_leases_listed(struct etcd_checks *checks, const struct check_call *call,
                         const int64_t *ids, size_t count);

void check_leases_step(struct etcd_checks *checks);

/* Checks that no lease is overdue, if the cluster is steady. Returns the number of leases that
 * still exist. */
size_t check_leases_end(struct etcd_checks *checks);

/* ---- check_lessors.c ---- */

/*
 * Call this whenever the node runs: before the next four functions, and before each turn of its
 * services.
 */
void check_lessor_runs(struct etcd_checks *checks, unsigned node, uint64_t clock_ms);

/* Call these to report what the node does:
 *
 *     check_lessor_step()       it is the first to apply the model's last step
 *     check_lessor_expires()    it proposes the expiry of a lease
 *     check_lessor_asks()       its lessor begins a linearizable read
 *     check_lessor_is_proven()  that read has ended
 *     check_lessor_tells()      its lessor sends a message to another node
 */
void check_lessor_step(struct etcd_checks *checks, unsigned node);
void check_lessor_expires(struct etcd_checks *checks, unsigned node, int64_t id);
void check_lessor_asks(struct etcd_checks *checks, unsigned node);
void check_lessor_is_proven(struct etcd_checks *checks, unsigned node);
void check_lessor_tells(struct etcd_checks *checks, unsigned node, unsigned to);

/* Returns true if this node has got the call, or a message from the node that has. */
bool check_lessor_may_serve(const struct etcd_checks *checks, const struct check_call *call,
                            unsigned node);

/*
 * These check the two possible answers to a renewal: that the lease is renewed, and that it is
 * missing.
 */
void check_lessor_renews(struct etcd_checks *checks, const struct check_call *call,
                         struct model_lease *lease);
void check_lessor_misses(struct etcd_checks *checks, const struct check_call *call, int64_t id);

/* Returns a lease whose time may be up at this node, or 0. */
int64_t check_lessor_find_due(const struct etcd_checks *checks, unsigned node);

/* ---- check_locks.c ---- */

/* Checks that `key` may hold the lock. call->op names the range of the lock's keys. `revision` is
 * the revision at which the call has won the lock, or 0 if the answer does not give it. */
void check_lock_won(struct etcd_checks *checks, const struct check_call *call, const char *key,
                    int64_t revision);
void check_lock_released(struct etcd_checks *checks, const char *key);
void check_locks_step(struct etcd_checks *checks);

/* Checks a Proclaim that was answered with this revision. `wanted` has the request's key, that
 * key's create revision, and the new value. */
void check_proclaimed(struct etcd_checks *checks, const struct check_call *call,
                      const struct model_pair *wanted, int64_t revision);

struct check_observer {
    /* The call with which a client observes an election. Its op names the range of the election's
     * keys. */
    struct check_call call;
    /* The last key-value pair that the election's observer has received. Its key is NULL at
     * first. */
    struct model_pair last;
    uint64_t reads_since_ns;
};

void check_observed(struct etcd_checks *checks, struct check_observer *observer,
                    const struct model_pair *pair);

/* Both check the observer of an election, which must be reading its stream. Call the first when
 * the observer's member is idle at `revision`: it checks that the observer has missed no value.
 * The second checks that a steady cluster tells the observer who leads within patience_ns. */
void check_observer_complete(struct etcd_checks *checks, const struct check_observer *observer,
                             int64_t revision);
void check_observer_knows(struct etcd_checks *checks, const struct check_observer *observer,
                          uint64_t patience_ns);

/* ---- check_hashes.c ---- */

/* Checks a member's result of applying the command of this step of the model. */
void check_applied(struct etcd_checks *checks, unsigned node, size_t step,
                   const struct kv_result *result);

/* Compares a member's whole store with the model after this step. */
void check_store(struct etcd_checks *checks, unsigned node, size_t step, const struct kv *kv);

/* check_has_keys() returns true if the store has the same keys as the model at this revision.
 * check_has_leases() returns true if it has the same leases as the model after this step.
 * with_times also compares their remaining times, which the model knows only for its last step. */
bool check_has_keys(struct model *model, const struct kv *kv, int64_t revision);
bool check_has_leases(const struct model *model, size_t step, const struct kv *kv, bool with_times);

/* ---- check_restores.c ---- */

/* Checks `kv`, which was restored from the snapshot that `call` has fetched. */
void check_snapshot_restored(struct etcd_checks *checks, const struct check_call *call,
                             const struct kv *kv);

/* Checks a store that was restored from a backup, up to this revision. If is_exact is set, the
 * users and leases must match too. Set it if the backup's follower was connected when that
 * revision was made. */
void check_backup_restored(struct etcd_checks *checks, const struct kv *kv, int64_t revision,
                           bool is_exact);

#endif
