/* SPDX-License-Identifier: MIT */
/* remote_users.c -- see remote_users.h. */
#include "remote_users.h"

#include <stdio.h>

#include "base64.h"
#include "etcd_database.h"
#include "kv_auth.h"
#include "kv_build.h"

#define LOCK_DIGITS 7u
/* A call that adds users gets this timeout, because etcd hashes the password of each. */
#define HASHING_MS 60000u

/* ---- reading ---- */

/* Adds one of etcd's users, roles or grants to the store. A permission for an empty range, and a
 * grant of a role that does not exist, allow nothing and are skipped. */
static bool build(struct remote *remote, struct kv *kv, struct command_auth change)
{
    enum kv_error error = kv_build_auth(kv, &change, 0);
    struct kv_bytes name = change.user.size > 0 ? change.user : change.role;

    if (error == KV_OK || error == KV_ROLE_NOT_FOUND || error == KV_AUTH_MANAGEMENT)
        return true;
    remote->status = GRPC_OUT_OF_RANGE;
    (void)snprintf(remote->text, sizeof(remote->text), "the %s '%.*s': %s",
                   change.user.size > 0 ? "user" : "role", name.size < 64 ? (int)name.size : 64,
                   (const char *)name.data, kv_error_text(error));
    return false;
}

bool remote_users_is_lock(const char *role, uint64_t *ret_identity)
{
    size_t at = strlen(REMOTE_LOCK_ROLE);

    if (strncmp(role, REMOTE_LOCK_ROLE, at) != 0 || strlen(role + at) != LOCK_DIGITS ||
        strspn(role + at, "0123456789abcdef") != LOCK_DIGITS)
        return false;
    *ret_identity = strtoull(role + at, NULL, 16);
    return true;
}

static bool take_role(struct remote *remote, struct kv *kv, const char *name,
                      const Etcdserverpb__AuthRoleGetResponse *role)
{
    struct command_auth change = {.action = AUTH_ROLE_ADD, .role = kv_bytes_of_text(name)};
    uint64_t identity;
    bool is_taken;

    if (remote_users_is_lock(name, &identity))
        return true;
    is_taken = build(remote, kv, change);
    change.action = AUTH_ROLE_GRANT;
    /* Skip the permissions of the role root. etcd shows one for that role, but does not store
     * it. */
    for (size_t i = 0; is_taken && i < role->n_perm && strcmp(name, "root") != 0; i++) {
        const Authpb__Permission *permission = role->perm[i];

        change.permission = (struct auth_permission){
            (enum auth_access)((unsigned)permission->permtype % 3 + 1),
            remote_kv_bytes(permission->key), remote_kv_bytes(permission->range_end)};
        change.permission.access = etcd_database_joined_access(kv, &change);
        is_taken = build(remote, kv, change);
    }
    return is_taken;
}

static bool take_user(struct remote *remote, struct kv *kv, const char *name,
                      const Etcdserverpb__AuthUserGetResponse *user)
{
    struct command_auth change = {.action = AUTH_USER_ADD, .user = kv_bytes_of_text(name)};
    bool is_taken = build(remote, kv, change);

    change.action = AUTH_USER_GRANT_ROLE;
    for (size_t i = 0; is_taken && i < user->n_roles; i++) {
        change.role = kv_bytes_of_text(user->roles[i]);
        is_taken = build(remote, kv, change);
    }
    return is_taken;
}

static bool read_each(struct remote *remote, struct kv *kv, char *const *names, size_t name_count,
                      bool are_roles)
{
    Etcdserverpb__AuthRoleGetRequest roles[REMOTE_BATCH];
    Etcdserverpb__AuthUserGetRequest users[REMOTE_BATCH];
    struct remote_call calls[REMOTE_BATCH];
    bool is_done = true;

    for (size_t at = 0; is_done && at < name_count; at += REMOTE_BATCH) {
        size_t count = name_count - at < REMOTE_BATCH ? name_count - at : REMOTE_BATCH;

        for (size_t i = 0; i < count; i++) {
            etcdserverpb__auth_role_get_request__init(&roles[i]);
            etcdserverpb__auth_user_get_request__init(&users[i]);
            roles[i].role = users[i].name = names[at + i];
            calls[i].request = are_roles ? &roles[i].base : &users[i].base;
        }
        is_done = remote_exchange(remote, calls, count);
        for (size_t i = 0; is_done && i < count; i++)
            is_done = are_roles
                          ? take_role(remote, kv, names[at + i], (const void *)calls[i].response)
                          : take_user(remote, kv, names[at + i], (const void *)calls[i].response);
        remote_release(calls, count);
    }
    return is_done;
}

bool remote_users_read(struct remote *remote, struct kv *kv)
{
    Etcdserverpb__AuthRoleListRequest role_request = ETCDSERVERPB__AUTH_ROLE_LIST_REQUEST__INIT;
    Etcdserverpb__AuthUserListRequest user_request = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
    Etcdserverpb__AuthRoleListResponse *roles = remote_ask(remote, &role_request.base);
    Etcdserverpb__AuthUserListResponse *users = roles != NULL
                                                    ? remote_ask(remote, &user_request.base)
                                                    : NULL;
    bool is_done = users != NULL && read_each(remote, kv, roles->roles, roles->n_roles, true) &&
                   read_each(remote, kv, users->users, users->n_users, false);

    remote_free(roles);
    remote_free(users);
    return is_done;
}

bool remote_users_fetch(struct remote *remote, struct kv **ret_users)
{
    bool is_enabled = false;
    uint64_t users_version;

    *ret_users = kv_new(NULL);
    if (*ret_users == NULL)
        return remote_fail(remote, "out of memory");
    if (!remote_users_read(remote, *ret_users) ||
        !remote_users_version(remote, &users_version, &is_enabled))
        return false;
    if (is_enabled)
        (void)kv_build_auth(*ret_users, &(struct command_auth){.action = AUTH_ENABLE}, 0);
    return true;
}

uint64_t remote_users_count_grants(const struct kv *users, uint64_t *ret_user_count)
{
    struct kv_user user;
    uint64_t grants = 0;

    for (*ret_user_count = 0; kv_user_at(users, (size_t)*ret_user_count, &user); ++*ret_user_count)
        grants += user.role_count;
    return grants;
}

/* ---- changing ---- */

struct auth_request {
    char user[AUTH_NAME_BYTES_MAX + 1], role[AUTH_NAME_BYTES_MAX + 1],
        hash[2 * AUTH_HASH_BYTES_MAX];
    Authpb__UserAddOptions options;
    Authpb__Permission permission;
    union {
        ProtobufCMessage base;
        Etcdserverpb__AuthEnableRequest enable;
        Etcdserverpb__AuthDisableRequest disable;
        Etcdserverpb__AuthUserAddRequest user_add;
        Etcdserverpb__AuthUserDeleteRequest user_delete;
        Etcdserverpb__AuthUserChangePasswordRequest password;
        Etcdserverpb__AuthUserGrantRoleRequest user_grant;
        Etcdserverpb__AuthUserRevokeRoleRequest user_revoke;
        Etcdserverpb__AuthRoleAddRequest role_add;
        Etcdserverpb__AuthRoleDeleteRequest role_delete;
        Etcdserverpb__AuthRoleGrantPermissionRequest role_grant;
        Etcdserverpb__AuthRoleRevokePermissionRequest role_revoke;
    } u;
};

static void make_user_request(struct auth_request *request, const struct command_auth *change,
                              char *secret)
{
    if (change->action == AUTH_USER_ADD) {
        etcdserverpb__auth_user_add_request__init(&request->u.user_add);
        authpb__user_add_options__init(&request->options);
        request->options.no_password = change->no_password;
        request->u.user_add.name = request->user;
        request->u.user_add.password = change->no_password ? request->hash : secret;
        request->u.user_add.options = &request->options;
    } else if (change->action == AUTH_USER_DELETE) {
        etcdserverpb__auth_user_delete_request__init(&request->u.user_delete);
        request->u.user_delete.name = request->user;
    } else if (change->action == AUTH_USER_SET_PASSWORD) {
        etcdserverpb__auth_user_change_password_request__init(&request->u.password);
        base64_encode(request->hash, change->secret.data, change->secret.size);
        request->u.password.name = request->user;
        request->u.password.hashedpassword = request->hash;
    } else if (change->action == AUTH_USER_GRANT_ROLE) {
        etcdserverpb__auth_user_grant_role_request__init(&request->u.user_grant);
        request->u.user_grant.user = request->user;
        request->u.user_grant.role = request->role;
    } else {
        etcdserverpb__auth_user_revoke_role_request__init(&request->u.user_revoke);
        request->u.user_revoke.name = request->user;
        request->u.user_revoke.role = request->role;
    }
}

static void make_role_request(struct auth_request *request, const struct command_auth *change)
{
    if (change->action == AUTH_ROLE_ADD) {
        etcdserverpb__auth_role_add_request__init(&request->u.role_add);
        request->u.role_add.name = request->role;
    } else if (change->action == AUTH_ROLE_DELETE) {
        etcdserverpb__auth_role_delete_request__init(&request->u.role_delete);
        request->u.role_delete.role = request->role;
    } else if (change->action == AUTH_ROLE_GRANT) {
        etcdserverpb__auth_role_grant_permission_request__init(&request->u.role_grant);
        authpb__permission__init(&request->permission);
        request->permission.permtype = (Authpb__Permission__Type)(change->permission.access - 1);
        request->permission.key = remote_bytes(change->permission.key);
        request->permission.range_end = remote_bytes(change->permission.range_end);
        request->u.role_grant.name = request->role;
        request->u.role_grant.perm = &request->permission;
    } else {
        etcdserverpb__auth_role_revoke_permission_request__init(&request->u.role_revoke);
        request->u.role_revoke.role = request->role;
        request->u.role_revoke.key = remote_bytes(change->permission.key);
        request->u.role_revoke.range_end = remote_bytes(change->permission.range_end);
    }
}

/* Turns a change of users into a request for etcd. The request must be all zero, and the change must be one that a store
 * has accepted. */
static void make_request(struct auth_request *request, const struct command_auth *change,
                         char *secret)
{
    assert(change->user.size <= AUTH_NAME_BYTES_MAX && change->role.size <= AUTH_NAME_BYTES_MAX);
    assert(change->secret.size <= AUTH_HASH_BYTES_MAX && change->action != AUTH_LOGIN);
    if (change->user.size > 0)
        memcpy(request->user, change->user.data, change->user.size);
    if (change->role.size > 0)
        memcpy(request->role, change->role.data, change->role.size);
    if (change->action == AUTH_ENABLE)
        etcdserverpb__auth_enable_request__init(&request->u.enable);
    else if (change->action == AUTH_DISABLE)
        etcdserverpb__auth_disable_request__init(&request->u.disable);
    else if (change->action < AUTH_ROLE_ADD)
        make_user_request(request, change, secret);
    else
        make_role_request(request, change);
}

static bool act(struct remote *remote, struct remote_call *calls, size_t count, bool adds_users)
{
    bool is_done;

    remote->timeout_ms = adds_users ? HASHING_MS : 0;
    is_done = remote_act(remote, calls, count);
    remote->timeout_ms = 0;
    for (size_t i = 0; i < count; i++)
        remote->users_changed += calls[i].response != NULL;
    remote_release(calls, count);
    return is_done;
}

bool remote_users_change(struct remote *remote, const struct command_auth *changes, size_t count)
{
    struct auth_request *requests = calloc(count, sizeof(*requests));
    struct remote_call calls[REMOTE_BATCH];
    bool is_done;

    if (requests == NULL)
        return remote_fail(remote, "out of memory");
    for (size_t i = 0; i < count; i++) {
        make_request(&requests[i], &changes[i],
                     remote->secret[0] != '\0' ? remote->secret
                                               : (char *)(uintptr_t)remote_own_password(remote));
        calls[i].request = &requests[i].u.base;
    }
    is_done = act(remote, calls, count, changes[0].action == AUTH_USER_ADD);
    free(requests);
    return is_done;
}

size_t remote_users_batch(const struct command_auth *changes, size_t count)
{
    size_t size = 1;

    while (size < count && size < REMOTE_BATCH && changes[size].action == changes[0].action)
        size++;
    return size;
}

bool remote_users_set_password(struct remote *remote, const char *user, const char *password,
                               bool is_new)
{
    Etcdserverpb__AuthUserChangePasswordRequest change =
        ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
    Etcdserverpb__AuthUserAddRequest addition = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
    Authpb__UserAddOptions options = AUTHPB__USER_ADD_OPTIONS__INIT;
    struct remote_call call = {.request = is_new ? &addition.base : &change.base};
    bool is_done;

    addition.name = change.name = (char *)(uintptr_t)user;
    addition.password = change.password = (char *)(uintptr_t)password;
    addition.options = &options;
    remote->sends_password = true;
    is_done = act(remote, &call, 1, is_new);
    remote->sends_password = false;
    return is_done;
}
