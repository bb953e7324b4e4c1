/* SPDX-License-Identifier: MIT */
/* move_world.h -- runs the real mover (mover.h) between a model of etcd and a model of a decree
 * cluster. Faults happen when the mover calls one of its ports.
 *
 * The model of etcd is decree's own services on a store in memory. The model of the cluster is a
 * bare store. Between two calls of the mover, a client writes to whichever side accepts the
 * write. It is a failure if both do. A third store, `truth`, gets each acknowledged write, for
 * comparison.
 *
 * `decree sim --migration` draws the faults from a seed (move_run.c). The mover's tests set them
 * one by one.
 */
#ifndef DECREE_MIGRATION_MOVE_WORLD_H
#define DECREE_MIGRATION_MOVE_WORLD_H

#include <stdio.h>

#include "etcd.h"
#include "kv_auth.h"
#include "migration.h"
#include "move_backend.h"
#include "mover.h"
#include "prng.h"
#include "remote.h"
#include "rpc.pb-c.h"
#include "sim_trace.h"
#include "verdict.h"

/* These are the names of the checkers. docs/internals/simulator.md says what each demands. */
#define MOVE_ONE_WRITER "one_writer"
#define MOVE_WAY_OUT "way_out"
#define MOVE_REPORTS "reports"
#define MOVE_DATA "data"
#define MOVE_RIGHTS "rights"
#define MOVE_PROGRESS "progress"

#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), strlen(text)})
#define MOVE_STEPS_MAX 400u
#define MOVE_LEASES_MAX 1024
#define MOVE_REVISIONS_MAX 4096
#define MOVE_ROOT_PASSWORD "secret"

enum move_fault {
    MOVE_FAULT_NONE = 0,
    /* The mover dies, and the store comes back from its saved state. */
    MOVE_FAULT_KILL,
    MOVE_FAULT_LOSS,   /* The call has its effect, but its answer is lost. */
    MOVE_FAULT_CANCEL, /* The operator calls the move off, and begins again later. */
    /* The mover freezes, until that of a new leader has completed the move to decree, or back. */
    MOVE_FAULT_STALL,
    /* A person disarms etcd's alarms before the cut-over from etcd to decree is committed. */
    MOVE_FAULT_DISARM,
    MOVE_FAULTS,
    /* The following faults occur only in the runs of `decree sim --migration`. */
    MOVE_FAULT_RECOVER = MOVE_FAULTS, /* The mover dies, and the cluster gets a new identity. */
    MOVE_FAULT_DECREE_LOST,
    MOVE_FAULT_ETCD_LOST,
    MOVE_FAULT_OF_TEST /* The fault has no effect of its own, and only calls after_fault(). */
};

/* A test can hold up the first call of one method until the data has returned to etcd. This says
 * where the call waits: before or after the mover checks that it has not been replaced
 * (link_terms.may_send), or in the network. */
enum move_hold {
    MOVE_HOLD_NONE = 0,
    MOVE_HOLD_BEFORE_PROOF,
    MOVE_HOLD_AFTER_PROOF,
    MOVE_HOLD_IN_NETWORK,
    MOVE_HOLDS
};

/* etcd's further voters answer from the store of the first, with these changes. */
enum move_voter {
    MOVE_VOTER_NONE = 0,
    MOVE_VOTER_EQUAL,
    MOVE_VOTER_LAGS, /* Its next read times out, and it is equal afterwards. */
    MOVE_VOTER_DOWN,
    MOVE_VOTER_OTHER_VALUE, /* The key move_world.odd_key has another value there. */
    MOVE_VOTER_MISSED_WRITE
};
#define MOVE_FURTHER_VOTERS 2u

/* An actor is whoever calls etcd or decree through mover_ports.h. It is either the operator's
 * command, or a mover, which carries out the migration on one leader until a fault kills it. */
struct move_actor {
    struct move_world *world;
    struct mover *mover;
    bool is_dead, is_operator;
    int64_t watch_next; /* the next revision that the watch delivers; 0: no watch is open */
    bool is_watch_compacted;
    unsigned voter; /* The second link leads to this voter of etcd; 0 is the first. */
    struct byte_buffer message, snapshot;
};

struct move_world {
    struct verdict verdict; /* After a failure, all movers stop. */
    FILE *trace;
    enum sim_trace_detail detail;
    struct move_backend backend;
    struct etcd *etcd;
    struct kv *decree, *truth;
    struct prng prng;
    uint64_t now_ms;
    enum move_fault fault;
    /* `pauses` counts the commands that are proposed in the phase FENCED, so it is 0 if no cut-over
     * has paused the clients. `hashes` counts the calls of HashKV that reach etcd, and
     * `snapshots` those of Snapshot. */
    unsigned pauses, hashes, snapshots;
    unsigned calls, fault_at; /* The fault comes when `calls` reaches fault_at. */
    unsigned faults, tried_writes, writes;
    bool has_served, is_quiet;
    enum move_voter voters[MOVE_FURTHER_VOTERS];
    struct kv_bytes odd_key;
    bool hides_first_voter; /* The second link cannot read from the voter that the mover follows. */
    bool has_other_client, has_new_access, is_stranger;
    /* etcd reports version 3.5. That version skips its permission checks while an alarm is raised,
     * so the run fails if etcd has both users and an alarm. */
    bool is_old_etcd;
    /* link_exchange() may move one of its concurrent calls, because a real etcd gets them in any
     * order. If this is set, that call goes last instead of first. */
    bool delays_one;
    size_t disorder;        /* Besides, each call may overtake up to this many others. */
    unsigned metrics_pages; /* counts the reads of etcd's /metrics */
    /* Every second read of /metrics shows more calls by clients other than decree than were really
     * made. */
    bool has_high_pages;
    /* The read of /metrics with this number shows fewer such calls than were made; 0: none does. */
    unsigned low_page;
    uint64_t quiet_ms; /* the operator's --quiet-time */
    bool has_users, is_decree_lost, is_etcd_lost;
    uint64_t identity, former_identity;
    /* The next fault comes after a number of calls to etcd or to decree's log (fault_at). Unless
     * this is NONE, only the calls that are made in this phase count. */
    enum migration_phase fault_phase;
    /* This is called after a fault, and may choose the next one. */
    void (*after_fault)(void *owner);
    void *owner;
    uint64_t sums[MOVE_REVISIONS_MAX]; /* the checksum of the keys in `truth` at each revision */
    enum move_hold hold;
    const char *held_method;
    bool awaits_timeout; /* A call that is held in the network fails only when its time is over. */
    struct link_call late; /* the call that is held up in the network */
    char late_token[REMOTE_TOKEN_BYTES];
    uint64_t late_until_ms;
    /* the simulated duration of each batch of txns, and of more than 8 other calls, to etcd */
    uint64_t round_ms;
    /* These are the times that etcd needs to hash a password, and to grant or revoke a role. */
    uint64_t hash_ms, role_ms;
    unsigned writes_in_rest; /* The client makes this many writes during the mover's next sleep. */
    uint64_t closed_ms, longest_pause_ms;
    /* While the data returns to etcd, decree's writers may be slowed so that etcd can catch up.
     * Then these describe the write that may be held the longest. It is released at due_ms, after a
     * wait of held_ms. */
    uint64_t due_ms, held_ms;
    /* This is the longest delay that a slowed write could have had when clients were paused for the
     * switch back to etcd. It is the maximum over the run. */
    uint64_t held_at_pause_ms;
    /* This callback may change the snapshot that etcd sends. */
    void (*on_snapshot)(struct byte_buffer *snapshot);
    /* For each lease, this says whether etcd has had a renewal since decree last served. */
    bool is_renewed[MOVE_LEASES_MAX];
};

static inline uint64_t move_now_ns(const struct move_world *world)
{
    return world->now_ms * 1000000;
}

/* ---- move_report.c ---- */

/* Fails the run in the name of the checker unless `holds` is true. Returns `holds`. */
bool move_expect(struct move_world *world, bool holds, const char *checker, const char *otherwise);

/* Prints a line if the world's trace has at least this detail. */
__attribute__((format(printf, 3, 4))) void move_trace(struct move_world *world,
                                                      enum sim_trace_detail detail,
                                                      const char *format, ...);

/* ---- move_world.c ---- */

/* The new world has an etcd with some keys and leases, an empty decree, and no fault. */
void move_world_init(struct move_world *world);
void move_world_release(struct move_world *world);

/* Gives etcd the users root and alice, and turns its authentication on. */
void move_add_users(struct move_world *world);

enum migration_phase move_phase(struct move_world *world);
bool move_decree_has_data(struct move_world *world);
uint64_t move_sum_of_keys(const struct kv *kv);
enum kv_error move_apply(struct move_world *world, struct kv *kv, const struct command *command);

/* The client offers a random write to etcd, and to decree if etcd refuses it. */
void move_write(struct move_world *world);

/* Gives decree an order of the operator. */
enum kv_error move_order(struct move_world *world, enum migration_kind kind);

/* Replaces decree's store by one that is loaded from its saved state, as after a restart. */
void move_restart(struct move_world *world);

/* Lifts all alarms of etcd. */
void move_disarm(struct move_world *world);

/* Checks that etcd has the same users as at the start. */
void move_check_users(struct move_world *world);

/* ---- move_etcd.c ---- */

void move_etcd_open(struct move_world *world);
void move_etcd_close(struct move_world *world);
void move_call_etcd(struct move_world *world, struct link_call *call, const char *token);
bool move_etcd_answers(struct move_world *world, const char *path, const ProtobufCMessage *request,
                       const char *token);

/* ---- move_voters.c ---- */

/* Makes the mover's second link from its first. On the second it reaches all voters of etcd. */
struct link_port move_voters_link(struct link_port link);

/* ---- move_actors.c ---- */

void move_actor_init(struct move_world *world, struct move_actor *actor);
void move_actor_release(struct move_actor *actor);
struct link_port move_actor_link(struct move_actor *actor);

/* Lets the mover make one step. The run fails if the mover dies in that step. */
void move_step(struct move_actor *actor);

/* Runs the migration until world->has_served equals has_served. With true, that is until decree
 * serves. With false, it is until etcd serves again. It returns early if a side is lost. */
void move_run_until(struct move_world *world, bool has_served);

void move_check_one_side_has_all(struct move_world *world);
/* Checks that a new leader of decree makes etcd refuse writes, if etcd still accepts them. */
void move_check_fence(struct move_world *world);

#endif
