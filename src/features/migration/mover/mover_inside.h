/* SPDX-License-Identifier: MIT */
/* mover_inside.h -- the inside of struct mover, and the functions that work on it, from the top down.
 *
 *     mover.c           tell_users.c           what to do in each phase; tending; etcd's users for the relay
 *       move_in.c         move_back.c          following and the cut-over; returning
 *         first_copy.c      replay.c   return_users.c       the snapshot; decree's changes as txns; locking etcd
 *         snapshot_hash.c                      the proof that stops no writer
 *         other_clients.c                      whether etcd has clients of its own
 *           fence.c                            which fence etcd gets; guarding it
 *             mover_leases.c   mover_base.c    lists of leases; the member, steps, hashes
 *               alarm_fence.h   etcd_lock.h    the two kinds of fences
 *                 remote.h
 *
 * A function that returns false has left the reason in `trouble`. The mover then tries again, unless `verdict` says otherwise.
 */
#ifndef DECREE_ETCD_MOVER_INSIDE_H
#define DECREE_ETCD_MOVER_INSIDE_H

#include "alarm_fence.h"
#include "migration.h"
#include "mover.h"
#include "pace.h"
#include "remote.h"

#define MOVER_TEXT_BYTES 1000u
/* A step has about this size, so that a member applies it in a few milliseconds. */
#define MOVER_BATCH_BYTES ((size_t)256 << 10)
/* A cut-over or a hand-over is given up after so many tries. */
#define MOVER_TRIES_MAX 5u
#define MOVER_HASH_MS 3600000u

/* A lease that has ended in etcd gets this time, if a change that is still to be copied names it. */
#define MOVER_ENDED_LEASE_SECONDS 1

enum mover_verdict {
    MOVER_TRIES_AGAIN = 0,
    MOVER_COPIES_AGAIN, /* the store cannot follow etcd from where it is */
    MOVER_DROPS_WISH,   /* no cut-over, but it goes on following */
    MOVER_GIVES_UP
};

struct lease_row {
    int64_t id;
    /* This is the lease's time in seconds, or in mover_tend() the time of its next renewal. */
    int64_t number;
};

struct lease_rows { /* sorted by id; all zero: empty */
    struct lease_row *all;
    size_t count, room;
};

struct watched_member {
    uint64_t id, started;
    size_t url;
    int64_t foreign_calls;
    bool runs;
};

struct other_clients {
    struct watched_member members[METRICS_PEERS_MAX];
    size_t count;
    uint64_t began_ms, quiet_since_ms, looked_ms, seen_all_ms;
};

struct mover_work { /* all zero when the mover meets an attempt that it has not begun itself */
    bool is_proven;
    unsigned mismatches, tries;
    uint64_t next_try_ms;
    bool has_own_attempt;
    uint64_t alone_ms; /* From then on, no change by another mover can reach etcd; 0: unknown. */

    /* While decree serves: */
    uint64_t guarded_ms;   /* The fence was last checked then. */
    uint64_t guarded_mark; /* etcd's users had this mark when the lock was last found closed. */

    /* Of the users that the relay was told last: */
    uint64_t told_mark; /* 0: none */
    bool told_enabled;

    /* From etcd: */
    bool has_lifted;          /* It has lifted the alarms that `decree recover` may have left. */
    uint64_t paused_since_ms; /* A try that is being taken back began then; 0: there is none. */
    bool knows_wish;          /* Its progress has the wish of the note that it has found. */
    bool is_watching;
    uint64_t watched_member;
    int64_t watch_main, watch_sub; /* of the last event */
    unsigned copies, refusals;
    uint64_t next_chores_ms, chores_ms;
    /* `tries` and `clients` belong to the order with this number. */
    uint64_t order;
    struct other_clients clients;

    /* To etcd: */
    bool is_prepared, knows_position;
    int64_t position, etcd_compacted;
    size_t rounds;
    /* decree's users had this revision when etcd was locked. 0 means that etcd has to be locked again. */
    uint64_t locked_revision;
    /* The lock has revoked so many roles in so much time. Unlocking is estimated from that, as opening_ms. */
    uint64_t revocations, revocations_ms, opening_ms;
    struct pace pace;
    size_t extra_revisions; /* A window may be so much longer than a chain; see replay.c. */
    unsigned resting_windows;
    int64_t bare_revision; /* etcd has found this revision too large with its guards. */
};

struct mover {
    struct remote remote;
    struct member_port member;
    const struct logger *logger;
    bool is_stopping;

    /* As of the last look; the pointers in the first two are not to be used: */
    struct migration state;
    struct member_view view;
    int64_t revision, compacted, forgotten;
    uint64_t record_bytes, auth_revision;
    bool is_auth_enabled;
    struct fence_owner owner;
    /* The remote's source was unpacked from these bytes. */
    struct byte_buffer source;

    /* The mover's steps name this attempt. */
    uint64_t attempt;
    uint64_t confirmed_ms;
    struct mover_work work;
    /* This collects the data of the next step. */
    struct byte_buffer batch;
    /* etcd has these leases. */
    struct lease_rows leases;
    struct lease_rows named_leases; /* The watch's changes in the batch name these leases. */
    /* At these times, mover_tend() has last listed the leases, seen a leader, and seen a new attempt. */
    uint64_t listed_ms, led_ms, phase_ms;

    enum mover_verdict verdict;
    char trouble[MOVER_TEXT_BYTES];
    Decree__V1__MigrationProgress progress;
    uint64_t noted_ms, noted_sum, logged_sum;
};

/* ---- mover_base.c ---- */

#define MOVER_PRINTS(first) __attribute__((format(printf, first, (first) + 1)))

/* These three return false. */
MOVER_PRINTS(3)
bool mover_fail(struct mover *mover, enum mover_verdict verdict, const char *format, ...);
bool mover_fail_remote(struct mover *mover);
bool mover_fail_memory(struct mover *mover);

static inline uint64_t mover_now_ms(const struct mover *mover)
{
    return remote_now_ms(&mover->remote);
}

static inline void mover_rest(struct mover *mover, uint64_t ms)
{
    mover->remote.link.rest(mover->remote.link.context, ms);
}

bool mover_visit(struct mover *mover, member_look *look, void *argument);

/* Reads the state anew. The second also fails if the attempt is over, or the time of a pause. */
bool mover_look(struct mover *mover);
bool mover_is_current(struct mover *mover);

/* To be called before each change to etcd: shows that the attempt was not over a moment ago. */
bool mover_may_act(struct mover *mover);

/* Proposes a step of the attempt, and looks at the result. */
bool mover_propose(struct mover *mover, enum migration_kind kind, uint64_t first, uint64_t second,
                   uint64_t third, struct kv_bytes data);
bool mover_enter(struct mover *mover, enum migration_phase phase, int64_t revision);

/* Tells the operator what the mover does, a static text. Changes of numbers alone wait for half a second. */
bool mover_note(struct mover *mover, const char *activity);

/* Appends to the batch. Returns NULL when out of memory; otherwise mover_wrote() has to follow. */
struct writer *mover_write(struct mover *mover, struct writer *writer, size_t bytes_max);
void mover_wrote(struct mover *mover, const struct writer *writer);

/* Returns true if no member runs the release 0.3.0, which knows neither locks before a cut-over nor the later commands. */
static inline bool mover_has_new_peers(const struct mover *mover)
{
    return mover->view.all_are_after_0_3 ||
           (mover->remote.source != NULL && mover->remote.source->is_after_0_3);
}

struct store_hash {
    int64_t revision, compacted;
    uint32_t hash;
};

/* A revision of 0 is the newest. */
bool mover_hash_here(struct mover *mover, int64_t revision, struct store_hash *ret_hash);
bool mover_hash_etcd(struct mover *mover, struct store_hash *ret_hash);
/* Notes a pause that ends now. The longest of all tries is reported. */
void mover_count_pause(struct mover *mover, uint64_t began_ms);
bool mover_note_proof(struct mover *mover, struct store_hash hash, uint64_t order);

/* Returns a store with a copy of the member's users, for kv_free(); or NULL. */
struct kv *mover_copy_users(struct mover *mover);

/* ---- mover_leases.c ---- */

struct lease_row *lease_rows_find(const struct lease_rows *rows, int64_t id);
bool lease_rows_add(struct lease_rows *rows, int64_t id, int64_t number); /* at the end */
void lease_rows_sort(struct lease_rows *rows);
void lease_rows_release(struct lease_rows *rows);

/* Both replace the rows. The member's have their seconds, and are of the store at *ret_revision. */
bool mover_list_leases_here(struct mover *mover, struct lease_rows *rows, int64_t *ret_revision);
bool mover_list_leases_of_etcd(struct mover *mover, struct lease_rows *rows);

enum lease_action {
    LEASES_GRANT = 1, /* for the row's seconds; one that exists is fine */
    LEASES_REVOKE,
    LEASES_RENEW,   /* the rows get the granted seconds; 0: there is no such lease */
    LEASES_ASK,     /* likewise, without a renewal */
    LEASES_ASK_LEFT /* the rows get the seconds that are left; INT64_MAX: there is no such lease */
};

bool mover_call_for_leases(struct mover *mover, enum lease_action action, struct lease_rows *rows);

/* ---- fence.c ---- */

/* An old etcd, one before 3.6, checks no rights under an alarm. */
bool fence_finds_old_etcd(struct mover *mover, bool *ret_is_old);
bool fence_find_alarms(struct mover *mover, struct alarm_fences *ret_fences);
bool fence_find_lock(struct mover *mover, bool *ret_is_own, bool *ret_is_foreign);
bool fence_refuse_foreign(struct mover *mover, enum mover_verdict verdict);

bool fence_raise_alarm(struct mover *mover, bool is_old_etcd);
bool fence_close_lock(struct mover *mover, const struct kv *present);
bool fence_raise(struct mover *mover); /* It takes whichever of the two fits etcd as it is now. */

bool fence_lift_alarms(struct mover *mover);
/* etcd's users have their rights afterwards. Unless the lock is gone too, the call has to be repeated later. */
bool fence_open_lock(struct mover *mover, bool *ret_is_gone);

bool fence_guard(struct mover *mover);

/* ---- the others ---- */

bool first_copy_flush(struct mover *mover, bool is_partial);
bool first_copy_add(struct mover *mover, const struct kv_change *change, int64_t last_main);
bool first_copy_leases(struct mover *mover, const struct lease_rows *rows);
bool first_copy_run(struct mover *mover,
                    bool takes_keys); /* without keys, it takes only the users */

/* first_copy_drop_download() has to follow, also after a failure. */
bool first_copy_download(struct mover *mover, struct bolt_file *ret_file);
void first_copy_drop_download(struct mover *mover);

/* The result is that of mover_hash_etcd(), but no writer of etcd waits for it. */
bool snapshot_hash(struct mover *mover, struct store_hash *ret_hash);

/* It makes the members hold their streams back, and leaves them so. */
bool other_clients_have_no_streams(struct mover *mover);
bool other_clients_are_gone(struct mover *mover, bool *ret_are_gone);
bool other_clients_stay_away(struct mover *mover);

bool move_in_step(struct mover *mover);
bool move_in_keep_users(struct mover *mover); /* in the phase PASSING */
bool move_back_step(struct mover *mover);
bool move_back_renew_the_rest(struct mover *mover); /* while renewals are owed */

bool replay_up_to(struct mover *mover, int64_t revision);

enum users_goal { USERS_LOCKED = 1, USERS_OPEN, USERS_AS_BEFORE };

bool return_users_can_travel(struct mover *mover, uint64_t passwords_revision);
bool return_users_set(struct mover *mover, enum users_goal goal);

/* A refused login does not name its cluster. So at new addresses, which may be another etcd's, it does not show that the user is gone. */
static inline bool mover_own_user_is_gone(const struct mover *mover)
{
    return mover->remote.lacks_own_user && mover->state.is_on_trial == 0;
}

#endif
