/* SPDX-License-Identifier: MIT */
/* mover_inside.h -- struct mover, and the functions that the mover's files share. These are the files, from the top down:
 *
 *     mover.c              decides what to do in each phase, renews etcd's leases, and reads its users
 *       move_in.c          follows etcd, and cuts over to decree
 *       move_back.c        returns to etcd
 *         first_copy.c     copies a snapshot of etcd
 *         replay.c         sends decree's changes to etcd as txns
 *         replay_leases.c  gives etcd the leases of these changes
 *         return_users.c   locks etcd for the way back, and gives it decree's users
 *         snapshot_hash.c  computes etcd's hash from a snapshot
 *         etcd_comparison.h  compares etcd's voters with each other
 *         other_clients.c  finds out whether clients still call etcd directly
 *           fence.c        chooses the fence that stops writes to etcd, and guards it
 *             mover_base.c     reads the member's state, proposes steps, computes hashes, and lists leases
 *               alarm_fence.h, etcd_lock.h   the two kinds of fence
 *                 remote.h                   the client of etcd
 *
 * A function that returns false has left the reason in `trouble`. The mover then tries again, unless `verdict` says otherwise.
 */
#ifndef DECREE_MIGRATION_MOVER_INSIDE_H
#define DECREE_MIGRATION_MOVER_INSIDE_H

#include "alarm_fence.h"
#include "etcd_comparison.h"
#include "migration.h"
#include "mover.h"
#include "pace.h"
#include "remote.h"

#define MOVER_TEXT_BYTES 1000u
/* A cut-over to decree, or a hand-over back to etcd, is given up after this many failed tries. */
#define MOVER_TRIES_MAX 5u
#define MOVER_RETRY_MS 1000u
#define MOVER_MISMATCHES_MAX 3u
#define MOVER_HASH_MS 3600000u
#define MOVER_HASHING "comparing the hashes"

/* A lease that has already ended in etcd gets this TTL in decree, if a change that is still to be
 * copied refers to it. */
#define MOVER_ENDED_LEASE_SECONDS 1

/* Returns true if this TTL of a copied lease is a placeholder, which is used when etcd has not
 * reported the real TTL. */
static inline bool mover_lacks_time(int64_t seconds)
{
    return seconds == MIGRATION_ENDLESS_SECONDS || seconds == MOVER_ENDED_LEASE_SECONDS;
}

enum mover_verdict {
    MOVER_TRIES_AGAIN = 0,
    /* The store cannot follow etcd from its present state, and needs a new copy. */
    MOVER_COPIES_AGAIN,
    /* The cut-over is called off, but decree goes on following etcd. */
    MOVER_DROPS_WISH,
    MOVER_GIVES_UP
};

struct lease_row {
    int64_t id;
    /* This is the lease's TTL in seconds, unless the owner of the list says otherwise. In
     * mover_tend() it is the time of the next renewal. */
    int64_t number;
};

struct lease_rows { /* A list of leases, sorted by id. It is empty if it is all zero. */
    struct lease_row *all;
    size_t count, capacity;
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

struct store_hash {
    int64_t revision, compacted;
    uint32_t hash;
};

/* The mover's working state. It is reset to zero when somebody else, such as the operator, begins a
 * new attempt (migration.h). */
struct mover_work {
    bool is_proven;
    unsigned mismatches, tries;
    uint64_t next_try_ms;
    bool has_own_attempt;
    /* After this time, no delayed call from an earlier attempt (migration.h), such as a former
     * leader's, can change etcd. It is 0 if unknown. */
    uint64_t alone_ms;

    /* While decree serves, the mover regularly checks that etcd still refuses writes. This is
     * the time of the last check. */
    uint64_t guarded_ms;
    /* This was the version of etcd's users (remote_users_version()) when etcd was last found
     * locked. */
    uint64_t guarded_version;

    /* told_version and told_enabled describe etcd's users as mover_tell_users() last gave them to
     * the relay. */
    /* the version number of etcd's users and roles, from remote_users_version(); 0: none yet */
    uint64_t told_version;
    bool told_enabled;

    /* The following fields are for the move from etcd to decree. */
    bool has_lifted; /* Alarms that earlier attempts may have left have been lifted. */
    /* While a failed cut-over is being taken back, this holds the time at which that cut-over
     * paused the clients. Otherwise it is 0. */
    uint64_t paused_since_ms;
    /* The mover has loaded the details of the operator's request for a cut-over (wish_order and
     * wish_identity) into mover.progress; see keep_wish(). */
    bool knows_wish;
    bool is_watching;
    uint64_t watched_member;
    /* These are the revision and sub revision of the watch's last event. */
    int64_t watch_main, watch_sub;
    unsigned copies, refusals;
    /* The first copy and its snapshot both had this hash. The revision is 0 if they did not, or if
     * the operator has been told. */
    struct store_hash copied_hash;
    uint64_t next_chores_ms, chores_ms;
    /* This is the number of the operator's last order. `tries` and `clients` are reset when a new
     * order comes. */
    uint64_t order;
    struct other_clients clients;

    /* The following fields are for the way back to etcd. */
    bool is_prepared, knows_position;
    /* This mover has published progress.regrant_era in decree's log; see begin_era(). */
    bool has_era;
    int64_t position, etcd_compacted;
    size_t rounds;
    /* This was decree's auth revision when etcd was locked. 0 means that etcd has to be locked
     * again. */
    uint64_t locked_revision;
    /* Locking etcd has taken `revocations` roles away from users, which took revocations_ms.
     * opening_ms estimates how long unlocking will take. */
    uint64_t revocations, revocations_ms, opening_ms;
    /* Once etcd serves again, await_logins() waits at most this long for clients to log in there.
     * Any postponed renewals of long leases begin only after that wait. So renew_in_pause() lowers
     * this limit to at most a quarter of the shortest TTL among those leases. */
    uint64_t login_wait_ms;
    struct pace pace;
    /* Until this time, decree's writers stay slowed even if the mover meets an error. A few
     * seconds of writes at full speed could take etcd minutes to catch up on. */
    uint64_t limited_until_ms;
    /* The switch to etcd is near, and will pause all clients. So decree's writers, which are slowed
     * for etcd to catch up, have the fixed delay of pace_last_delay_ms(). It is shorter than the
     * longest that `pace` can cause, and `pace` does not change it. */
    bool has_last_delay;
    /* replay.c has about this many calls under way at once; see fit_window(). */
    uint64_t window_calls;
    bool has_wasted_calls;
    bool has_quick_syncs; /* A window has been quick, so chains are short; see replay.c. */
    /* etcd has refused this revision as too large, so its txn is sent without the compares that
     * check etcd's revision. */
    int64_t bare_revision;
};

struct mover {
    struct remote remote;
    struct member_port member;
    const struct logger *logger;
    bool is_stopping;

    /* mover_look() has copied these from the member. The pointers in `state` and `view` must not be used. */
    struct migration state;
    struct member_view view;
    int64_t revision, compacted, forgotten;
    uint64_t record_bytes, auth_revision;
    bool is_auth_enabled;
    struct fence_owner owner;
    /* This is the encoded MigrationSource from which remote.source was unpacked. */
    struct byte_buffer source;

    /* The mover works for this attempt (migration.h), and its commands are void in any other. */
    uint64_t attempt;
    uint64_t confirmed_ms;
    struct mover_work work;
    /* This collects the changes, leases or users for the next command that the mover proposes. */
    struct byte_buffer batch;
    size_t batch_changes; /* If the batch has changes, this counts them. */
    /* These are the leases that etcd had when it was last asked. On the way back, each row has
     * the TTL in etcd, or 0 if that is unknown. */
    struct lease_rows leases;
    struct lease_rows named_leases; /* the leases that the changes in `batch` refer to */
    /* On the way back, these leases have a wrong TTL in etcd. They cannot be revoked and granted
     * again yet, because they still have keys there. Each row has the checksum (mover_key_sum()) of
     * one of these keys. */
    struct lease_rows busy_leases;
    /* The way back has revoked these leases in etcd since progress.regrant_era last changed. */
    struct lease_rows revoked_leases;
    /* These are the published progress's fields of the same names, as mover_tend() last saw them.
     * If one changes, leases may have new TTLs in etcd; see look_at_regrants(). */
    uint64_t regrant_era, regrant_mark;
    /* These are the times when mover_tend() last listed etcd's leases, last saw that decree has a
     * leader, and first saw the present value of state.attempt, which rises with each change of
     * phase. */
    uint64_t listed_ms, led_ms, phase_ms;
    uint64_t next_seek_ms; /* From then on, mover_tend() may look for etcd's leader again. */

    struct link_port second_link;
    struct etcd_comparison comparison;
    char uncompared[COMPARISON_TEXT_BYTES]; /* the text of progress.uncompared */

    enum mover_verdict verdict;
    char trouble[MOVER_TEXT_BYTES];
    Decree__V1__MigrationProgress progress;
    uint64_t noted_ms, noted_sum, logged_sum;
};

/* ---- mover_base.c ---- */

#define MOVER_PRINTS(first) __attribute__((format(printf, first, (first) + 1)))

/* These record the reason of a failure in mover->trouble, and return false. */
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

/* Both copy the member's state into `mover`. mover_is_current() also checks that its work on the
 * migration may go on. It fails if state.attempt, which rises with each change of phase, differs
 * from mover->attempt. It also fails if another member leads, or if the time for the clients' pause
 * (remote.deadline_ms) is up. */
bool mover_look(struct mover *mover);
bool mover_is_current(struct mover *mover);

/* Confirms that mover->attempt was still the migration's current attempt a moment ago. Each change
 * of phase begins a new one, and a new leader may begin one too (migration.h). Call it before each
 * change to etcd. */
bool mover_may_act(struct mover *mover);

/* Proposes a command, waits until it is applied, and reads the member's state again. The command
 * carries mover->attempt, and the store refuses it if a later attempt (migration.h) has begun. */
bool mover_propose(struct mover *mover, enum migration_kind kind, uint64_t first, uint64_t second,
                   uint64_t third, struct kv_bytes data);
bool mover_enter(struct mover *mover, enum migration_phase phase, int64_t revision);

/* Publishes the mover's progress for the operator. `activity` is a static text. If only numbers have changed, it publishes
 * at most twice a second. */
bool mover_note(struct mover *mover, const char *activity);

/* Prepares `writer` to append up to bytes_max bytes to mover->batch. Returns NULL when out of
 * memory; otherwise call mover_wrote() afterwards. */
struct writer *mover_write(struct mover *mover, struct writer *writer, size_t bytes_max);
void mover_wrote(struct mover *mover, const struct writer *writer);

/* These compute the hash of the member's store, and of etcd's. A revision of 0 means the newest. */
bool mover_hash_here(struct mover *mover, int64_t revision, struct store_hash *ret_hash);
bool mover_hash_etcd(struct mover *mover, struct store_hash *ret_hash);
/* Every revision below 1 means that a store was never compacted. */
static inline bool store_hashes_are_equal(struct store_hash one, struct store_hash other)
{
    return one.hash == other.hash &&
           (one.compacted == other.compacted || (one.compacted < 1 && other.compacted < 1));
}

/* Records how long clients were paused, from began_ms until now. The longest pause of all tries is
 * reported. */
void mover_count_pause(struct mover *mover, uint64_t began_ms);
/* Both publish that the two sides have this hash. Only the second sets work.is_proven. */
bool mover_note_hash(struct mover *mover, struct store_hash hash, uint64_t order);
bool mover_note_proof(struct mover *mover, struct store_hash hash, uint64_t order);

/* Returns a new store with a copy of the member's users. The caller frees it with kv_free().
 * Returns NULL when out of memory, or if the member stops. */
struct kv *mover_copy_users(struct mover *mover);

struct lease_row *lease_rows_find(const struct lease_rows *rows, int64_t id);
/* Appends a row, without sorting. */
bool lease_rows_add(struct lease_rows *rows, int64_t id, int64_t number);
void lease_rows_sort(struct lease_rows *rows);
void lease_rows_release(struct lease_rows *rows);

/* These replace `rows` with the leases of the member's store, and with those of etcd. The first
 * also gives each lease's TTL, and sets *ret_revision to the revision at which it has read the
 * store. */
bool mover_list_leases_here(struct mover *mover, struct lease_rows *rows, int64_t *ret_revision);
bool mover_list_leases_of_etcd(struct mover *mover, struct lease_rows *rows);
/* Replaces mover->leases with the leases that etcd has now. A lease that was listed before keeps
 * the field `number` of its row. */
bool mover_relist_leases(struct mover *mover);

enum lease_action {
    /* Grants each lease with its row's TTL. A lease that already exists is no error. */
    LEASES_GRANT = 1,
    LEASES_REVOKE,
    LEASES_RENEW, /* Renews each lease, and stores its TTL in the row, or 0 if it is gone. */
    LEASES_ASK,   /* Stores each lease's TTL in its row, without renewing the lease. */
    /* Stores each lease's remaining seconds in its row, or INT64_MAX if etcd has no such lease. */
    LEASES_ASK_LEFT,
    LEASES_COUNT_KEYS, /* Stores the number of each lease's keys in its row. */
    /* Picks one key of each lease, and stores its checksum (mover_key_sum()) in the row, or 0 if
     * the lease has no keys. The key is from the middle of etcd's list, so a client that uses the
     * keys as a queue or a stack does not delete it soon. */
    LEASES_PICK_KEY
};

/* Returns a checksum of the key, which is never 0. */
int64_t mover_key_sum(struct kv_bytes key);

bool mover_call_for_leases(struct mover *mover, enum lease_action action, struct lease_rows *rows);

/* ---- fence.c ---- */

/* Finds out whether etcd is older than 3.6. Such an etcd skips its permission checks while any
 * alarm is raised. */
bool fence_finds_old_etcd(struct mover *mover, bool *ret_is_old);
bool fence_find_alarms(struct mover *mover, struct alarm_fences *ret_fences);
bool fence_find_lock(struct mover *mover, bool *ret_is_own, bool *ret_is_foreign);
bool fence_refuse_foreign(struct mover *mover, enum mover_verdict verdict);

bool fence_raise_alarm(struct mover *mover, bool is_old_etcd);
bool fence_close_lock(struct mover *mover, const struct kv *present);
/* Makes etcd refuse its clients' writes, normally with an alarm. But an etcd before 3.6 checks no
 * rights while an alarm is raised. So if such an etcd has authentication on, this revokes the
 * users' roles instead (etcd_lock.h). It also does so if this cluster has locked etcd in that way
 * before, and the record of it is still in etcd. */
bool fence_raise(struct mover *mover);

bool fence_lift_alarms(struct mover *mover);
/* Gives etcd's users back the roles that were revoked to lock etcd. The record of these roles and
 * the user REMOTE_OWN_USER (etcd_lock.h) stay in etcd while a delayed call could still revoke a
 * role. *ret_is_gone is false until they are removed; call this again later. */
bool fence_open_lock(struct mover *mover, bool *ret_is_gone);

bool fence_guard(struct mover *mover);

/* ---- the mover's other files ---- */

bool first_copy_flush(struct mover *mover, bool is_partial);
bool first_copy_add(struct mover *mover, const struct kv_change *change, int64_t last_main);
bool first_copy_leases(struct mover *mover, const struct lease_rows *rows);
bool first_copy_run(struct mover *mover,
                    bool takes_keys); /* copies only the users unless takes_keys is set */

/* Computes the same hash as mover_hash_etcd(), but from a snapshot. A member of etcd takes no
 * writes while it computes the hash itself, but does while it sends a snapshot. */
bool snapshot_hash(struct mover *mover, struct store_hash *ret_hash);
bool snapshot_hash_file(struct mover *mover, struct bolt_file file, struct store_hash *ret_hash);

/* Checks that no client has a stream open directly at etcd. etcd's metrics do not show whose
 * streams are open. So this first makes decree's members close the streams that they pass on to
 * etcd. After it has returned, the members still hold back new streams. */
bool other_clients_have_no_streams(struct mover *mover);
bool other_clients_are_gone(struct mover *mover, bool *ret_are_gone);
bool other_clients_stay_away(struct mover *mover, uint64_t paused_at_ms);

/* Makes a client with the mover's addresses and login on the second link. It borrows the source,
 * so it is valid only until the next mover_look(). */
struct remote *mover_second_client(const struct mover *mover, struct remote *client);
/* Finds etcd's voters, and begins mover->comparison. After a failure, client->text says why. */
bool mover_meet_voters(struct mover *mover, struct remote *client);
/* Returns false if two voters that answer in time have different revisions. */
bool mover_voters_are_level(struct mover *mover, char ret_text[static COMPARISON_TEXT_BYTES]);

bool move_in_step(struct mover *mover);
/* Keeps the store's copy of etcd's users up to date while etcd serves (the phase PASSING). */
bool move_in_keep_users(struct mover *mover);
bool move_back_step(struct mover *mover);
/* Renews the long leases in etcd after the data has returned to it, if the pause had no time for
 * that (state.owes_renewals). Clients count a TTL from their last renewal in decree, so etcd would
 * otherwise end these leases too early. */
bool move_back_renew_the_rest(struct mover *mover);

/* Slows decree's writers at the start of the migration back to etcd if they are very fast, before
 * etcd's own speed is known. */
bool replay_limit_ahead(struct mover *mover);
bool replay_up_to(struct mover *mover, int64_t revision);

/* Reads etcd's leases and their TTLs into mover->leases, and empties mover->busy_leases. */
bool replay_find_leases(struct mover *mover);
/* Gives etcd exactly the leases of `here`, with their TTLs. etcd must be at the revision at which
 * the store had these leases. Revoking another lease then deletes no keys. */
bool replay_match_leases(struct mover *mover, const struct lease_rows *here);

enum users_goal { USERS_LOCKED = 1, USERS_OPEN, USERS_AS_BEFORE };

bool return_users_can_travel(struct mover *mover, uint64_t passwords_revision);
bool return_users_set(struct mover *mover, enum users_goal goal);

/* Returns true if the migration's own user has been deleted from etcd. A refused login is taken
 * as proof of that. But it proves nothing if the operator has just given new addresses, because
 * the refusal may come from another etcd. */
static inline bool mover_own_user_is_gone(const struct mover *mover)
{
    return mover->remote.lacks_own_user && mover->state.is_on_trial == 0;
}

#endif
