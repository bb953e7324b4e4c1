/* SPDX-License-Identifier: MIT */
/* fence.c -- keeps clients from writing to etcd. It chooses an alarm or a lock as the fence, raises and lifts it, and
 * checks it while decree serves. See mover_inside.h.
 */
#include <inttypes.h>

#include "etcd_lock.h"
#include "kv_auth.h"
#include "mover_inside.h"
#include "remote_users.h"

#define GUARD_MS 1000u
#define FOREIGN                                                                                                            \
    "etcd has the fence of another cluster of decree, which may serve these data; if that cluster is gone for good, open " \
    "etcd with `decree migrate --without decree`"

/* While etcd is being upgraded, its members run different versions. The oldest one decides whether
 * etcd counts as older than 3.6. */
bool fence_finds_old_etcd(struct mover *mover, bool *ret_is_old)
{
    struct remote *remote = &mover->remote;
    struct metrics_page page;

    if (!remote_connect(remote))
        return mover_fail_remote(mover);
    *ret_is_old = remote->minor < MINOR_WITH_RIGHTS ||
                  (remote_own_metrics(remote, &page) && page.cluster_minor != 0 &&
                   page.cluster_minor < MINOR_WITH_RIGHTS);
    return true;
}

bool fence_find_alarms(struct mover *mover, struct alarm_fences *ret_fences)
{
    return alarm_fences_find(&mover->remote, &mover->owner, ret_fences) || mover_fail_remote(mover);
}

bool fence_find_lock(struct mover *mover, bool *ret_is_own, bool *ret_is_foreign)
{
    struct etcd_lock lock;
    bool is_done = etcd_lock_find(&mover->remote, &mover->owner, &lock);

    *ret_is_own = lock.exists;
    *ret_is_foreign = lock.is_foreign;
    etcd_lock_release(&lock);
    return is_done || mover_fail_remote(mover);
}

bool fence_refuse_foreign(struct mover *mover, enum mover_verdict verdict)
{
    struct alarm_fences fences;
    bool is_own, is_foreign;

    return fence_find_alarms(mover, &fences) && fence_find_lock(mover, &is_own, &is_foreign) &&
           (!(is_foreign || fences.has_foreign_fence) || mover_fail(mover, verdict, FOREIGN));
}

/* ---- raising ---- */

/* Raises the CORRUPT alarm that fences etcd. An etcd before 3.6 also gets a NOSPACE alarm (see
 * alarm_fence.h). */
bool fence_raise_alarm(struct mover *mover, bool is_old_etcd)
{
    return mover_may_act(mover) &&
           (alarm_fence_raise(&mover->remote, &mover->owner, mover->attempt, is_old_etcd) ||
            mover_fail_remote(mover));
}

bool fence_close_lock(struct mover *mover, const struct kv *present)
{
    struct etcd_lock lock;
    bool is_done = etcd_lock_find(&mover->remote, &mover->owner, &lock) &&
                   etcd_lock_close(&lock, present);

    etcd_lock_release(&lock);
    return is_done || mover_fail_remote(mover);
}

/* Disarms the NOSPACE alarms that etcd has raised by itself. While such an alarm is raised, an etcd
 * before 3.6 checks no rights, and still accepts deletions. Clients could then change keys although
 * their roles have been revoked to keep them out (etcd_lock.h). */
static bool end_fullness(struct mover *mover)
{
    return mover_may_act(mover) &&
           (alarm_fences_end_fullness(&mover->remote, &mover->owner) || mover_fail_remote(mover));
}

/* Makes etcd refuse writes, in one of two ways. It locks etcd, that is, revokes the users' roles
 * (etcd_lock.h), if etcd is older than 3.6 and has authentication on. It also does so if etcd has
 * the record of an earlier locking, which may be incomplete or partly undone. Otherwise this
 * function raises an alarm. If etcd lists an alarm of this cluster but still accepts writes, that
 * alarm is lifted first, or the new one would have no effect. */
bool fence_raise(struct mover *mover)
{
    struct kv *present = NULL;
    bool is_old = false, has_lock, is_foreign, holds;
    bool is_done = fence_finds_old_etcd(mover, &is_old) &&
                   fence_find_lock(mover, &has_lock, &is_foreign) &&
                   (remote_users_fetch(&mover->remote, &present) || mover_fail_remote(mover));

    if (is_done && (has_lock || (is_old && kv_auth_is_enabled(present))))
        is_done = fence_close_lock(mover, present) &&
                  (mover->remote.minor >= MINOR_WITH_RIGHTS || end_fullness(mover));
    else if (is_done)
        is_done = (alarm_fence_test(&mover->remote, &holds) || mover_fail_remote(mover)) &&
                  (holds || fence_lift_alarms(mover)) && fence_raise_alarm(mover, is_old && !holds);
    kv_free(present);
    return is_done;
}

/* ---- lifting ---- */

/* Disarms all alarms that this cluster has raised in etcd. Each alarm carries the number of the
 * attempt (migration.h) in which it was raised, and even those with a number above mover->attempt
 * are disarmed. That is safe, because after listing the alarms, this confirms that mover->attempt
 * is still the current one. So no listed alarm comes from a later leader. A higher number can only
 * stem from a part of the log that `decree recover` has lost. */
bool fence_lift_alarms(struct mover *mover)
{
    struct alarm_fences fences;

    if (!fence_find_alarms(mover, &fences))
        return false;
    if (fences.own_count == 0)
        return true;
    mover->confirmed_ms = 0;
    return mover_may_act(mover) &&
           (alarm_fences_lift(&mover->remote, &fences, UINT64_MAX) || mover_fail_remote(mover));
}

/* Gives etcd's users their roles back at once, but removes the record of these roles (etcd_lock.h)
 * only later. A delayed call, such as one from a former leader of decree, could still revoke a
 * role, and the record is then needed to restore it. So the record stays in etcd until no such call
 * can arrive. */
bool fence_open_lock(struct mover *mover, bool *ret_is_gone)
{
    struct remote *remote = &mover->remote;
    bool removes = mover->work.alone_ms != 0 && mover_now_ms(mover) >= mover->work.alone_ms &&
                   mover_now_ms(mover) >= remote->doubt_until_ms;
    struct kv *present = NULL;
    struct etcd_lock lock;
    bool has_own_user = false;
    bool is_done = etcd_lock_find(remote, &mover->owner, &lock) &&
                   (lock.is_foreign || etcd_lock_has_own_user(remote, &has_own_user)) &&
                   (!lock.exists ||
                    (remote_users_fetch(remote, &present) && etcd_lock_open(&lock, present)));

    if (is_done && removes)
        is_done = etcd_lock_remove_record(&lock) &&
                  (!has_own_user || etcd_lock_remove_own_user(remote));
    *ret_is_gone = removes || !(lock.exists || has_own_user);
    kv_free(present);
    etcd_lock_release(&lock);
    return is_done || mover_fail_remote(mover);
}

/* ---- guarding ---- */

/* Checks whether etcd is still locked, that is, whether its users still lack their roles
 * (etcd_lock.h). Locking may also have given root a password that no client has. Whether somebody
 * has changed that password since cannot be checked. So whenever etcd's users have changed, this
 * sets it again. */
static bool check_lock(struct mover *mover, struct etcd_lock *lock, bool *ret_holds)
{
    struct remote *remote = &mover->remote;
    struct alarm_fences fences = {0};
    struct kv *present = NULL;
    bool is_enabled = true, is_done;
    uint64_t users_version, changed;

    if (!remote_users_version(remote, &users_version, &is_enabled) ||
        (remote->minor < MINOR_WITH_RIGHTS && !alarm_fences_find(remote, &mover->owner, &fences)))
        return false;
    *ret_holds = !fences.is_full;
    if (fences.is_full || users_version == mover->work.guarded_version)
        return true;
    changed = remote->users_changed;
    is_done = remote_users_fetch(remote, &present);
    *ret_holds = !is_done || etcd_lock_is_closed(lock, present);
    is_done = is_done && (!*ret_holds || etcd_lock_set_root(lock, true));
    if (is_done && *ret_holds)
        mover->work.guarded_version = users_version + remote->users_changed - changed;
    kv_free(present);
    return is_done;
}

static bool check_fence(struct mover *mover, bool *ret_holds)
{
    struct etcd_lock lock;
    bool is_done = etcd_lock_find(&mover->remote, &mover->owner, &lock) &&
                   (lock.exists ? check_lock(mover, &lock, ret_holds)
                                : alarm_fence_test(&mover->remote, ret_holds));

    etcd_lock_release(&lock);
    return is_done;
}

static void look_at_note(void *argument, const struct member_view *view)
{
    Decree__V1__MigrationProgress *progress = argument;
    struct kv_bytes bytes = kv_migration(view->kv)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);

    if (note == NULL)
        return;
    progress->equal_revision = note->equal_revision;
    progress->equal_hash = note->equal_hash;
    progress->paused_ms = note->paused_ms;
    progress->fenced_index = note->fenced_index;
    progress->fenced_revision = note->fenced_revision;
    progress->fence_lifts = note->fence_lifts;
    progress->stray_revisions = note->stray_revisions;
    progress->etcd_is_replaced = note->etcd_is_replaced;
    remote_free(note);
}

static void log_breach(void *argument, const struct member_view *)
{
    const struct mover *mover = argument;

    log_error(
        mover->logger, "migration_fence_broken",
        "lifts=%" PRIu64 " stray_revisions=%" PRId64 " hint=\"%s\"", mover->progress.fence_lifts,
        mover->progress.stray_revisions,
        "etcd has lost its fence or has changed, although decree serves; stop etcd, and see `decree migrate --status`");
}

/* Called when etcd could not be asked whether it still refuses writes. Returns false if that is an
 * error. It is an error if etcd has refused the login, because etcd then runs, and may accept
 * writes unnoticed. It is not an error if etcd does not answer, because the operator is expected to
 * stop etcd. */
static bool judge_failed_test(struct mover *mover)
{
    enum grpc_status status = mover->remote.status;

    return (status != GRPC_INVALID_ARGUMENT && status != GRPC_PERMISSION_DENIED &&
            status != GRPC_UNAUTHENTICATED) ||
           mover_fail(mover, MOVER_TRIES_AGAIN,
                      "decree cannot test the fence, so etcd may take writes; stop etcd (%s)",
                      mover->remote.text);
}

/* Checks that etcd is still fenced, and fences it again if not. An etcd that was created anew at the same addresses has
 * the same cluster id, but a shorter log. It is left alone. */
static bool guard(struct mover *mover)
{
    Decree__V1__MigrationProgress *progress = &mover->progress;
    struct remote *remote = &mover->remote;
    int64_t revision, stray;
    uint64_t index;
    bool holds;

    if (!remote_revision(remote, &revision) || !remote_log_index(remote, &index))
        return judge_failed_test(mover);
    progress->etcd_is_replaced = index < progress->fenced_index;
    if (progress->etcd_is_replaced)
        return true;
    if (!check_fence(mover, &holds))
        return judge_failed_test(mover);
    if (progress->fenced_index == 0)
        progress->fenced_index = index;
    if (progress->fenced_revision == 0)
        progress->fenced_revision = revision;
    stray = revision - progress->fenced_revision;
    progress->fence_lifts += !holds && !progress->etcd_is_open;
    if ((!holds && !progress->etcd_is_open) || stray > progress->stray_revisions) {
        progress->stray_revisions = stray;
        (void)mover_visit(mover, log_breach, mover);
    }
    progress->etcd_is_open = !holds;
    if (!holds && !(fence_raise(mover) && (check_fence(mover, &holds) || mover_fail_remote(mover))))
        return false;
    progress->etcd_is_open = !holds;
    return holds || mover_fail(mover, MOVER_TRIES_AGAIN, "etcd does not obey its fence; stop etcd");
}

bool fence_guard(struct mover *mover)
{
    struct mover_work *work = &mover->work;

    if (work->guarded_ms == 0 && !mover_visit(mover, look_at_note, &mover->progress))
        return false;
    if (mover->progress.etcd_is_replaced ||
        (work->guarded_ms != 0 && mover_now_ms(mover) < work->guarded_ms + GUARD_MS))
        return true;
    work->guarded_ms = mover_now_ms(mover);
    return guard(mover) && mover_note(mover, "");
}
