/* SPDX-License-Identifier: MIT */
/* move_in.c -- follows etcd, proves that the stores are equal, and cuts over; see mover_inside.h.
 *
 * A watch of all keys brings the changes. It begins before the snapshot, and the link keeps its messages, so etcd cannot
 * compact changes that decree still needs while the snapshot is copied. A watch does not show compactions, leases and
 * users, so do_chores() polls for those.
 */
#include <inttypes.h>

#include "arithmetic.h"
#include "mover_inside.h"
#include "remote_users.h"

#define FOLLOWING "following etcd"
#define PUMP_MS 50u
#define CHORES_MS 500u
/* A watch that is behind etcd counts as broken after this long without a message. */
#define SILENCE_MS 5000u
/* The voters are compared for so many times as long as following etcd takes in between. */
#define COMPARING_TIMES 10u
#define GAP_ROUNDS_MAX 16u
/* The migration is given up after this many copies of etcd in a row whose hashes did not match
 * etcd's. */
#define COPIES_MAX 3u

/* ---- the watch ---- */

static void close_watch(struct mover *mover)
{
    mover->remote.link.watch_close(mover->remote.link.context);
    mover->work.is_watching = false;
    mover->named_leases.count = 0;
    byte_buffer_reset(&mover->batch, 0);
}

/* Opens a watch of all keys, and notes that the hashes of etcd's store and decree's must be
 * compared again. That is needed because a new watch can miss changes. Before etcd 3.4.36 and
 * 3.5.18, a watch that begins at the compacted revision lacks that revision's deletions. */
static bool open_watch(struct mover *mover, int64_t revision)
{
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    uint8_t bytes[64];
    int64_t present;

    close_watch(mover);
    if (!remote_revision(&mover->remote, &present))
        return mover_fail_remote(mover);
    create.key = create.range_end = remote_bytes(REMOTE_ZERO);
    create.start_revision = revision > 0 ? revision : present + 1;
    create.fragment = true;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    mover->remote.link.watch_open(
        mover->remote.link.context,
        (struct kv_bytes){bytes, etcdserverpb__watch_request__pack(&request, bytes)},
        mover->remote.token);
    mover->work.is_watching = true;
    mover->work.watched_member = mover->remote.member_id;
    mover->work.watch_main = 0;
    mover->work.is_proven = false;
    return true;
}

static bool has_change(const struct mover *mover, const struct kv_change *change)
{
    if (change->pair.mod_revision != mover->revision)
        return change->pair.mod_revision < mover->revision;
    return mover->state.is_partial == 0 || (uint64_t)change->sub <= mover->state.last_sub;
}

/* Adds an event of the watch to the batch. The event's position within its revision gives its sub revision. */
static bool take_event(struct mover *mover, const Mvccpb__Event *event)
{
    const Mvccpb__KeyValue *pair = event->kv;
    struct mover_work *work = &mover->work;
    int64_t last_main = work->watch_main;
    struct kv_change change;

    if (pair == NULL)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's watch has sent an event without a key");
    work->watch_sub = pair->mod_revision == last_main ? work->watch_sub + 1 : 0;
    work->watch_main = pair->mod_revision;
    change = (struct kv_change){{remote_kv_bytes(pair->key), remote_kv_bytes(pair->value),
                                 pair->create_revision, pair->mod_revision, pair->version,
                                 pair->lease},
                                work->watch_sub,
                                event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE};
    if (has_change(mover, &change))
        return true;
    return first_copy_add(mover, &change, last_main) &&
           (pair->lease == 0 || lease_rows_add(&mover->named_leases, pair->lease, 0) ||
            mover_fail_memory(mover));
}

static bool take_response(struct mover *mover, struct kv_bytes message, bool *ret_goes_on)
{
    Etcdserverpb__WatchResponse *response = etcdserverpb__watch_response__unpack(NULL, message.size,
                                                                                 message.data);
    bool is_taken = true;

    *ret_goes_on = false;
    if (response == NULL)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's watch is malformed");
    if (response->compact_revision > 0)
        is_taken = mover_fail(mover, MOVER_COPIES_AGAIN,
                              "etcd has compacted changes that decree lacks");
    if (is_taken && response->canceled)
        is_taken = mover_fail(mover, MOVER_TRIES_AGAIN, "etcd has ended the watch: %s",
                              response->cancel_reason);
    for (size_t i = 0; is_taken && i < response->n_events; i++)
        is_taken = take_event(mover, response->events[i]);
    *ret_goes_on = is_taken && response->fragment;
    remote_free(response);
    return is_taken;
}

/* Copies the changes that the watch has received, for about PUMP_MS at most. It waits up to wait_ms for the first message. */
static bool pump(struct mover *mover, uint64_t wait_ms)
{
    const struct link_port *link = &mover->remote.link;
    uint64_t until_ms = mover_now_ms(mover) + PUMP_MS;
    char reason[LINK_TEXT_BYTES];
    struct kv_bytes message;
    bool is_fine = true, goes_on = false;

    if (!mover->work.is_watching &&
        !open_watch(mover, mover->revision + (mover->state.is_partial == 0)))
        return false;
    for (; is_fine; wait_ms = goes_on ? remote_left_ms(&mover->remote, SILENCE_MS) : 0) {
        enum link_news news = link->watch_next(link->context, wait_ms, &message, reason);

        if (news == LINK_MESSAGE)
            is_fine = take_response(mover, message, &goes_on);
        else if (goes_on || (news == LINK_END && mover->batch.size == 0))
            is_fine = mover_fail(mover, MOVER_TRIES_AGAIN, "the watch of etcd has ended: %s",
                                 news == LINK_END ? reason : "it is silent");
        if (!goes_on && (news != LINK_MESSAGE || mover_now_ms(mover) >= until_ms))
            break;
    }
    if (is_fine && first_copy_flush(mover, false))
        return true;
    close_watch(mover);
    return false;
}

static bool catch_up(struct mover *mover, int64_t revision)
{
    uint64_t moved_ms = mover_now_ms(mover);

    mover->progress.etcd_revision = revision;
    while (mover->revision - (int64_t)mover->state.is_partial < revision) {
        int64_t main = mover->work.watch_main, sub = mover->work.watch_sub;

        if (!pump(mover, remote_left_ms(&mover->remote, PUMP_MS)) || !mover_is_current(mover))
            return false;
        if (main != mover->work.watch_main || sub != mover->work.watch_sub)
            moved_ms = mover_now_ms(mover);
        if (mover_now_ms(mover) - moved_ms > SILENCE_MS) {
            close_watch(mover);
            remote_leave(&mover->remote);
            return mover_fail(mover,
                              ++mover->work.refusals > 2 ? MOVER_COPIES_AGAIN : MOVER_TRIES_AGAIN,
                              "etcd's watch does not send the revision %" PRId64, revision);
        }
    }
    return true;
}

/* ---- polling for compactions, leases and users ---- */

static bool compact_to(struct mover *mover, int64_t revision)
{
    return revision <= mover->compacted ||
           mover_propose(mover, MIGRATION_COMPACT, (uint64_t)revision, 0, 0, (struct kv_bytes){0});
}

/* Keeps the end of a lease from being copied while the lease still has keys in the store, by
 * removing its row from the list. Otherwise the store would keep the lease without a TTL until the
 * deletions of these keys are copied. If etcd were lost meanwhile, the keys would stay for ever. */
static void postpone_ends(void *argument, const struct member_view *view)
{
    struct lease_rows *rows = argument;
    size_t count = 0;

    for (size_t i = 0; i < rows->count; i++)
        if (rows->all[i].number > 0 || !kv_lease_has_keys(view->kv, rows->all[i].id))
            rows->all[count++] = rows->all[i];
    rows->count = count;
}

/* Marks the TTL of each lease without keys as unknown. */
static void forget_keyless_ttls(void *argument, const struct member_view *view)
{
    struct lease_rows *rows = argument;

    for (size_t i = 0; i < rows->count; i++)
        if (!kv_lease_has_keys(view->kv, rows->all[i].id))
            rows->all[i].number = MIGRATION_ENDLESS_SECONDS;
}

/* Copies etcd's new and ended leases to the store.
 *
 * Comparing the ids misses a lease that was revoked and granted again with another TTL. So in the
 * last round (is_last), when etcd refuses writes, this also fetches the TTL of each lease without
 * keys. A lease with keys needs no such check. It has not been revoked since it last had no keys,
 * and refresh_leases() or copy_named_leases() has fetched its TTL since then. */
static bool follow_leases(struct mover *mover, bool is_last)
{
    struct lease_rows here = {0}, changed = {0}, *there = &mover->leases;
    int64_t revision;
    bool is_done = mover_list_leases_of_etcd(mover, there) &&
                   mover_list_leases_here(mover, &here, &revision) &&
                   (!is_last || mover_visit(mover, forget_keyless_ttls, &here));

    for (size_t i = 0; is_done && i < there->count; i++) {
        const struct lease_row *row = lease_rows_find(&here, there->all[i].id);

        if (row == NULL || mover_lacks_time(row->number))
            is_done = lease_rows_add(&changed, there->all[i].id, 0) || mover_fail_memory(mover);
    }
    is_done = is_done && mover_call_for_leases(mover, LEASES_ASK, &changed);
    for (size_t i = 0; is_done && i < here.count; i++)
        if (lease_rows_find(there, here.all[i].id) == NULL)
            is_done = lease_rows_add(&changed, here.all[i].id, 0) || mover_fail_memory(mover);
    is_done = is_done && mover_visit(mover, postpone_ends, &changed) &&
              first_copy_leases(mover, &changed);
    lease_rows_release(&here);
    lease_rows_release(&changed);
    return is_done;
}

/* Asks etcd for the TTLs of all leases before a cut-over, and copies those that have changed. */
static bool refresh_leases(struct mover *mover)
{
    struct lease_rows here = {0}, changed = {0}, *there = &mover->leases;
    int64_t revision;
    bool is_done = mover_list_leases_of_etcd(mover, there) &&
                   mover_call_for_leases(mover, LEASES_ASK, there) &&
                   mover_list_leases_here(mover, &here, &revision);

    for (size_t i = 0; is_done && i < here.count; i++) {
        const struct lease_row *row = lease_rows_find(there, here.all[i].id);

        if (row != NULL && row->number > 0 && row->number != here.all[i].number)
            is_done = lease_rows_add(&changed, row->id, row->number) || mover_fail_memory(mover);
    }
    is_done = is_done && first_copy_leases(mover, &changed);
    lease_rows_release(&here);
    lease_rows_release(&changed);
    return is_done;
}

static bool compare_users(struct mover *mover, uint64_t own_changes, bool *ret_are_equal)
{
    bool is_enabled = mover->is_auth_enabled;
    uint64_t users_version;

    if (!remote_users_version(&mover->remote, &users_version, &is_enabled))
        return mover_fail_remote(mover);
    *ret_are_equal = users_version == mover->state.users_version + own_changes &&
                     is_enabled == mover->is_auth_enabled;
    return true;
}

/* Copies etcd's users if they differ from the store's. A failed cut-over may have left etcd locked,
 * which changes its users. So etcd is unlocked first. */
static bool follow_users(struct mover *mover)
{
    bool are_equal = false, is_unlocked = false;

    return compare_users(mover, 0, &are_equal) &&
           (are_equal || (fence_open_lock(mover, &is_unlocked) &&
                          (!is_unlocked || first_copy_run(mover, false))));
}

/* Keeps the store's copy of etcd's users up to date while etcd serves. decree needs the copy to
 * check the rights for the calls that it answers itself. Each update downloads a snapshot of
 * etcd, so none is made while authentication is off. */
bool move_in_keep_users(struct mover *mover)
{
    bool is_enabled = false;
    uint64_t users_version;

    if (mover->state.has_users == 0)
        return true;
    if (!mover->is_auth_enabled &&
        !remote_users_version(&mover->remote, &users_version, &is_enabled))
        return mover_fail_remote(mover);
    return (!(mover->is_auth_enabled || is_enabled) || follow_users(mover)) &&
           (mover->noted_sum == 0 || mover_note(mover, ""));
}

/* Catches up with what etcd has now: its changes, compaction and leases. If etcd is fenced, the store then has all of its
 * keys and leases. */
static bool do_chores(struct mover *mover, bool is_last)
{
    int64_t revision, compacted;

    if (!remote_revision(&mover->remote, &revision))
        return mover_fail_remote(mover);
    if (revision < mover->revision)
        return mover_fail(mover, MOVER_COPIES_AGAIN, "etcd's revision has fallen to %" PRId64,
                          revision);
    if (!catch_up(mover, revision))
        return false;
    if (!remote_compacted(&mover->remote, mover->compacted, revision, &compacted))
        return mover_fail_remote(mover);
    return compact_to(mover, compacted) && follow_leases(mover, is_last) &&
           (is_last || follow_users(mover));
}

static bool keep_up(struct mover *mover, uint64_t wait_ms)
{
    struct mover_work *work = &mover->work;
    uint64_t began_ms;

    if (!pump(mover, wait_ms))
        return false;
    began_ms = mover_now_ms(mover);
    if (began_ms >= work->next_chores_ms) {
        if (!do_chores(mover, false))
            return false;
        work->chores_ms = mover_now_ms(mover) - began_ms;
        work->next_chores_ms = mover_now_ms(mover) + CHORES_MS +
                               (work->chores_ms < MOVER_RETRY_MS ? work->chores_ms
                                                                 : MOVER_RETRY_MS);
    }
    return true;
}

/* ---- comparisons ---- */

static bool run_comparison(struct mover *mover)
{
    uint64_t order = mover->state.order, due_ms = 0;
    struct remote client;
    bool is_fine = mover_meet_voters(mover, &client);

    while (is_fine && !mover->comparison.is_over) {
        uint64_t began_ms = mover_now_ms(mover);

        /* Following etcd waits for several syncs of both logs, so it gets a small share of the time. */
        if (began_ms >= due_ms) {
            if (!mover_note(mover, "comparing etcd's members") || !keep_up(mover, 1))
                return false;
            due_ms = mover_now_ms(mover) + CHORES_MS +
                     min_u64(COMPARING_TIMES * (mover_now_ms(mover) - began_ms), SILENCE_MS);
        }
        if (!mover_is_current(mover))
            return false;
        if (mover->state.order != order)
            return mover_fail(mover, MOVER_TRIES_AGAIN, "another order has come");
        is_fine = etcd_comparison_step(&mover->comparison, mover_second_client(mover, &client));
    }
    return is_fine || mover_fail(mover, MOVER_TRIES_AGAIN, "%s", client.text);
}

/* Compares etcd's voters with each other, because the copy comes from only one of them. */
static bool compare_voters(struct mover *mover)
{
    char text[COMPARISON_TEXT_BYTES];
    bool is_done = run_comparison(mover);
    enum comparison_result result = etcd_comparison_result(&mover->comparison, text);

    mover->second_link.disconnect(mover->second_link.context);
    if (!is_done)
        return false;
    if (result == COMPARISON_DIFFERENT)
        return mover_fail(mover, MOVER_GIVES_UP, "%s", text);
    if (result == COMPARISON_MINORITY && !mover->remote.source->accepts_minority)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "%s; or give --from with --force", text);
    if (result != COMPARISON_MINORITY &&
        !etcd_comparison_covers(&mover->comparison, mover->work.watched_member)) {
        close_watch(mover);
        remote_leave(&mover->remote);
        return mover_fail(mover, MOVER_TRIES_AGAIN,
                          "the member of etcd that decree follows was not compared (%s)",
                          mover->comparison.reason);
    }
    for (size_t i = 0; i <= strlen(text); i++) /* A name that was cut may be invalid UTF-8. */
        mover->uncompared[i] = (char)((uint8_t)text[i] < 128 ? text[i] : '?');
    mover->progress.uncompared = mover->uncompared;
    return true;
}

/* Finds a voter that has missed a write since compare_voters(). Clients wait meanwhile. */
static bool compare_last_revisions(struct mover *mover)
{
    char text[COMPARISON_TEXT_BYTES];

    return mover_voters_are_level(mover, text) || mover_fail(mover, MOVER_GIVES_UP, "%s", text);
}

/* Compares the hashes of etcd's store and decree's. A single mismatch leads only to a retry,
 * because the hashes differ for a moment when etcd compacts a store that has no keys. */
static bool prove(struct mover *mover)
{
    uint64_t order = mover->state.order;
    struct store_hash there, here = mover->work.copied_hash;

    mover->work.copied_hash.revision = 0;
    if (here.revision != 0 && mover->state.wants_cut_over == 0) {
        mover->progress.activity = (char *)(uintptr_t)FOLLOWING;
        return mover_note_hash(mover, here, order);
    }
    if (!mover_note(mover, MOVER_HASHING) || !snapshot_hash(mover, &there) ||
        !catch_up(mover, there.revision) || !compact_to(mover, there.compacted) ||
        !mover_hash_here(mover, there.revision, &here))
        return false;
    if (store_hashes_are_equal(here, there)) {
        mover->progress.activity = (char *)(uintptr_t)FOLLOWING;
        return mover_note_proof(mover, here, order);
    }
    return mover_fail(mover,
                      ++mover->work.mismatches < MOVER_MISMATCHES_MAX ? MOVER_TRIES_AGAIN
                                                                      : MOVER_COPIES_AGAIN,
                      "at revision %" PRId64 ", the hash is %" PRIu32 " in etcd and %" PRIu32
                      " in decree; check that etcd's "
                      "members agree, with `etcdctl endpoint hashkv`",
                      there.revision, there.hash, here.hash);
}

/* ---- the cut-over ---- */

struct cut {
    bool is_old_etcd, locks;
    /* This is remote.users_changed as it was before the cut-over. Locking etcd changes its users,
     * and check_users() needs this value to tell those changes from anybody else's. */
    uint64_t users_changed;
    /* This part of the allowed pause is reserved for unlocking etcd after a failure. It does not
     * cover granting etcd's users their revoked roles again. etcd_lock_close() reserves that time
     * in addition. */
    uint64_t reserve_ms;
};

static bool check_alarms(struct mover *mover, bool needs_own)
{
    struct alarm_fences fences;
    bool holds = true;

    if (!fence_refuse_foreign(mover, MOVER_DROPS_WISH) || !fence_find_alarms(mover, &fences))
        return false;
    if (fences.has_other_alarm)
        return mover_fail(mover, MOVER_DROPS_WISH,
                          "etcd has an alarm; see `etcdctl alarm list`, and end its cause");
    if (needs_own && !alarm_fence_test(&mover->remote, &holds))
        return mover_fail_remote(mover);
    return !needs_own || (holds && alarm_fences_have(&fences, &mover->owner, mover->attempt)) ||
           mover_fail(mover, MOVER_TRIES_AGAIN, "somebody has disarmed the alarm that fences etcd");
}

/* Fails this try of the cut-over if etcd's users differ from the store's copy. The copy cannot
 * be updated now, because users are never copied from a fenced etcd. */
static bool check_users(struct mover *mover, const struct cut *cut)
{
    bool are_equal = false;

    return compare_users(mover, mover->remote.users_changed - cut->users_changed, &are_equal) &&
           (are_equal ||
            mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's users have changed at the last moment"));
}

static bool raise_fence(struct mover *mover, const struct cut *cut)
{
    struct kv *users;
    bool is_done;

    if (!check_users(mover, cut))
        return false;
    if (!cut->locks)
        return fence_raise_alarm(mover, cut->is_old_etcd);
    users = mover_copy_users(mover);
    is_done = users != NULL && fence_close_lock(mover, users);
    kv_free(users);
    return is_done;
}

/* Fails if etcd has changed while it was locked. The lock works through etcd's users and roles, so
 * it stops neither a client with root's certificate nor the expiry of a lease. */
static bool check_revision(struct mover *mover)
{
    int64_t revision;

    if (!remote_revision(&mover->remote, &revision))
        return mover_fail_remote(mover);
    return revision == mover->progress.etcd_revision ||
           mover_fail(mover, MOVER_TRIES_AGAIN,
                      "etcd has changed although it was locked: a client with root's rights "
                      "writes to it, or a lease has ended");
}

/* Records etcd's last revision in decree's log before the cut-over commits, so that a later leader
 * knows it. fence_guard() reports etcd's revisions after it as stray writes. */
static bool note_fence(struct mover *mover)
{
    mover->progress.fenced_revision = mover->progress.etcd_revision;
    return mover_note(mover, "taking over");
}

/* Makes etcd refuse writes, and copies its last changes. Then it checks that etcd has refused them
 * all the time, and that no other cluster of decree is taking over from this etcd too. */
static bool take_the_rest(struct mover *mover, const struct cut *cut, uint64_t began_ms)
{
    return raise_fence(mover, cut) && do_chores(mover, true) && compare_last_revisions(mover) &&
           other_clients_stay_away(mover, began_ms) &&
           (remote_log_index(&mover->remote, &mover->progress.fenced_index) ||
            mover_fail_remote(mover)) &&
           check_users(mover, cut) && check_alarms(mover, !cut->locks) &&
           (!cut->locks || (check_revision(mover) && note_fence(mover))) &&
           mover_is_current(mover) &&
           (mover->work.is_proven ||
            mover_fail(mover, MOVER_TRIES_AGAIN, "the watch of etcd broke during the pause"));
}

/* Undoes a failed cut-over, so that decree passes clients' calls on to etcd again. The cut-over has
 * blocked writes either by revoking the users' roles (etcd_lock.h) or with an alarm. Roles are
 * given back before calls resume, because clients would take "permission denied" for a real answer.
 * An alarm is lifted only afterwards, because the relay (relay.h) recognizes the calls that an
 * alarm has blocked, and repeats them. */
static bool withdraw(struct mover *mover)
{
    bool is_unlocked;

    mover->progress.fenced_index = 0;
    mover->progress.fenced_revision = 0;
    if ((mover->is_auth_enabled && !fence_open_lock(mover, &is_unlocked)) ||
        !mover_enter(mover, MIGRATION_FOLLOWING, 0))
        return false;
    mover->work.has_lifted = fence_lift_alarms(mover);
    if (mover->work.paused_since_ms != 0)
        mover_count_pause(mover, mover->work.paused_since_ms);
    mover->work.paused_since_ms = 0;
    return mover->work.has_lifted;
}

/* Catches up with etcd until a round of copying is short, so that little is left to copy while
 * clients are paused. */
static bool close_the_gap(struct mover *mover)
{
    for (unsigned rounds = 1;; rounds++) {
        uint64_t began_ms = mover_now_ms(mover);

        if (!do_chores(mover, false))
            return false;
        if (mover_now_ms(mover) - began_ms <= mover->state.pause_ms / 8 || rounds == GAP_ROUNDS_MAX)
            return true;
    }
}

/* A login takes about this long at etcd's default cost of bcrypt. A migration that has only a certificate cannot measure it. */
#define USUAL_LOGIN_MS 70u

/* Fails unless --max-pause allows enough time to lock etcd and to unlock it again. Locking revokes
 * the roles of all users. It also makes etcd hash three passwords: it creates the migration's own
 * user, logs in as that user, and replaces root's password. Unlocking reads the users, gives the
 * roles back, and hashes up to two passwords. A change of a role is assumed to cost as much as
 * reading a user. */
static bool check_time_for_lock(struct mover *mover, struct cut *cut)
{
    uint64_t login_ms = mover->remote.source->user[0] == '\0'
                            ? USUAL_LOGIN_MS
                            : remote_time_login(&mover->remote, mover->state.pause_ms);
    uint64_t began_ms = mover_now_ms(mover), read_ms, users = 0, needed_ms;
    struct kv *present = NULL;
    bool is_read = remote_users_fetch(&mover->remote, &present);
    uint64_t grants = is_read ? remote_users_count_grants(present, &users) : 0;

    kv_free(present);
    if (!is_read)
        return mover_fail_remote(mover);
    read_ms = mover_now_ms(mover) - began_ms;
    cut->reserve_ms = 2 * read_ms + 2 * login_ms;
    needed_ms = 3 * login_ms + 2 * read_ms * grants / (users + 1) + cut->reserve_ms;
    return needed_ms < mover->state.pause_ms ||
           mover_fail(mover,
                      ++mover->work.tries >= MOVER_TRIES_MAX ? MOVER_DROPS_WISH : MOVER_TRIES_AGAIN,
                      "locking etcd, and unlocking it after a failure, would take about %" PRIu64
                      " ms; raise --max-pause",
                      needed_ms);
}

/* Checks that etcd can be locked, and renews its leases. Leases still expire in a locked etcd,
 * and decree's members begin to renew them only after the cut-over. An expiry in between would
 * make a revision in etcd that decree lacks, and so prevent the way back. */
static bool prepare_lock(struct mover *mover, struct cut *cut)
{
    return check_time_for_lock(mover, cut) &&
           mover_call_for_leases(mover, LEASES_RENEW, &mover->leases) && close_the_gap(mover);
}

static bool prepare_cut(struct mover *mover, struct cut *cut)
{
    if (!mover_note(mover, "cutting over") || !fence_lift_alarms(mover) ||
        !check_alarms(mover, false) || !fence_finds_old_etcd(mover, &cut->is_old_etcd) ||
        !refresh_leases(mover) || !close_the_gap(mover))
        return false;
    cut->locks = cut->is_old_etcd && mover->is_auth_enabled;
    if ((cut->locks && !prepare_lock(mover, cut)) || !other_clients_have_no_streams(mover))
        return false;
    cut->users_changed = mover->remote.users_changed;
    return cut->locks == (cut->is_old_etcd && mover->is_auth_enabled) ||
           mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's users have changed at the last moment");
}

static bool release_streams(struct mover *mover)
{
    return mover->state.delay_ms == 0 ||
           mover_propose(mover, MIGRATION_STREAMS, false, 0, 0, (struct kv_bytes){0});
}

static bool cut_over(struct mover *mover)
{
    uint64_t began_ms;
    struct mover_work *work = &mover->work;
    enum mover_verdict verdict;
    char trouble[MOVER_TEXT_BYTES];
    struct cut cut = {0};
    bool has_all;

    if (!prepare_cut(mover, &cut)) {
        verdict = mover->verdict;
        memcpy(trouble, mover->trouble, sizeof(trouble));
        (void)release_streams(mover);
        work->next_try_ms = mover_now_ms(mover) + MOVER_RETRY_MS;
        return mover_fail(mover, verdict, "%s", trouble);
    }
    began_ms = mover_now_ms(mover);
    if (!mover_enter(mover, MIGRATION_FENCED, 0))
        return false;
    mover->remote.deadline_ms = began_ms + mover->state.pause_ms - cut.reserve_ms;
    has_all = take_the_rest(mover, &cut, began_ms);
    mover->remote.deadline_ms = 0;
    if (has_all && mover_enter(mover, MIGRATION_SERVING, mover->progress.etcd_revision)) {
        mover_count_pause(mover, began_ms);
        mover->progress.fenced_revision = mover->progress.etcd_revision;
        close_watch(mover);
        *work = (struct mover_work){0};
        return mover_note(mover, "");
    }
    verdict = ++work->tries >= MOVER_TRIES_MAX && mover->verdict == MOVER_TRIES_AGAIN
                  ? MOVER_DROPS_WISH
                  : mover->verdict;
    memcpy(trouble, mover->trouble, sizeof(trouble));
    work->paused_since_ms = began_ms;
    (void)withdraw(mover);
    work->next_try_ms = mover_now_ms(mover) + MOVER_RETRY_MS;
    return mover_fail(mover, verdict, "the cut-over %s taken back: %s",
                      mover->state.phase == MIGRATION_FENCED ? "is being" : "was", trouble);
}

/* ---- steps ---- */

/* Begins a new attempt (migration.h), which makes the attempts of earlier movers void. Otherwise
 * one of them could unlock etcd after this mover has locked it. */
static bool begin_own_attempt(struct mover *mover)
{
    if (!mover_enter(mover, MIGRATION_FOLLOWING, 0))
        return false;
    mover->work.has_own_attempt = true;
    mover->work.alone_ms = mover_now_ms(mover) + REMOTE_DOUBT_MS;
    return true;
}

static bool may_meet_late_calls(const struct mover *mover)
{
    return mover->is_auth_enabled && (mover_now_ms(mover) < mover->work.alone_ms ||
                                      mover_now_ms(mover) < mover->remote.doubt_until_ms);
}

static void look_at_wish(void *argument, const struct member_view *view)
{
    Decree__V1__MigrationProgress *progress = argument;
    struct kv_bytes bytes = kv_migration(view->kv)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);

    progress->wish_identity = note != NULL ? note->wish_identity : 0;
    progress->wish_order = note != NULL ? note->wish_order : 0;
    remote_free(note);
}

/* Drops the operator's request for a cut-over if `decree recover` has run since the request. A
 * recovered cluster has lost most of its members, so the operator must decide anew whether it
 * should take over from etcd. */
static bool keep_wish(struct mover *mover)
{
    Decree__V1__MigrationProgress *progress = &mover->progress;

    if (mover->state.wants_cut_over == 0)
        return true;
    if (progress->wish_order == mover->state.order &&
        progress->wish_identity != mover->view.identity)
        return mover_fail(
            mover, MOVER_DROPS_WISH,
            "decree was recovered during the cut-over, so etcd still serves; see --cut-over and --cancel");
    progress->wish_order = mover->state.order;
    progress->wish_identity = mover->view.identity;
    return true;
}

static bool follow(struct mover *mover)
{
    struct mover_work *work = &mover->work;
    bool is_alone;

    if ((!work->has_own_attempt && !begin_own_attempt(mover)) || !release_streams(mover))
        return false;
    work->has_lifted = work->has_lifted || fence_lift_alarms(mover);
    if (!work->has_lifted || !keep_wish(mover) || !keep_up(mover, PUMP_MS))
        return false;
    if ((mover->progress.equal_order != mover->state.order || mover->progress.equal_revision == 0 ||
         (mover->state.wants_cut_over != 0 && !work->is_proven)) &&
        ((mover->state.wants_cut_over == 0 && !compare_voters(mover)) || !prove(mover)))
        return false;
    if (mover->state.wants_cut_over == 0 || mover_now_ms(mover) < work->next_try_ms)
        return mover_note(mover, FOLLOWING);
    if (work->order != mover->state.order) {
        work->order = mover->state.order;
        work->tries = 0;
        mover->progress.paused_ms = 0;
        work->clients = (struct other_clients){0};
    }
    if (!other_clients_are_gone(mover, &is_alone))
        return false;
    if (!is_alone || may_meet_late_calls(mover))
        return mover_note(mover, "checking that etcd has no clients of its own");
    return compare_voters(mover) && cut_over(mover);
}

static bool await_unlocked(struct mover *mover)
{
    bool is_unlocked = false;

    while (fence_open_lock(mover, &is_unlocked) && mover_is_current(mover)) {
        if (is_unlocked)
            return true;
        mover_rest(mover, MOVER_RETRY_MS);
    }
    return false;
}

static bool copy(struct mover *mover)
{
    if (!await_unlocked(mover) || !open_watch(mover, 0) || !first_copy_run(mover, true))
        return false;
    mover->work.mismatches = mover->work.refusals = 0;
    mover->work.next_chores_ms = 0;
    return true;
}

/* Does the next piece of work on the move from etcd to decree. If the phase is FENCED here, a
 * cut-over was left unfinished, for example by an earlier mover. It is taken back. */
bool move_in_step(struct mover *mover)
{
    char trouble[MOVER_TEXT_BYTES];
    bool is_fine;

    if (!mover->work.knows_wish && !mover_visit(mover, look_at_wish, &mover->progress))
        return false;
    mover->work.knows_wish = true;
    if (mover->state.phase == MIGRATION_LIFTING)
        return fence_lift_alarms(mover) && await_unlocked(mover) &&
               fence_refuse_foreign(mover, MOVER_TRIES_AGAIN) &&
               mover_enter(mover, MIGRATION_PASSING, 0) && mover_note(mover, "");
    if (mover->state.phase == MIGRATION_FENCED)
        return withdraw(mover);
    is_fine = mover->state.phase == MIGRATION_COPYING ? copy(mover) : follow(mover);
    if (is_fine || mover->verdict != MOVER_COPIES_AGAIN)
        return is_fine;
    memcpy(trouble, mover->trouble, sizeof(trouble));
    if (++mover->work.copies > COPIES_MAX)
        return mover_fail(mover, MOVER_GIVES_UP, "%u copies have failed; the last one because %s",
                          COPIES_MAX, trouble);
    return mover->state.phase == MIGRATION_FOLLOWING && copy(mover);
}
