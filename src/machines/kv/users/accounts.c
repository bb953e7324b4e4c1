/* SPDX-License-Identifier: MIT */
/* accounts.c -- see accounts.h. The checks of each change are in etcd's order; limits come last. */
#include "accounts.h"

#include "index_leaf.h"

#define GRANT_BYTES 64u /* A grant counts as this many bytes in addition to its keys and names. */

static const struct kv_bytes ROOT = {(const uint8_t *)"root", 4};

bool account_is_root(const struct account *user)
{
    return name_table_has(&user->roles, ROOT);
}

static bool is_protected(const struct accounts *accounts, struct kv_bytes name)
{
    return accounts->is_enabled && key_compare(name, ROOT) == 0;
}

static enum kv_error accounts_changed(struct accounts *accounts)
{
    assert(accounts->grants_bytes <= AUTH_GRANTS_BYTES_MAX);
    accounts->revision++;
    return KV_OK;
}

static bool accounts_reserve(struct accounts *accounts, size_t bytes)
{
    if (bytes > AUTH_GRANTS_BYTES_MAX - accounts->grants_bytes)
        return false;
    accounts->grants_bytes += bytes;
    return true;
}

/* ---- users ---- */

static size_t user_grant_bytes(const struct account *user, struct kv_bytes role)
{
    return GRANT_BYTES + user->name.size + role.size;
}

static bool user_lose_role(struct accounts *accounts, struct account *user, struct kv_bytes role)
{
    struct account_role *granted = name_table_get(&user->roles, role);

    if (!name_table_remove(&user->roles, accounts->allocator, role))
        return false;
    if (granted != nullptr)
        (void)name_table_remove(&granted->users, accounts->allocator, user->name);
    accounts->grants_bytes -= user_grant_bytes(user, role);
    return true;
}

static void user_free(struct accounts *accounts, struct account *user)
{
    while (user->roles.count > 0)
        (void)user_lose_role(accounts, user, user->roles.names[user->roles.count - 1]);
    name_table_release(&user->roles, accounts->allocator);
    allocator_free(accounts->allocator, user, sizeof(*user) + user->name.size);
}

static enum kv_error user_set_password(struct accounts *accounts, const struct command_auth *change)
{
    struct account *user = name_table_get(&accounts->users, change->user);

    if (user == NULL)
        return KV_USER_NOT_FOUND;
    if (change->secret.size > AUTH_HASH_BYTES_MAX)
        return KV_AUTH_TOO_LONG;
    user->no_password = change->no_password;
    user->hash_size = user->no_password ? 0 : change->secret.size;
    if (user->hash_size > 0)
        memcpy(user->hash, change->secret.data, user->hash_size);
    user->since = accounts->revision + 1;
    return accounts_changed(accounts);
}

static enum kv_error user_add(struct accounts *accounts, const struct command_auth *change)
{
    struct kv_bytes name = change->user;
    struct account *user;

    if (name.size == 0)
        return KV_USER_EMPTY;
    if (name_table_has(&accounts->users, name))
        return KV_USER_EXISTS;
    if (name.size > AUTH_NAME_BYTES_MAX || change->secret.size > AUTH_HASH_BYTES_MAX)
        return KV_AUTH_TOO_LONG;
    if (accounts->users.count == AUTH_NAMES_MAX)
        return KV_TOO_MANY_NAMES;
    user = allocator_new(accounts->allocator, sizeof(*user) + name.size);
    *user = (struct account){.name = {user->name_bytes, name.size}};
    memcpy(user->name_bytes, name.data, name.size);
    name_table_add(&accounts->users, accounts->allocator, user->name, user);
    return user_set_password(accounts, change);
}

static enum kv_error user_delete(struct accounts *accounts, struct kv_bytes name)
{
    struct account *user = name_table_get(&accounts->users, name);

    if (is_protected(accounts, name))
        return KV_AUTH_MANAGEMENT;
    if (user == NULL)
        return KV_USER_NOT_FOUND;
    (void)name_table_remove(&accounts->users, accounts->allocator, name);
    user_free(accounts, user);
    return accounts_changed(accounts);
}

static enum kv_error user_grant_role(struct accounts *accounts, const struct command_auth *change)
{
    struct account *user = name_table_get(&accounts->users, change->user);
    bool is_root = key_compare(change->role, ROOT) == 0;
    struct account_role *role = is_root ? NULL : name_table_get(&accounts->roles, change->role);

    if (user == NULL)
        return KV_USER_NOT_FOUND;
    if (role == NULL && !is_root)
        return KV_ROLE_NOT_FOUND;
    if (name_table_has(&user->roles, change->role))
        return KV_OK;
    if (user->roles.count == AUTH_USER_ROLES_MAX)
        return KV_TOO_MANY_ROLES;
    if (!accounts_reserve(accounts, user_grant_bytes(user, change->role)))
        return KV_AUTH_FULL;
    name_table_add(&user->roles, accounts->allocator, is_root ? ROOT : role->name, role);
    if (!is_root)
        name_table_add(&role->users, accounts->allocator, user->name, user);
    return accounts_changed(accounts);
}

static enum kv_error user_revoke_role(struct accounts *accounts, const struct command_auth *change)
{
    struct account *user = name_table_get(&accounts->users, change->user);

    if (is_protected(accounts, change->user) && is_protected(accounts, change->role))
        return KV_AUTH_MANAGEMENT;
    if (user == NULL)
        return KV_USER_NOT_FOUND;
    if (!user_lose_role(accounts, user, change->role))
        return KV_ROLE_NOT_GRANTED;
    return accounts_changed(accounts);
}

/* ---- roles ---- */

static size_t role_grant_bytes(const struct account_role *role,
                               const struct auth_permission *permission)
{
    return GRANT_BYTES + role->name.size + permission->key.size + permission->range_end.size;
}

static void role_free(struct accounts *accounts, struct account_role *role)
{
    for (size_t i = 0; i < role->permissions.count; i++)
        accounts->grants_bytes -= role_grant_bytes(role, &role->permissions.all[i]);
    permissions_release(&role->permissions, accounts->allocator);
    assert(role->users.count == 0);
    name_table_release(&role->users, accounts->allocator);
    allocator_free(accounts->allocator, role, sizeof(*role) + role->name.size);
}

static enum kv_error role_add(struct accounts *accounts, struct kv_bytes name)
{
    struct account_role *role;

    if (name.size == 0)
        return KV_ROLE_EMPTY;
    if (name_table_has(&accounts->roles, name))
        return KV_ROLE_EXISTS;
    if (name.size > AUTH_NAME_BYTES_MAX)
        return KV_AUTH_TOO_LONG;
    if (accounts->roles.count == AUTH_NAMES_MAX)
        return KV_TOO_MANY_NAMES;
    role = allocator_new(accounts->allocator, sizeof(*role) + name.size);
    *role = (struct account_role){.name = {role->name_bytes, name.size}};
    memcpy(role->name_bytes, name.data, name.size);
    name_table_add(&accounts->roles, accounts->allocator, role->name, role);
    return accounts_changed(accounts);
}

static enum kv_error role_delete(struct accounts *accounts, struct kv_bytes name)
{
    struct account_role *role = name_table_get(&accounts->roles, name);
    const struct name_table *users;

    if (is_protected(accounts, name))
        return KV_AUTH_MANAGEMENT;
    if (role == NULL)
        return KV_ROLE_NOT_FOUND;
    users = key_compare(name, ROOT) == 0 ? &accounts->users : &role->users;
    for (size_t i = users->count; i > 0; i--)
        (void)user_lose_role(accounts, users->values[i - 1], name);
    (void)name_table_remove(&accounts->roles, accounts->allocator, name);
    role_free(accounts, role);
    return accounts_changed(accounts);
}

static enum kv_error role_grant(struct accounts *accounts, const struct command_auth *change)
{
    struct account_role *role = name_table_get(&accounts->roles, change->role);

    if (!permission_is_valid(&change->permission))
        return KV_AUTH_MANAGEMENT;
    if (role == NULL)
        return KV_ROLE_NOT_FOUND;
    if (!permissions_have(&role->permissions, &change->permission)) {
        if (role->permissions.count == AUTH_ROLE_PERMISSIONS_MAX)
            return KV_TOO_MANY_PERMISSIONS;
        if (!accounts_reserve(accounts, role_grant_bytes(role, &change->permission)))
            return KV_AUTH_FULL;
    }
    permissions_grant(&role->permissions, accounts->allocator, &change->permission);
    return accounts_changed(accounts);
}

static enum kv_error role_revoke(struct accounts *accounts, const struct command_auth *change)
{
    struct account_role *role = name_table_get(&accounts->roles, change->role);

    if (role == NULL)
        return KV_ROLE_NOT_FOUND;
    if (!permissions_revoke(&role->permissions, accounts->allocator, &change->permission))
        return KV_PERMISSION_NOT_GRANTED;
    accounts->grants_bytes -= role_grant_bytes(role, &change->permission);
    return accounts_changed(accounts);
}

/* ---- all accounts ---- */

static enum kv_error accounts_enable(struct accounts *accounts)
{
    const struct account *root = name_table_get(&accounts->users, ROOT);

    if (root == NULL)
        return KV_NO_ROOT_USER;
    if (!account_is_root(root))
        return KV_NO_ROOT_ROLE;
    accounts->is_enabled = true;
    return KV_OK;
}

static enum kv_error accounts_disable(struct accounts *accounts)
{
    if (!accounts->is_enabled)
        return KV_OK;
    accounts->is_enabled = false;
    return accounts_changed(accounts);
}

enum kv_error accounts_change(struct accounts *accounts, const struct command_auth *change)
{
    switch (change->action) {
    case AUTH_ENABLE:
        return accounts_enable(accounts);
    case AUTH_DISABLE:
        return accounts_disable(accounts);
    case AUTH_USER_ADD:
        return user_add(accounts, change);
    case AUTH_USER_DELETE:
        return user_delete(accounts, change->user);
    case AUTH_USER_SET_PASSWORD:
        return user_set_password(accounts, change);
    case AUTH_USER_GRANT_ROLE:
        return user_grant_role(accounts, change);
    case AUTH_USER_REVOKE_ROLE:
        return user_revoke_role(accounts, change);
    case AUTH_ROLE_ADD:
        return role_add(accounts, change->role);
    case AUTH_ROLE_DELETE:
        return role_delete(accounts, change->role);
    case AUTH_ROLE_GRANT:
        return role_grant(accounts, change);
    case AUTH_ROLE_REVOKE:
        return role_revoke(accounts, change);
    case AUTH_LOGIN:
        return accounts->is_enabled ? KV_OK : KV_AUTH_NOT_ENABLED;
    }
    return KV_MALFORMED;
}

void accounts_init(struct accounts *accounts, struct allocator *allocator)
{
    *accounts = (struct accounts){.allocator = allocator, .revision = 1};
}

void accounts_release(struct accounts *accounts)
{
    for (size_t i = accounts->users.count; i > 0; i--)
        user_free(accounts, accounts->users.values[i - 1]);
    for (size_t i = 0; i < accounts->roles.count; i++)
        role_free(accounts, accounts->roles.values[i]);
    name_table_release(&accounts->users, accounts->allocator);
    name_table_release(&accounts->roles, accounts->allocator);
    assert(accounts->grants_bytes == 0);
}
