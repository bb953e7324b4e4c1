/* SPDX-License-Identifier: MIT */
/* users_difference.c -- see users_difference.h. Most pass_*() functions list what one store has and
 * the other lacks. With the stores swapped, the same function finds revocations instead of
 * grants. */
#include "users_difference.h"

#include "kv_build.h"
#include "kv_inside.h"

struct pass {
    const struct accounts *one, *other;
    users_visit *visit;
    void *context;
};

static bool pass_roles(const struct pass *pass, enum auth_action action)
{
    for (size_t i = 0; i < pass->one->roles.count; i++) {
        struct command_auth change = {.action = action, .role = pass->one->roles.names[i]};

        if (!name_table_has(&pass->other->roles, change.role) &&
            !pass->visit(pass->context, &change))
            return false;
    }
    return true;
}

/* Visits the permissions that a role has in pass->one, but not in pass->other. Each role's
 * permissions are sorted. If both stores have the same range with a different access, that gives
 * a grant but no revocation, because the grant replaces the old access. */
static bool pass_permissions(const struct pass *pass, enum auth_action action)
{
    for (size_t i = 0; i < pass->one->roles.count; i++) {
        const struct account_role *role = pass->one->roles.values[i];
        const struct account_role *twin = name_table_get(&pass->other->roles, role->name);
        size_t count = twin != NULL ? twin->permissions.count : 0, at = 0;

        for (size_t k = 0; k < role->permissions.count; k++) {
            struct command_auth change = {
                .action = action, .role = role->name, .permission = role->permissions.all[k]};

            while (at < count &&
                   permission_compare(&twin->permissions.all[at], &change.permission) < 0)
                at++;
            if (at < count &&
                permission_compare(&twin->permissions.all[at], &change.permission) == 0 &&
                (action == AUTH_ROLE_REVOKE ||
                 twin->permissions.all[at].access == change.permission.access))
                continue;
            if (!pass->visit(pass->context, &change))
                return false;
        }
    }
    return true;
}

static bool have_same_password(const struct account *one, const struct account *other)
{
    return one->no_password == other->no_password && one->hash_size == other->hash_size &&
           memcmp(one->hash, other->hash, one->hash_size) == 0;
}

static bool pass_users(const struct pass *pass, enum auth_action action)
{
    for (size_t i = 0; i < pass->one->users.count; i++) {
        const struct account *user = pass->one->users.values[i];
        const struct account *twin = name_table_get(&pass->other->users, user->name);
        struct command_auth change = {.action = action,
                                      .user = user->name,
                                      .secret = {user->hash, user->hash_size},
                                      .no_password = user->no_password};
        bool is_due = action == AUTH_USER_SET_PASSWORD
                          ? twin != NULL && !have_same_password(user, twin)
                          : twin == NULL;

        if (is_due && !pass->visit(pass->context, &change))
            return false;
    }
    return true;
}

static bool pass_grants(const struct pass *pass, enum auth_action action)
{
    for (size_t i = 0; i < pass->one->users.count; i++) {
        const struct account *user = pass->one->users.values[i];
        const struct account *twin = name_table_get(&pass->other->users, user->name);

        for (size_t k = 0; k < user->roles.count; k++) {
            struct command_auth change = {
                .action = action, .user = user->name, .role = user->roles.names[k]};

            if ((twin == NULL || !name_table_has(&twin->roles, change.role)) &&
                !pass->visit(pass->context, &change))
                return false;
        }
    }
    return true;
}

static bool pass_switch(const struct pass *pass, enum auth_action action)
{
    return !pass->one->is_enabled || pass->other->is_enabled ||
           pass->visit(pass->context, &(struct command_auth){.action = action});
}

static bool pass_additions(const struct pass *more)
{
    return pass_roles(more, AUTH_ROLE_ADD) && pass_permissions(more, AUTH_ROLE_GRANT) &&
           pass_users(more, AUTH_USER_ADD) && pass_users(more, AUTH_USER_SET_PASSWORD) &&
           pass_grants(more, AUTH_USER_GRANT_ROLE) && pass_switch(more, AUTH_ENABLE);
}

bool users_difference(const struct kv *present, const struct kv *wanted, users_visit *visit,
                      void *context)
{
    const struct pass less = {&present->accounts, &wanted->accounts, visit, context};
    const struct pass more = {&wanted->accounts, &present->accounts, visit, context};

    return pass_switch(&less, AUTH_DISABLE) && pass_grants(&less, AUTH_USER_REVOKE_ROLE) &&
           pass_users(&less, AUTH_USER_DELETE) && pass_permissions(&less, AUTH_ROLE_REVOKE) &&
           pass_roles(&less, AUTH_ROLE_DELETE) && pass_additions(&more);
}

struct copying {
    const struct kv *kv;
    struct kv *copy;
};

static bool copy_one(void *context, const struct command_auth *change)
{
    const struct copying *copying = context;
    struct kv_user user = {0};

    if (change->action == AUTH_USER_ADD)
        (void)kv_user(copying->kv, change->user, &user);
    return kv_build_auth(copying->copy, change, user.since) == KV_OK;
}

void users_copy(const struct kv *kv, struct kv *copy)
{
    static const struct accounts none = {0};
    struct copying copying = {kv, copy};
    bool is_whole = pass_additions(&(struct pass){&kv->accounts, &none, copy_one, &copying});

    assert(is_whole);
    copy->accounts.revision = kv->accounts.revision;
}
