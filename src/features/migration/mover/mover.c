/* SPDX-License-Identifier: MIT */
/* mover.c -- see mover.h; mover_inside.h has the map of the mover's files. */
#include <inttypes.h>

#include "checksum.h"
#include "kv_auth.h"
#include "kv_build.h"
#include "mover_inside.h"
#include "remote_users.h"

#define IDLE_MS 1000u
#define RETRY_MS 200u
/* After a cut-over, the store keeps its history, so that a migration back to etcd can replay it. If
 * the store has no quota, this limits the size of that history. */
#define HISTORY_BYTES_MAX (UINT64_C(8) << 30)
#define TEND_MS 250u
#define LIST_MS 500u
#define FENCED_LIST_MS 5000u
#define SEEK_LEADER_MS 10000u
#define RENEW_MS 1000u /* the timeout of a call that renews leases */
/* A member stops renewing etcd's leases after this long without a leader, because it may have
 * missed the end of the migration. */
#define LEADERLESS_MS 60000u

/* This is the callback remote.may_act. It returns true if the mover may change etcd now. It always
 * confirms anew that no later attempt (migration.h) has replaced mover->attempt. remote_act() calls
 * it after etcd has read the headers of the changes, and so has started their timeouts. An earlier
 * confirmation would not do, because nothing limits how long after it the changes could take
 * effect. */
static bool may_act_now(void *actor)
{
    struct mover *mover = actor;

    mover->confirmed_ms = 0;
    return mover_now_ms(mover) >= mover->remote.doubt_until_ms && mover_may_act(mover);
}

struct mover *mover_new(const struct link_port *link, const struct link_port *second_link,
                        const struct member_port *member, const struct logger *logger)
{
    struct mover *mover = calloc(1, sizeof(*mover));

    if (mover == NULL)
        return NULL;
    mover->remote.link = *link;
    mover->remote.may_act = may_act_now;
    mover->remote.actor = mover;
    mover->second_link = *second_link;
    mover->member = *member;
    mover->logger = logger;
    decree__v1__migration_progress__init(&mover->progress);
    return mover;
}

void mover_free(struct mover *mover)
{
    if (mover == NULL)
        return;
    remote_set_source(&mover->remote, NULL);
    if (mover->source.size > 0)
        explicit_bzero(mover->source.data, mover->source.size);
    byte_buffer_release(&mover->source);
    byte_buffer_release(&mover->batch);
    etcd_comparison_release(&mover->comparison);
    lease_rows_release(&mover->leases);
    lease_rows_release(&mover->named_leases);
    lease_rows_release(&mover->busy_leases);
    lease_rows_release(&mover->revoked_leases);
    free(mover);
}

/* ---- steps ---- */

static void forget_work(struct mover *mover)
{
    if (mover->work.is_watching)
        mover->remote.link.watch_close(mover->remote.link.context);
    mover->work = (struct mover_work){0};
    mover->confirmed_ms = mover->noted_sum = 0;
    decree__v1__migration_progress__init(&mover->progress);
    lease_rows_release(&mover->leases);
}

/* Gives up the history that is kept for a migration back to etcd when it grows too large, so that
 * it never makes writes fail. */
static bool bound_history(struct mover *mover)
{
    uint64_t most = mover->view.quota_bytes < 0 ? HISTORY_BYTES_MAX
                                                : (uint64_t)mover->view.quota_bytes / 3 * 2;

    if (mover->state.holds == 0 || mover->compacted <= mover->forgotten ||
        (mover->record_bytes <= most && !mover->view.is_memory_tight))
        return true;
    return mover_propose(mover, MIGRATION_HOLD, 0, 0, true, (struct kv_bytes){0});
}

/* Returns true in the phases in which any member may lift fences, that is, undo what makes etcd
 * refuse writes. Each fence belongs to an attempt, a number that rises with each change of phase
 * (migration.h). In these phases, the fences of the present attempt and of all earlier ones are
 * obsolete. They stay obsolete for ever, so even a member with an outdated state may lift them. */
static bool lifts_fences(enum migration_phase phase)
{
    return phase == MIGRATION_COPYING || phase == MIGRATION_FOLLOWING ||
           phase == MIGRATION_LIFTING || phase == MIGRATION_PASSING;
}

static bool work_in_phase(struct mover *mover)
{
    /* In these phases, nobody revokes the roles of etcd's users (etcd_lock.h). Only a delayed call
     * from an earlier phase still could, and none can take effect after REMOTE_DOUBT_MS.
     * fence_open_lock() keeps the record of the roles in etcd until then. */
    if (mover->work.alone_ms == 0 && lifts_fences((enum migration_phase)mover->state.phase))
        mover->work.alone_ms = mover_now_ms(mover) + REMOTE_DOUBT_MS;
    if (mover->state.owes_renewals != 0 && migration_relays(&mover->state))
        return move_back_renew_the_rest(mover);
    switch ((enum migration_phase)mover->state.phase) {
    case MIGRATION_COPYING:
    case MIGRATION_FOLLOWING:
    case MIGRATION_FENCED:
    case MIGRATION_LIFTING:
        return move_in_step(mover);
    case MIGRATION_RETURNING:
        return bound_history(mover) && move_back_step(mover);
    case MIGRATION_CLOSED:
    case MIGRATION_OPENING:
    case MIGRATION_RECALLING:
        return move_back_step(mover);
    case MIGRATION_SERVING:
        (void)bound_history(mover);
        if (!fence_guard(mover))
            return false;
        break;
    case MIGRATION_PASSING:
        if (!move_in_keep_users(mover))
            return false;
        break;
    case MIGRATION_NONE:
        break;
    }
    mover_rest(mover, IDLE_MS);
    return true;
}

static void log_trouble(void *argument, const struct member_view *)
{
    const struct mover *mover = argument;

    log_warn(mover->logger, "migration_trouble", "attempt=%" PRIu64 " gives_up=%d reason=\"%s\"",
             mover->attempt, mover->verdict >= MOVER_DROPS_WISH, mover->trouble);
}

/* Calls the cut-over off, and continues to follow etcd. It publishes the progress first, with
 * the length of the last pause. `decree migrate` would miss a later update, because it exits
 * when it sees that the cut-over is off. */
static void drop_wish(struct mover *mover)
{
    char reason[MOVER_TEXT_BYTES];

    memcpy(reason, mover->trouble, sizeof(reason));
    mover->trouble[0] = '\0';
    mover->noted_ms = 0;
    (void)mover_note(mover, "");
    (void)mover_propose(mover, MIGRATION_ENTER, MIGRATION_FOLLOWING, 0, true,
                        kv_bytes_of_text(reason));
}

static void report_trouble(struct mover *mover)
{
    const struct kv_bytes text = {(const uint8_t *)mover->trouble, strlen(mover->trouble)};
    enum migration_phase phase = (enum migration_phase)mover->state.phase;
    bool is_inward = phase == MIGRATION_COPYING || phase == MIGRATION_FOLLOWING ||
                     phase == MIGRATION_FENCED;
    bool is_outward = phase == MIGRATION_RETURNING || phase == MIGRATION_CLOSED;

    if (checksum(text.data, text.size, 0) != mover->logged_sum) {
        (void)mover_visit(mover, log_trouble, mover);
        /* Make the next mover_note() publish at once. Otherwise the next step could clear the
         * new error before it was published. */
        mover->noted_ms = 0;
    }
    mover->logged_sum = checksum(text.data, text.size, 0);
    if (mover->verdict == MOVER_GIVES_UP && (is_inward || is_outward)) {
        (void)mover_propose(mover, MIGRATION_ENTER,
                            is_inward ? MIGRATION_LIFTING : MIGRATION_RECALLING, 0, true, text);
        forget_work(mover);
    } else if (mover->verdict == MOVER_DROPS_WISH && phase != MIGRATION_COPYING) {
        drop_wish(mover);
    } else {
        if (phase == MIGRATION_RETURNING && mover->state.delay_ms > 0 &&
            mover_now_ms(mover) >= mover->work.limited_until_ms)
            (void)mover_propose(mover, MIGRATION_HOLD, mover->state.floor, 0, 0,
                                (struct kv_bytes){0});
        (void)mover_note(mover, mover->progress.activity);
        mover_rest(mover, RETRY_MS);
    }
}

bool mover_step(struct mover *mover)
{
    if (!mover_look(mover))
        return false;
    if (mover->state.attempt != mover->attempt || (mover->view.has_leader && !mover->view.leads))
        forget_work(mover);
    mover->attempt = mover->state.attempt;
    mover->verdict = MOVER_TRIES_AGAIN;
    mover->trouble[0] = '\0';
    byte_buffer_reset(&mover->batch, 0);
    if (!mover->view.leads)
        mover_rest(mover, RETRY_MS / 4);
    else if (!work_in_phase(mover) && mover_look(mover) && mover->state.attempt == mover->attempt &&
             mover->view.leads)
        report_trouble(mover);
    return !mover->is_stopping;
}

/* ---- keeping etcd's leases alive, and lifting obsolete fences ---- */

static void make_due(struct lease_rows *rows, int64_t lowest, int64_t highest)
{
    for (size_t i = 0; i < rows->count; i++)
        if (rows->all[i].id >= lowest && rows->all[i].id <= highest)
            rows->all[i].number = 0;
}

/* Schedules an immediate renewal of the leases that the migration back to etcd may have granted
 * again with another TTL. The answer to the renewal shows the new TTL.
 *
 * The leader publishes the range of their ids in migration.note (announce_grants()). That range
 * covers only the present era (begin_era()), so all leases are renewed when the era changes. If no
 * era is published, a change of the attempt has the same effect, because a whole migration back to
 * etcd may have run since the last check. */
static void look_at_regrants(void *argument, const struct member_view *view)
{
    const struct migration *state = kv_migration(view->kv);
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(
        NULL, state->note.size, state->note.data);
    struct mover *mover = argument;
    uint64_t era;

    if (note == NULL)
        return;
    era = note->regrant_era != 0 ? note->regrant_era : state->attempt;
    if (era != mover->regrant_era)
        make_due(&mover->leases, INT64_MIN, INT64_MAX);
    else if (note->regrant_mark != mover->regrant_mark)
        make_due(&mover->leases, note->lowest_regranted, note->highest_regranted);
    mover->regrant_era = era;
    mover->regrant_mark = note->regrant_mark;
    remote_free(note);
}

/* Renews those of etcd's leases for which a quarter of the TTL has passed since the last
 * renewal. */
static void renew_due_leases(struct mover *mover)
{
    uint64_t now_ms = mover_now_ms(mover);
    struct lease_rows due = {0};

    for (size_t i = 0; i < mover->leases.count; i++)
        if ((uint64_t)mover->leases.all[i].number <= now_ms &&
            !lease_rows_add(&due, mover->leases.all[i].id, 0))
            break;
    mover->remote.timeout_ms = RENEW_MS;
    (void)mover_call_for_leases(mover, LEASES_RENEW, &due);
    mover->remote.timeout_ms = 0;
    for (size_t i = 0; i < due.count; i++)
        if (due.all[i].number > 0 && due.all[i].number <= MIGRATION_ENDLESS_SECONDS)
            lease_rows_find(&mover->leases, due.all[i].id)->number = (int64_t)now_ms +
                                                                     due.all[i].number * 250;
    lease_rows_release(&due);
}

/* Returns true if etcd has this cluster's fence: the alarm or the lock (etcd_lock.h) with which the
 * cut-over has blocked writes. That shows that it is still the original etcd. While decree serves,
 * another etcd may have been started at the same addresses, and nothing but the fence tells the two
 * apart. */
static bool has_own_fence(struct mover *mover)
{
    struct alarm_fences fences;
    bool has_lock, is_foreign;

    return fence_find_alarms(mover, &fences) &&
           (fences.own_count > 0 || (fence_find_lock(mover, &has_lock, &is_foreign) && has_lock));
}

static void keep_leases(struct mover *mover, bool needs_fence)
{
    if (mover->leases.count > REMOTE_BATCH && mover_now_ms(mover) >= mover->next_seek_ms) {
        remote_prefer_leader(&mover->remote);
        mover->next_seek_ms = mover_now_ms(mover) + SEEK_LEADER_MS;
    }
    if (mover->listed_ms == 0 ||
        mover_now_ms(mover) >= mover->listed_ms + (needs_fence ? FENCED_LIST_MS : LIST_MS)) {
        if ((needs_fence && !has_own_fence(mover)) || !mover_relist_leases(mover)) {
            lease_rows_release(&mover->leases);
            mover_rest(mover, needs_fence ? IDLE_MS : RETRY_MS / 2);
            return;
        }
        mover->listed_ms = mover_now_ms(mover);
    }
    if (mover_visit(mover, look_at_regrants, mover))
        renew_due_leases(mover);
    if (!mover->remote.is_connected)
        mover->listed_ms = 0;
    mover_rest(mover, TEND_MS);
}

static bool lift_void_alarms(struct mover *mover)
{
    struct alarm_fences fences;

    return fence_find_alarms(mover, &fences) &&
           alarm_fences_lift(&mover->remote, &fences, mover->attempt);
}

/* Returns true if this member should renew etcd's leases while decree serves. Normally only the
 * leader does, because an alarm keeps etcd from revoking them. With authentication, etcd may have
 * no alarm, and only its users' roles revoked (etcd_lock.h). Leases then still expire, and each
 * expiry could make a revision that decree lacks. So all members renew them, and the renewals do
 * not depend on one leader. */
static bool tends_while_serving(const struct mover *mover)
{
    return mover->state.holds != 0 && (mover->view.leads || mover->is_auth_enabled);
}

bool mover_tend(struct mover *mover)
{
    uint64_t now_ms = mover_now_ms(mover);
    enum migration_phase phase;

    if (!mover_look(mover))
        return false;
    phase = (enum migration_phase)mover->state.phase;
    if (mover->attempt != mover->state.attempt) {
        mover->phase_ms = now_ms;
        mover->listed_ms = 0;
    }
    mover->attempt = mover->state.attempt;
    if (mover->view.has_leader || mover->led_ms == 0)
        mover->led_ms = now_ms;
    if (lifts_fences(phase)) {
        lease_rows_release(&mover->leases);
        mover_rest(mover, lift_void_alarms(mover) || mover->remote.status == GRPC_UNAVAILABLE
                              ? IDLE_MS
                              : 10 * IDLE_MS);
    } else if (phase == MIGRATION_NONE || now_ms > mover->led_ms + LEADERLESS_MS ||
               (phase == MIGRATION_SERVING && !tends_while_serving(mover))) {
        mover_rest(mover, IDLE_MS);
    } else if (phase == MIGRATION_FENCED && now_ms < mover->phase_ms + mover->state.pause_ms) {
        mover_rest(mover, TEND_MS);
    } else {
        keep_leases(mover, phase == MIGRATION_SERVING);
    }
    return !mover->is_stopping;
}

/* ---- reading etcd's users for the relay ---- */

/* This section reads etcd's users when the member's relay needs them to check a client's rights (struct relay_users).
 *
 * One read of the users answers all requests that came before it began. While the users do not change, a read costs one
 * or two calls to etcd.
 */

#define TELLER_IDLE_MS 10000u
#define PAUSE_MS 20u

struct telling {
    struct mover *mover;
    uint64_t asked, answered;
    struct kv *users; /* etcd's users, or NULL if they have not changed */
    bool has_failed;
};

static void look_at_questions(void *argument, const struct member_view *view)
{
    struct telling *telling = argument;

    telling->asked = view->users->asked;
    telling->answered = view->users->answered;
}

/* Hands the new users to the relay. The earlier ones come back in telling->users, and the caller frees them. */
static void give_answer(void *argument, const struct member_view *view)
{
    struct telling *telling = argument;
    struct kv *earlier = view->users->kv;

    if (telling->asked <= view->users->answered)
        return;
    if (telling->has_failed && !view->users->has_failed)
        log_warn(telling->mover->logger, "migration_trouble", "gives_up=0 reason=\"%s\"",
                 telling->mover->trouble);
    view->users->answered = telling->asked;
    view->users->has_failed = telling->has_failed;
    if (telling->has_failed || telling->users == NULL)
        return;
    view->users->kv = telling->users;
    telling->users = earlier;
}

/* Gets the current version of etcd's users with remote_users_version(). In etcd 3.4 that is a
 * metric of one member, which may lag, so a linearizable read comes first. */
static bool read_users_version(struct remote *remote, uint64_t *ret_version, bool *is_enabled)
{
    int64_t revision;

    return remote_connect(remote) && (remote->minor >= 5 || remote_revision(remote, &revision)) &&
           remote_users_version(remote, ret_version, is_enabled);
}

/* Reads etcd's users if their version has changed. It checks the version again
 * afterwards, because users that were read during a change may be a mix that etcd has never had. */
static bool read_users(struct mover *mover, struct telling *telling)
{
    struct mover_work *work = &mover->work;
    bool is_enabled = work->told_enabled;
    uint64_t users_version, later_version;

    if (!read_users_version(&mover->remote, &users_version, &is_enabled))
        return mover_fail_remote(mover);
    if (users_version == work->told_version && is_enabled == work->told_enabled)
        return true;
    kv_free(telling->users);
    telling->users = kv_new(NULL);
    if (telling->users == NULL)
        return mover_fail_memory(mover);
    is_enabled = false;
    if (!remote_users_read(&mover->remote, telling->users) ||
        !read_users_version(&mover->remote, &later_version, &is_enabled))
        return mover_fail_remote(mover);
    if (is_enabled)
        (void)kv_build_auth(telling->users, &(struct command_auth){.action = AUTH_ENABLE}, 0);
    if (later_version != users_version || kv_auth_is_enabled(telling->users) != is_enabled)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's users change while decree reads them");
    work->told_version = users_version;
    work->told_enabled = is_enabled;
    return true;
}

bool mover_tell_users(struct mover *mover)
{
    struct telling telling = {.mover = mover, .has_failed = true};

    if (!mover_visit(mover, look_at_questions, &telling) || !mover_look(mover))
        return false;
    if (telling.asked == telling.answered) {
        mover_rest(mover, TELLER_IDLE_MS);
        return true;
    }
    if (mover->attempt != mover->state.attempt)
        mover->work.told_version = 0;
    mover->attempt = mover->state.attempt;
    for (unsigned tries = 0; tries < MOVER_TRIES_MAX && telling.has_failed; tries++)
        telling.has_failed = !read_users(mover, &telling);
    /* Discard the users if a cut-over may have revoked their roles (etcd_lock.h) while they were
     * read. The request stays open, and a later read answers it. The delay does little harm,
     * because clients' calls wait during a cut-over anyway. */
    if (mover_look(mover) &&
        (mover->state.phase == MIGRATION_FENCED || mover->state.attempt != mover->attempt)) {
        mover->work.told_version = 0;
        mover_rest(mover, PAUSE_MS);
    } else {
        (void)mover_visit(mover, give_answer, &telling);
    }
    kv_free(telling.users);
    return !mover->is_stopping;
}
