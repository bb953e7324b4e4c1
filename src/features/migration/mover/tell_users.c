/* SPDX-License-Identifier: MIT */
/* tell_users.c -- reads etcd's users when the member's relay needs them to check a client's rights (struct relay_users);
 * see mover.h.
 *
 * One read of the users answers all requests that came before it began. While the users do not change, a read costs one
 * or two calls to etcd.
 */
#include "kv_auth.h"
#include "kv_build.h"
#include "mover_inside.h"
#include "remote_users.h"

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

/* Gets the current version of etcd's users with remote_users_mark(). In etcd 3.4 that is a metric
 * of one member, which may lag, so a linearizable read comes first. */
static bool read_mark(struct remote *remote, uint64_t *ret_mark, bool *is_enabled)
{
    int64_t revision;

    return remote_connect(remote) && (remote->minor >= 5 || remote_revision(remote, &revision)) &&
           remote_users_mark(remote, ret_mark, is_enabled);
}

/* Reads etcd's users if their version (the mark) has changed. It checks the version again
 * afterwards, because users that were read during a change may be a mix that etcd has never had. */
static bool read_users(struct mover *mover, struct telling *telling)
{
    struct mover_work *work = &mover->work;
    bool is_enabled = work->told_enabled;
    uint64_t mark, later_mark;

    if (!read_mark(&mover->remote, &mark, &is_enabled))
        return mover_fail_remote(mover);
    if (mark == work->told_mark && is_enabled == work->told_enabled)
        return true;
    kv_free(telling->users);
    telling->users = kv_new(NULL);
    if (telling->users == NULL)
        return mover_fail_memory(mover);
    is_enabled = false;
    if (!remote_users_read(&mover->remote, telling->users) ||
        !read_mark(&mover->remote, &later_mark, &is_enabled))
        return mover_fail_remote(mover);
    if (is_enabled)
        (void)kv_build_auth(telling->users, &(struct command_auth){.action = AUTH_ENABLE}, 0);
    if (later_mark != mark || kv_auth_is_enabled(telling->users) != is_enabled)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd's users change while decree reads them");
    work->told_mark = mark;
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
        mover->work.told_mark = 0;
    mover->attempt = mover->state.attempt;
    for (unsigned tries = 0; tries < MOVER_TRIES_MAX && telling.has_failed; tries++)
        telling.has_failed = !read_users(mover, &telling);
    /* Discard the users if a cut-over may have revoked their roles (etcd_lock.h) while they were
     * read. The request stays open, and a later read answers it. The delay does little harm,
     * because clients' calls wait during a cut-over anyway. */
    if (mover_look(mover) &&
        (mover->state.phase == MIGRATION_FENCED || mover->state.attempt != mover->attempt)) {
        mover->work.told_mark = 0;
        mover_rest(mover, PAUSE_MS);
    } else {
        (void)mover_visit(mover, give_answer, &telling);
    }
    kv_free(telling.users);
    return !mover->is_stopping;
}
