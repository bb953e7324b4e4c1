/* SPDX-License-Identifier: MIT */
/* move_back.c -- brings an etcd with an earlier state of the store up to date, and makes it serve
 * in decree's place; see mover_inside.h.
 *
 *     check etcd -> lock it -> disarm decree's alarms
 *       -> rounds of changes, leases and compactions -> compare the hashes of both stores
 *       -> pause decree -> the last round -> commit -> unlock etcd
 *
 * An alarm blocks all writes, also decree's. A lock (etcd_lock.h) only takes the rights of etcd's
 * clients away. The commit is the entry in decree's log from which on etcd has the data.
 */
#include <inttypes.h>

#include "etcd_lock.h"
#include "kv_walk.h"
#include "mover_inside.h"

#define WAITING "waiting for etcd"
#define REPLAYING "sending decree's changes to etcd"
#define SAMPLE_KEYS 16
#define SHORT_LEASE_SECONDS 15
#define LONG_LEASES_IN_PAUSE_MAX 256u
/* After making etcd change its leader, the mover waits this long. The former leader may have begun
 * to revoke expired leases. The wait lets those revocations fail while decree's alarm still makes
 * etcd refuse all writes. */
#define REVOKED_MS 200u

/* ---- checking that etcd holds an earlier state of this store ---- */

struct sample {
    const Mvccpb__KeyValue *pair;
    struct kv_walk walk;
    bool is_pinned, is_over, is_found;
};

static void look_for_sample(void *argument, const struct member_view *view)
{
    struct sample *sample = argument;
    struct kv_change change;

    if (!sample->is_pinned) {
        (void)kv_walk_init(&sample->walk, view->kv, 0);
        kv_pin(view->kv);
        sample->is_pinned = true;
    }
    if (!kv_walk_is_ready(&sample->walk))
        return;
    if (sample->walk.next == 0)
        kv_walk_seek(&sample->walk, sample->pair->mod_revision);
    for (unsigned i = 0; i < 1024 && !sample->is_over; i++) {
        sample->is_over = !kv_walk_next(&sample->walk, &change) ||
                          change.pair.mod_revision != sample->pair->mod_revision;
        sample->is_found = !sample->is_over &&
                           kv_bytes_equal(change.pair.key, remote_kv_bytes(sample->pair->key)) &&
                           kv_bytes_equal(change.pair.value,
                                          remote_kv_bytes(sample->pair->value)) &&
                           change.pair.version == sample->pair->version;
        sample->is_over |= sample->is_found;
    }
    if (sample->is_over)
        kv_unpin(sample->walk.kv);
}

/* Reads a sample of etcd's keys, and checks that each occurs in decree's history. That is enough
 * to keep the mover from changing an unrelated etcd. The full comparison, by hashes, comes
 * later. */
static bool check_keys(struct mover *mover)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    bool is_ours = true;

    request.key = request.range_end = remote_bytes(REMOTE_ZERO);
    request.limit = SAMPLE_KEYS;
    mover->remote.timeout_ms = MOVER_HASH_MS; /* This is slow, because etcd counts all keys. */
    response = remote_ask(&mover->remote, &request.base);
    mover->remote.timeout_ms = 0;
    if (response == NULL)
        return mover_fail_remote(mover);
    for (size_t i = 0; i < response->n_kvs && is_ours; i++) {
        struct sample sample = {.pair = response->kvs[i]};

        while (!sample.is_over)
            (void)mover_visit(mover, look_for_sample, &sample);
        is_ours = sample.is_found;
    }
    remote_free(response);
    return mover_is_current(mover) &&
           (is_ours || mover_fail(mover, MOVER_GIVES_UP,
                                  "etcd has keys that decree has never had" MOVER_RESTORE));
}

static bool find_position(struct mover *mover)
{
    struct mover_work *work = &mover->work;

    if (!remote_revision(&mover->remote, &work->position))
        return mover_fail_remote(mover);
    if (!mover_may_act(mover))
        return false;
    mover->progress.etcd_revision = work->position;
    if (mover->remote.minor < 4 || mover->remote.cluster_id == mover->view.cluster_id)
        return mover_fail(mover, MOVER_GIVES_UP, "%s is %s", mover->remote.urls[mover->remote.at],
                          mover->remote.minor < 4 ? "older than etcd 3.4"
                                                  : "this cluster of decree");
    if (work->position > mover->revision)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd is at revision %" PRId64
                          ", which decree has not reached" MOVER_RESTORE,
                          work->position);
    if (work->position < mover->forgotten)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd is at revision %" PRId64
                          ", and decree has compacted up to %" PRId64 MOVER_RESTORE,
                          work->position, mover->forgotten);
    /* Somebody else may have written etcd's last revisions, so the hashes must be compared again. */
    work->is_proven = false;
    work->knows_position = true;
    return replay_find_leases(mover);
}

/* ---- unfencing ---- */

/* Makes etcd change its leader, because a new leader restarts the TTLs of all leases. The call has to go to the present leader. */
static bool change_leader(struct mover *mover)
{
    Etcdserverpb__MoveLeaderRequest request = ETCDSERVERPB__MOVE_LEADER_REQUEST__INIT;
    struct remote *remote = &mover->remote;

    remote_free(remote_members(remote));
    for (size_t i = 0; i < 2 * remote->url_count; i++) {
        if (!mover_may_act(mover))
            return false;
        if (!remote_connect_to(remote, i % remote->url_count) ||
            request.targetid == remote->member_id)
            continue;
        if (request.targetid != 0 && remote_tell(remote, &request.base)) {
            mover_rest(mover, REVOKED_MS);
            return mover_fail(mover, MOVER_TRIES_AGAIN,
                              "leases had run out in etcd, so it has got a new leader");
        }
        request.targetid = remote->member_id;
    }
    return mover_fail(
        mover, MOVER_TRIES_AGAIN,
        "leases have run out in etcd, and it would delete their keys; restart etcd, which renews them");
}

/* Gives etcd's leases their full TTL again, before the alarm that fences etcd is lifted. Without
 * the alarm, etcd would revoke an expired lease, and so make a revision that decree lacks. */
static bool check_leases(struct mover *mover)
{
    struct lease_rows rows = {0};
    bool is_fine = mover_list_leases_of_etcd(mover, &rows) &&
                   mover_call_for_leases(mover, LEASES_ASK_LEFT, &rows);
    bool has_run_out = false;

    for (size_t i = 0; is_fine && i < rows.count; i++)
        has_run_out |= rows.all[i].number <= 0;
    is_fine = is_fine && (has_run_out ? change_leader(mover)
                                      : mover_call_for_leases(mover, LEASES_RENEW, &rows));
    lease_rows_release(&rows);
    return is_fine;
}

/* Records in the log that the return of the data is about to change etcd, and whether etcd's
 * authentication is on. It also records up to which auth revision etcd has decree's passwords.
 *
 * is_fenced says that etcd has this cluster's alarm or lock, as the etcd that decree has replaced
 * does. Any other etcd is taken to be restored from a snapshot of decree. From version 3.5 on, such
 * an etcd is simply sent all password hashes. Version 3.4 accepts no hashes, so its own auth
 * revision is used to tell how recent its passwords are.
 */
static bool touch(struct mover *mover, bool is_fenced)
{
    uint64_t users_version, passwords_revision = mover->state.passwords_revision;
    bool is_enabled = false;

    if (mover->state.touch != MIGRATION_UNTOUCHED)
        return return_users_can_travel(mover, passwords_revision);
    if (!remote_users_version(&mover->remote, &users_version, &is_enabled))
        return mover_fail_remote(mover);
    if (!is_fenced)
        passwords_revision = mover->remote.minor >= 5 ? 0 : users_version - 1;
    return return_users_can_travel(mover, passwords_revision) &&
           mover_propose(mover, MIGRATION_TOUCH,
                         is_enabled ? MIGRATION_HAD_USERS : MIGRATION_WAS_OPEN, passwords_revision,
                         mover->remote.cluster_id, (struct kv_bytes){0});
}

static bool prepare(struct mover *mover)
{
    struct alarm_fences fences;
    bool has_alarm, has_lock, is_foreign;

    if (!replay_limit_ahead(mover) ||
        !mover_note(mover, mover->state.delay_ms > 0 ? WAITING " with writers limited" : WAITING))
        return false;
    remote_prefer_leader(&mover->remote);
    if (!find_position(mover) || !check_keys(mover) ||
        !fence_refuse_foreign(mover, MOVER_GIVES_UP) || !fence_find_alarms(mover, &fences) ||
        !fence_find_lock(mover, &has_lock, &is_foreign))
        return false;
    if (fences.has_other_alarm)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd has an alarm; see `etcdctl alarm list`, and end its cause");
    has_alarm = fences.own_count > 0;
    mover->work.is_prepared = (!has_alarm || check_leases(mover)) &&
                              touch(mover, has_alarm || has_lock) &&
                              return_users_set(mover, USERS_LOCKED) &&
                              (!has_alarm || check_leases(mover)) && fence_lift_alarms(mover);
    if (has_lock &&
        mover->work.next_try_ms <
            mover->work.alone_ms) /* A late call from fence_guard() could lock etcd again. */
        mover->work.next_try_ms = mover->work.alone_ms;
    return mover->work.is_prepared;
}

/* ---- rounds ---- */

static bool compact_etcd(struct mover *mover, int64_t revision)
{
    Etcdserverpb__CompactionRequest request = ETCDSERVERPB__COMPACTION_REQUEST__INIT;

    if (revision <= mover->work.etcd_compacted || revision > mover->work.position)
        return true;
    request.revision = revision;
    if (!mover_may_act(mover))
        return false;
    if (!remote_tell(&mover->remote, &request.base) &&
        !remote_says(&mover->remote, "has been compacted"))
        return mover_fail_remote(mover);
    mover->work.etcd_compacted = revision;
    return true;
}

/* Brings etcd up to the store's present revision, and makes its leases match the store's. */
static bool run_round(struct mover *mover)
{
    struct lease_rows here = {0};
    int64_t revision, reached;
    bool is_done = mover_list_leases_here(mover, &here, &revision) &&
                   replay_up_to(mover, revision) &&
                   (remote_revision(&mover->remote, &reached) || mover_fail_remote(mover)) &&
                   (reached == revision ||
                    mover_fail(mover, MOVER_TRIES_AGAIN, "etcd is further than expected")) &&
                   replay_match_leases(mover, &here) && compact_etcd(mover, mover->compacted);

    lease_rows_release(&here);
    mover->progress.etcd_revision = mover->work.position;
    return is_done;
}

/* Shows in the migration's status that the hashes of decree's store and etcd's are being compared.
 * No changes go to etcd meanwhile, so the estimate of when it catches up is cleared. */
static bool note_comparing(struct mover *mover)
{
    mover->progress.left_ms = 0;
    return mover_note(mover, MOVER_HASHING);
}

/* Finds the URL of each voter of etcd, so that send_the_rest() can compare their revisions. That is
 * needed because the compared hash comes from only one of them. */
static bool meet_voters(struct mover *mover)
{
    struct remote client;
    bool is_fine = mover_meet_voters(mover, &client);

    mover->second_link.disconnect(mover->second_link.context);
    return is_fine || mover_fail(mover, MOVER_TRIES_AGAIN, "%s", client.text);
}

/* Compares the hashes of decree's store and etcd's. It downloads a snapshot of etcd and hashes
 * that, instead of asking etcd for the hash. While etcd computes a hash, it may answer no
 * renewals, so short leases would expire. */
static bool prove_return(struct mover *mover)
{
    struct store_hash here, there;

    if (!note_comparing(mover) || !mover_hash_here(mover, 0, &here) ||
        !mover_note(mover, REPLAYING) || !replay_up_to(mover, here.revision) ||
        !compact_etcd(mover, here.compacted) || !note_comparing(mover) ||
        !snapshot_hash(mover, &there))
        return false;
    if (there.compacted > here.compacted && there.compacted > 0)
        return mover_propose(mover, MIGRATION_COMPACT, (uint64_t)there.compacted, 0, 0,
                             (struct kv_bytes){0});
    if (here.hash == there.hash && here.revision == there.revision)
        return meet_voters(mover) && mover_note_proof(mover, here, mover->state.order);
    return mover_fail(
        mover, ++mover->work.mismatches < MOVER_MISMATCHES_MAX ? MOVER_TRIES_AGAIN : MOVER_GIVES_UP,
        "at revision %" PRId64 ", the hash is %" PRIu32 " in etcd and %" PRIu32
        " in decree" MOVER_RESTORE,
        here.revision, there.hash, here.hash);
}

/* ---- handing over ---- */

static bool list_leases_by_length(struct mover *mover, struct lease_rows *short_ones,
                                  struct lease_rows *long_ones)
{
    int64_t revision;
    size_t count = 0;

    if (!mover_list_leases_here(mover, long_ones, &revision))
        return false;
    for (size_t i = 0; i < long_ones->count; i++) {
        if (long_ones->all[i].number > SHORT_LEASE_SECONDS)
            long_ones->all[count++] = long_ones->all[i];
        else if (!lease_rows_add(short_ones, long_ones->all[i].id, 0))
            return mover_fail_memory(mover);
    }
    long_ones->count = count;
    return true;
}

/* Renews etcd's leases while clients are paused. A client counts a TTL from its last renewal in
 * decree, so the lease must not end earlier than that in etcd.
 *
 * If there are many long leases, those are renewed only after the pause. They can wait, because
 * mover_tend() has left each of them three quarters of its TTL. The migration's own user stays
 * in etcd for these renewals, because the operator's user may have lost its rights while decree
 * served.
 */
static bool renew_in_pause(struct mover *mover)
{
    struct lease_rows short_ones = {0}, long_ones = {0};
    bool is_done = list_leases_by_length(mover, &short_ones, &long_ones) &&
                   mover_call_for_leases(mover, LEASES_RENEW, &short_ones) &&
                   (long_ones.count <= LONG_LEASES_IN_PAUSE_MAX
                        ? mover_call_for_leases(mover, LEASES_RENEW, &long_ones)
                        : mover_propose(mover, MIGRATION_OWE, true, 0, 0, (struct kv_bytes){0}));

    mover->work.login_wait_ms = MOVER_LOGINS_MS;
    for (size_t i = 0; long_ones.count > LONG_LEASES_IN_PAUSE_MAX && i < long_ones.count; i++)
        if ((uint64_t)long_ones.all[i].number < mover->work.login_wait_ms / 250)
            mover->work.login_wait_ms = (uint64_t)long_ones.all[i].number * 250;
    lease_rows_release(&short_ones);
    lease_rows_release(&long_ones);
    return is_done;
}

static int by_seconds(const void *one, const void *other)
{
    const struct lease_row *first = one, *second = other;

    if (first->number != second->number)
        return first->number < second->number ? -1 : 1;
    return (first->id > second->id) - (first->id < second->id);
}

static bool leave_etcd(struct mover *mover)
{
    bool has_own_user;

    return (etcd_lock_has_own_user(&mover->remote, &has_own_user) &&
            (!has_own_user || etcd_lock_remove_own_user(&mover->remote))) ||
           mover_fail_remote(mover);
}

/* Renews the long leases that renew_in_pause() has postponed, the shortest first. Then it deletes
 * the migration's own user from etcd. So if that user is gone, the renewals have been made
 * already. */
bool move_back_renew_the_rest(struct mover *mover)
{
    struct lease_rows short_ones = {0}, long_ones = {0};
    bool is_done = mover_note(mover, "renewing the leases in etcd") &&
                   list_leases_by_length(mover, &short_ones, &long_ones);

    if (long_ones.count > 1)
        qsort(long_ones.all, long_ones.count, sizeof(long_ones.all[0]), by_seconds);
    mover->remote.lacks_own_user = false;
    is_done = is_done &&
              ((mover_call_for_leases(mover, LEASES_RENEW, &long_ones) && leave_etcd(mover)) ||
               (mover->remote.status != GRPC_UNAVAILABLE && mover_own_user_is_gone(mover)));
    lease_rows_release(&short_ones);
    lease_rows_release(&long_ones);
    return is_done && mover_propose(mover, MIGRATION_OWE, false, 0, 0, (struct kv_bytes){0}) &&
           mover_note(mover, "");
}

/* Waits about as long as clients need to log in at etcd. It does so by logging in itself, at the
 * same time as they do. Clients with passwords have to log in again after the hand-over, because
 * etcd does not know decree's tokens. */
static void await_logins(struct mover *mover)
{
    if (mover->is_auth_enabled && mover_note(mover, MOVER_AWAITS_LOGINS))
        (void)remote_time_login(&mover->remote, mover->work.login_wait_ms);
}

static bool open_etcd(struct mover *mover, uint64_t paused_since_ms)
{
    if (!return_users_set(mover, USERS_OPEN) || !mover_enter(mover, MIGRATION_PASSING, 0))
        return false;
    if (paused_since_ms != 0) {
        await_logins(mover);
        mover_count_pause(mover, paused_since_ms);
    } else {
        /* The length of the pause is unknown, because an earlier mover began it. */
        mover->progress.paused_ms = 0;
    }
    mover->work = (struct mover_work){0};
    return mover_note(mover, "");
}

static bool send_the_rest(struct mover *mover)
{
    char text[COMPARISON_TEXT_BYTES];
    int64_t revision;

    if (!run_round(mover) || !return_users_can_travel(mover, mover->state.passwords_revision) ||
        !renew_in_pause(mover))
        return false;
    if (!mover_voters_are_level(mover, text))
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd's members differ in their revisions" MOVER_RESTORE);
    if (!remote_revision(&mover->remote, &revision))
        return mover_fail_remote(mover);
    if (revision != mover->revision || !mover->work.is_proven)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd needs another comparison");
    if (mover->auth_revision != mover->work.locked_revision)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "the users have changed at the last moment");
    return mover_is_current(mover);
}

/* Fails this try to make etcd serve again. It is called if unlocking etcd would take longer than
 * clients may be paused. Unlocking comes after decree has committed the switch to etcd, so the
 * switch could not be undone if the time ran out. The next try estimates the time again. */
static bool refuse_long_opening(struct mover *mover)
{
    struct mover_work *work = &mover->work;

    work->locked_revision = 0;
    work->next_try_ms = mover_now_ms(mover) + MOVER_RETRY_MS;
    return mover_fail(mover, ++work->tries >= MOVER_TRIES_MAX ? MOVER_GIVES_UP : MOVER_TRIES_AGAIN,
                      "giving etcd's users their roles again would take about %" PRIu64
                      " ms; raise --max-pause",
                      work->opening_ms);
}

static bool hand_over(struct mover *mover)
{
    uint64_t began_ms = mover_now_ms(mover), delay_ms = mover->state.delay_ms;
    struct mover_work *work = &mover->work;
    enum mover_verdict verdict;
    char trouble[MOVER_TEXT_BYTES];
    bool has_all;

    if (work->opening_ms >= mover->state.pause_ms)
        return refuse_long_opening(mover);
    if (!mover_enter(mover, MIGRATION_CLOSED, 0))
        return false;
    mover->remote.deadline_ms = began_ms + mover->state.pause_ms - work->opening_ms;
    has_all = send_the_rest(mover);
    mover->remote.deadline_ms = 0;
    if (has_all && mover_enter(mover, MIGRATION_OPENING, work->position))
        return open_etcd(mover, began_ms);
    verdict = ++work->tries >= MOVER_TRIES_MAX ? MOVER_GIVES_UP : mover->verdict;
    memcpy(trouble, mover->trouble, sizeof(trouble));
    if (mover_enter(mover, MIGRATION_RETURNING, 0) && delay_ms > 0)
        (void)mover_propose(mover, MIGRATION_HOLD, mover->state.floor, delay_ms, 0,
                            (struct kv_bytes){0});
    mover_count_pause(mover, began_ms);
    work->locked_revision = 0;
    work->next_try_ms = mover_now_ms(mover) + MOVER_RETRY_MS;
    return mover_fail(mover, verdict, "the hand-over was taken back: %s", trouble);
}

/* Makes etcd serve in decree's place with hand_over(), which pauses all clients, or prepares for
 * that. While writers are being slowed, a write could wait both for its delay and for that pause.
 * If the sum would be too long, this only switches to the shorter delay of pace_last_delay_ms().
 * The hand-over follows in a later call, once the longer delays have run out. */
static bool approach_hand_over(struct mover *mover)
{
    uint64_t longest_ms = migration_longest_delay_ms(&mover->state);
    uint64_t delay_ms = pace_last_delay_ms(mover->state.pause_ms, longest_ms);

    if (mover->state.delay_ms == 0 || delay_ms == 0)
        return hand_over(mover);
    if (!mover_propose(mover, MIGRATION_HOLD, mover->state.floor, delay_ms, 0,
                       (struct kv_bytes){0}))
        return false;
    mover->work.has_last_delay = true;
    mover->work.next_try_ms = mover_now_ms(mover) + longest_ms;
    return true;
}

/* Sends etcd one round of changes, and hands over to etcd if that round was short. Its duration
 * predicts that of the final round, during which clients are paused. The limit for "short" rises
 * with each round, so that a hand-over is tried in the end. */
static bool go_back(struct mover *mover)
{
    struct mover_work *work = &mover->work;
    uint64_t began_ms;

    if (!work->is_prepared ? !prepare(mover) : !work->knows_position && !find_position(mover))
        return false;
    if (!mover_note(mover, REPLAYING))
        return false;
    /* Send etcd any changes of users now, so that they do not lengthen the pause of clients in
     * hand_over(). */
    if (work->is_proven && work->locked_revision != mover->auth_revision)
        return return_users_can_travel(mover, mover->state.passwords_revision) &&
               return_users_set(mover, USERS_LOCKED);
    began_ms = mover_now_ms(mover);
    if (!run_round(mover))
        return false;
    if (!work->is_proven)
        return prove_return(mover);
    if (mover_now_ms(mover) < work->next_try_ms) {
        mover_rest(mover, 50);
        return true;
    }
    if (work->has_last_delay)
        return hand_over(mover);
    if (mover_now_ms(mover) - began_ms > mover->state.pause_ms / 3 + (uint64_t)work->rounds++ * 10)
        return true;
    return approach_hand_over(mover);
}

/* Begins a new attempt (migration.h). From then on, mover_may_act() fails for a former leader that
 * still works on the migration, so it sends etcd no more changes. Calls that it has already sent
 * may still arrive. */
static bool begin_own_return(struct mover *mover)
{
    if (!mover_enter(mover, (enum migration_phase)mover->state.phase, mover->revision))
        return false;
    mover->work.has_own_attempt = true;
    mover->work.alone_ms = mover_now_ms(mover) + REMOTE_DOUBT_MS;
    if (mover->state.touch != MIGRATION_UNTOUCHED)
        mover->remote.doubt_until_ms = mover_now_ms(mover) + REMOTE_DOUBT_MS;
    return true;
}

/* Makes etcd refuse writes again, after the return of the data to it was called off. An alarm is
 * preferred, because it also stops root and the expiry of leases. But an etcd before 3.6 skips its
 * permission checks while an alarm is raised. So if such an etcd has users, their roles are revoked
 * instead (etcd_lock.h). */
static bool fence_again(struct mover *mover)
{
    bool is_old = false;

    mover->remote.lacks_own_user = false;
    if (!fence_finds_old_etcd(mover, &is_old))
        return mover_own_user_is_gone(mover);
    if (is_old && (mover->state.touch == MIGRATION_HAD_USERS || mover->is_auth_enabled))
        return fence_raise(mover);
    return (fence_raise_alarm(mover, is_old) || mover_own_user_is_gone(mover)) &&
           return_users_set(mover, USERS_AS_BEFORE);
}

/* Does the next piece of work in returning the data to etcd. If the phase is CLOSED here, an
 * earlier call of hand_over(), for example on a former leader, has paused the clients and not
 * finished. How far it got is unknown, so decree goes back to serving. */
bool move_back_step(struct mover *mover)
{
    uint64_t now_ms = mover_now_ms(mover);
    bool is_fine;

    if (mover->state.phase == MIGRATION_CLOSED)
        return mover_enter(mover, MIGRATION_RETURNING, 0);
    if (!mover->work.has_own_attempt)
        return begin_own_return(mover);
    if (now_ms < mover->remote.doubt_until_ms) {
        mover_rest(mover, mover->remote.doubt_until_ms - now_ms);
        return true;
    }
    if (mover->state.phase == MIGRATION_OPENING)
        return open_etcd(mover, 0);
    if (mover->state.phase == MIGRATION_RECALLING)
        return mover_note(mover, "fencing etcd again") && fence_again(mover) &&
               mover_enter(mover, MIGRATION_SERVING, 0) && mover_note(mover, "");
    is_fine = go_back(mover);
    mover->work.knows_position = mover->work.knows_position && is_fine;
    mover->work.has_last_delay = mover->work.has_last_delay && is_fine;
    return is_fine;
}
