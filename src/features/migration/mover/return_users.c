/* SPDX-License-Identifier: MIT */
/* return_users.c -- locks etcd's clients out while the data returns to etcd, and then gives etcd
 * the users of decree; see mover_inside.h.
 *
 * An alarm would keep clients from writing, but would also block the changes that decree sends. So
 * etcd is locked instead: its users lose their roles (etcd_lock.h). For each users_goal, the mover
 * computes the users that etcd should have, and sends only the difference. So any try can be
 * repeated.
 */
#include "array.h"
#include "etcd_lock.h"
#include "kv_build.h"
#include "mover_inside.h"
#include "remote_users.h"
#include "users_difference.h"

struct plan {
    struct mover *mover;
    struct etcd_lock lock;
    struct kv *present, *wanted;
    struct kv *open; /* These are the users and roles that etcd should have once it is unlocked. */
    struct command_auth *changes;
    size_t count, capacity;
};

static void edit(struct kv *kv, enum auth_action action, struct kv_bytes user, struct kv_bytes role)
{
    (void)kv_build_auth(kv, &(struct command_auth){.action = action, .user = user, .role = role},
                        0);
}

/* Adds the user if it is missing, and grants it the role root. A new user has an empty hash, so
 * plan_passwords() sends etcd no password for it. */
static void ensure_root_role(struct kv *kv, struct kv_bytes user)
{
    edit(kv, AUTH_USER_ADD, user, ROOT);
    edit(kv, AUTH_USER_GRANT_ROLE, user, ROOT);
}

static void shape_wanted(struct plan *plan, enum users_goal goal)
{
    bool is_enabled = goal == USERS_OPEN
                          ? kv_auth_is_enabled(plan->wanted)
                          : goal == USERS_LOCKED || plan->mover->state.touch == MIGRATION_HAD_USERS;
    struct kv_user user;
    struct kv_role role;

    edit(plan->wanted, AUTH_DISABLE, ROOT, ROOT);
    for (size_t i = 0; goal == USERS_LOCKED && kv_user_at(plan->wanted, i, &user); i++)
        for (; user.role_count > 0; (void)kv_user_at(plan->wanted, i, &user))
            edit(plan->wanted, AUTH_USER_REVOKE_ROLE, user.name, user.roles[0]);
    while (kv_role(plan->wanted, ROOT, &role) &&
           role.permission_count > 0) /* remote_users_read() omits root's permissions too. */
        (void)kv_build_auth(plan->wanted,
                            &(struct command_auth){.action = AUTH_ROLE_REVOKE,
                                                   .role = ROOT,
                                                   .permission = role.permissions[0]},
                            0);
    ensure_root_role(plan->wanted, OWN_USER);
    if (is_enabled) {
        ensure_root_role(plan->wanted, ROOT);
        edit(plan->wanted, AUTH_ENABLE, ROOT, ROOT);
    }
}

static bool plan_add(struct plan *plan, struct command_auth change)
{
    if (!ARRAY_RESERVE(plan->changes, plan->capacity, plan->count + 1, 16))
        return mover_fail_memory(plan->mover);
    plan->changes[plan->count++] = change;
    return true;
}

/* Adds a change to the plan, unless it sets a password or switches authentication on. These two
 * are planned later. The passwords follow together, so that they fit into one batch.
 * Authentication is switched on last. Otherwise, if decree were lost in between, etcd could
 * demand a password for root that nobody knows. */
static bool plan_difference(void *context, const struct command_auth *change)
{
    return change->action == AUTH_USER_SET_PASSWORD || change->action == AUTH_ENABLE ||
           plan_add(context, *change);
}

static bool plan_send(struct plan *plan)
{
    struct mover_work *work = &plan->mover->work;
    size_t count;

    for (size_t at = 0; at < plan->count; at += count) {
        uint64_t began_ms = mover_now_ms(plan->mover);

        count = remote_users_batch(plan->changes + at, plan->count - at);
        if (!mover_may_act(plan->mover))
            return false;
        if (!remote_users_change(&plan->mover->remote, plan->changes + at, count))
            return mover_fail_remote(plan->mover);
        if (plan->changes[at].action == AUTH_USER_REVOKE_ROLE) {
            work->revocations += count;
            work->revocations_ms += mover_now_ms(plan->mover) - began_ms;
        }
    }
    plan->count = 0;
    return true;
}

static bool is_newer(const struct plan *plan, const struct kv_user *user)
{
    return user->since > plan->mover->state.passwords_revision &&
           (user->no_password || plan->mover->remote.minor >= 5);
}

/* Plans to delete each user whose password has changed in decree, so that the user is then added
 * anew. Setting the password would not always be enough, because etcd cannot change whether a
 * user has a password at all. */
static bool delete_changed_users(struct plan *plan)
{
    struct kv_user user, twin;

    for (size_t i = 0; kv_user_at(plan->wanted, i, &user); i++) {
        if (!is_newer(plan, &user) || kv_bytes_equal(user.name, ROOT) ||
            !kv_user(plan->present, user.name, &twin))
            continue;
        if (!plan_add(plan, (struct command_auth){.action = AUTH_USER_DELETE, .user = user.name}))
            return false;
        edit(plan->present, AUTH_USER_DELETE, user.name, ROOT);
    }
    return true;
}

/* Plans to set the password hashes that etcd lacks. The user root may need its hash even if that
 * has not changed in decree. Locking etcd (etcd_lock.h) creates root if it is missing, and gives it
 * a password of the migration's own. */
static bool plan_passwords(struct plan *plan, enum users_goal goal)
{
    struct kv_user user, twin;

    for (size_t i = 0; plan->mover->remote.minor >= 5 && kv_user_at(plan->wanted, i, &user); i++) {
        bool is_due = is_newer(plan, &user) || !kv_user(plan->present, user.name, &twin);

        if (kv_bytes_equal(user.name, ROOT))
            is_due = etcd_lock_changes_root(&plan->lock) ? goal != USERS_LOCKED
                                                         : is_due || goal == USERS_LOCKED;

        if (is_due && user.password_hash.size > 0 &&
            !plan_add(plan, (struct command_auth){.action = AUTH_USER_SET_PASSWORD,
                                                  .user = user.name,
                                                  .secret = user.password_hash}))
            return false;
    }
    return true;
}

static bool plan_switch(struct plan *plan)
{
    return kv_auth_is_enabled(plan->present) || !kv_auth_is_enabled(plan->wanted) ||
           plan_add(plan, (struct command_auth){.action = AUTH_ENABLE});
}

/* Begins to lock etcd: records the users' roles in etcd (etcd_lock.h), and adds the migration's own
 * user. That user must exist before any role is revoked. The operator's user loses its role too, so
 * the migration needs another login to go on. If the migration's user exists and only needs another
 * password, reach_goal() sets that at the end. */
static bool begin_lock(struct plan *plan)
{
    struct kv_user own;
    bool is_in = plan->mover->remote.is_own_user && kv_auth_is_enabled(plan->present) &&
                 kv_user(plan->present, OWN_USER, &own) && own.role_count > 0;

    if ((plan->lock.serial == 0 && !etcd_lock_record(&plan->lock, plan->present)) ||
        (!is_in && !etcd_lock_add_own_user(&plan->lock, plan->present)))
        return mover_fail_remote(plan->mover);
    ensure_root_role(plan->present, OWN_USER);
    return true;
}

/* Restores the operator's password for etcd's user root, unless root will get decree's password
 * hash instead. Only etcd 3.5 and later accept a hash. */
static bool give_root_back(struct plan *plan)
{
    struct kv_user root;

    return !kv_user(plan->present, ROOT, &root) ||
           (plan->mover->remote.minor >= 5 && kv_user(plan->wanted, ROOT, &root) &&
            root.password_hash.size > 0) ||
           etcd_lock_set_root(&plan->lock, false) || mover_fail_remote(plan->mover);
}

static bool read_present(struct plan *plan)
{
    return remote_users_fetch(&plan->mover->remote, &plan->present) ||
           mover_fail_remote(plan->mover);
}

/* Logs in before the next change, if the migration has switched etcd's authentication on. It must
 * not wait for a refusal. Under an alarm, a member of etcd before 3.6 checks rights only if it has
 * restarted since, so a change without a login would make the members differ. */
static bool log_in_first(struct mover *mover, const struct kv *users)
{
    struct remote *remote = &mover->remote;
    struct kv_user own;

    return mover->state.touch == MIGRATION_HAD_USERS || !kv_auth_is_enabled(users) ||
           !kv_user(users, OWN_USER, &own) || (remote->is_own_user && remote->token[0] != '\0') ||
           remote_become_own_user(remote) || mover_fail_remote(mover);
}

/* Estimates how long it will take to unlock etcd. That reads the users, grants them `grants` roles,
 * and makes a few more calls. A grant is assumed to cost as much as revoking a role did while etcd
 * was being locked (plan_send()). If fewer than half as many revocations were timed as there are
 * grants, it is assumed to cost as much as reading a user. */
static void estimate_opening(struct mover_work *work, uint64_t read_ms, uint64_t users,
                             uint64_t grants)
{
    uint64_t as_reads_ms = read_ms * grants / (users + 1);
    uint64_t as_revocations_ms = work->revocations > 0
                                     ? work->revocations_ms * grants / work->revocations
                                     : 0;

    work->opening_ms = 2 * read_ms +
                       (2 * work->revocations >= grants ? as_revocations_ms : as_reads_ms);
}

/* Gives etcd decree's users, in the form that `goal` names. With USERS_LOCKED they have no roles.
 * The other two goals unlock etcd. With USERS_OPEN, authentication is then on if it is on in
 * decree. With USERS_AS_BEFORE, it is on if it was on in etcd before the data began to return.
 *
 * Unlocking deletes the migration's own user last. So if that user is gone, etcd is unlocked
 * already. The list of users would show that, but the operator's user may lack the right to read it
 * by now. So a refused login of the migration's user also counts as proof that it is gone.
 */
static bool reach_goal(struct plan *plan, enum users_goal goal)
{
    struct mover *mover = plan->mover;
    uint64_t revision = kv_auth_revision(plan->wanted), began_ms = mover_now_ms(mover), read_ms;
    uint64_t users, read_users, grants = remote_users_count_grants(plan->wanted, &users);
    struct kv_user user;

    mover->remote.lacks_own_user = false;
    if (!read_present(plan) ||
        !(etcd_lock_find(&mover->remote, &mover->owner, &plan->lock) || mover_fail_remote(mover)))
        return goal != USERS_LOCKED && mover_own_user_is_gone(mover);
    if (goal != USERS_LOCKED && !kv_user(plan->present, OWN_USER, &user))
        return etcd_lock_remove_record(&plan->lock) || mover_fail_remote(mover);
    read_ms = mover_now_ms(mover) - began_ms;
    (void)remote_users_count_grants(plan->present, &read_users);
    shape_wanted(plan, goal);
    if ((goal != USERS_OPEN && !log_in_first(mover, plan->present)) ||
        !(goal == USERS_LOCKED ? begin_lock(plan) : give_root_back(plan)) ||
        !delete_changed_users(plan) ||
        !users_difference(plan->present, plan->wanted, plan_difference, plan) ||
        !plan_passwords(plan, goal) || !plan_switch(plan) || !plan_send(plan))
        return false;
    if (goal != USERS_LOCKED)
        return (etcd_lock_remove_record(&plan->lock) &&
                ((goal == USERS_OPEN && mover->state.owes_renewals != 0) ||
                 etcd_lock_remove_own_user(&mover->remote))) ||
               mover_fail_remote(mover);
    if (!log_in_first(mover, plan->wanted))
        return false;
    if (!etcd_lock_add_own_user(&plan->lock, plan->present) ||
        !etcd_lock_set_root(&plan->lock, true) || !etcd_lock_record(&plan->lock, plan->open))
        return mover_fail_remote(mover);
    estimate_opening(&mover->work, read_ms, users, grants);
    /* The estimate is unreliable if it was timed with fewer users than decree has. In that case
     * locked_revision is set to 0, which makes the mover lock etcd and estimate once more. */
    mover->work.locked_revision = read_users >= users ? revision : 0;
    return mover_propose(mover, MIGRATION_TOUCH, mover->state.touch,
                         mover->remote.minor >= 5 ? revision : mover->state.passwords_revision, 0,
                         (struct kv_bytes){0});
}

bool return_users_set(struct mover *mover, enum users_goal goal)
{
    struct plan plan = {.mover = mover, .wanted = mover_copy_users(mover)};
    bool is_done;

    plan.open = kv_new(NULL);
    if (plan.wanted != NULL && plan.open != NULL)
        users_copy(plan.wanted, plan.open);
    is_done = plan.wanted != NULL && (plan.open != NULL || mover_fail_memory(mover)) &&
              reach_goal(&plan, goal);
    etcd_lock_release(&plan.lock);
    kv_free(plan.open);
    kv_free(plan.present);
    kv_free(plan.wanted);
    free(plan.changes);
    return is_done;
}

static bool check_passwords(struct plan *plan, uint64_t passwords_revision)
{
    struct kv_user user, twin;

    for (size_t i = 0; kv_user_at(plan->wanted, i, &user); i++)
        if (!user.no_password &&
            (user.since > passwords_revision || !kv_user(plan->present, user.name, &twin)))
            return mover_fail(
                plan->mover, MOVER_GIVES_UP,
                "the user '%.*s' has got its password in decree, and etcd 3.4 cannot take the hash "
                "of one" MOVER_RESTORE,
                (int)user.name.size, (const char *)user.name.data);
    return true;
}

bool return_users_can_travel(struct mover *mover, uint64_t passwords_revision)
{
    struct plan plan = {.mover = mover};
    struct kv_user user;
    bool can_travel;

    if (mover->remote.minor >= 5)
        return true;
    plan.wanted = mover_copy_users(mover);
    can_travel = plan.wanted != NULL &&
                 (!kv_user_at(plan.wanted, 0, &user) ||
                  (read_present(&plan) && check_passwords(&plan, passwords_revision)));
    kv_free(plan.present);
    kv_free(plan.wanted);
    return can_travel;
}
