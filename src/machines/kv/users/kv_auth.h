/* SPDX-License-Identifier: MIT */
/* kv_auth.h -- the users, roles and permissions of a store, and the checks of a caller's rights.
 *
 * They are a part of the store: commands change them, and images and snapshots hold them. A command
 * names its caller (command.h), and kv_apply() judges it, so all members agree. While
 * authentication is off, every check below returns KV_OK, as it always does for CALLER_SERVER.
 *
 * Bytes and pointers are valid until the next kv_apply().
 */
#ifndef DECREE_KV_KV_AUTH_H
#define DECREE_KV_KV_AUTH_H

#include "kv.h"

/* These limits bound the space for users and roles, because the NOSPACE alarm does not stop
 * changes to them. All members must have the same limits: the results of commands depend on
 * them, so the members would otherwise diverge. */
#define AUTH_HASH_BYTES_MAX 256u
#define AUTH_NAMES_MAX 10000u /* This limits the users, and also the roles. */
#define AUTH_USER_ROLES_MAX 256u
#define AUTH_ROLE_PERMISSIONS_MAX 10000u
/* This limits the total size of all grants. A grant is a permission that a role has, or a role
 * that a user has. It counts as the size of its keys and names, plus 64 bytes. */
#define AUTH_GRANTS_BYTES_MAX ((size_t)8 << 20)

struct kv_user {
    struct kv_bytes name;
    struct kv_bytes password_hash; /* empty if no_password */
    bool no_password;
    /* the auth revision at which the user was created, or its password was last set */
    uint64_t since;
    const struct kv_bytes *roles; /* sorted */
    size_t role_count;
};

struct kv_role {
    struct kv_bytes name;
    const struct auth_permission *permissions; /* sorted by key, then by end */
    size_t permission_count;
};

bool kv_auth_is_enabled(const struct kv *kv);
/* Returns the revision of users and roles. It counts from 1, as etcd's does. */
uint64_t kv_auth_revision(const struct kv *kv);

/* These find a user or a role by its name, or by its place in the order of names. They return false
 * if there is none. */
bool kv_user(const struct kv *kv, struct kv_bytes name, struct kv_user *ret_user);
bool kv_user_at(const struct kv *kv, size_t index, struct kv_user *ret_user);
bool kv_role(const struct kv *kv, struct kv_bytes name, struct kv_role *ret_role);
bool kv_role_at(const struct kv *kv, size_t index, struct kv_role *ret_role);

/* The kv_permits functions all have the same errors: USER_EMPTY without a caller; OLD_AUTH_REVISION
 * if the user was made, or got its password, after the caller's revision; PERMISSION_DENIED. */
enum kv_error kv_permits_user(const struct kv *kv, const struct command_caller *caller);

/* Checks that the caller has the role root. An unknown user gets USER_NOT_FOUND here, as in
 * etcd. */
enum kv_error kv_permits_root(const struct kv *kv, const struct command_caller *caller);

/* Checks the caller's access to a range, which is written as in command_delete_range. As in etcd, a
 * range that ends at or before its key needs the right for that key. */
enum kv_error kv_permits_keys(const struct kv *kv, const struct command_caller *caller,
                              enum auth_access access, struct kv_bytes key,
                              struct kv_bytes range_end);

/* Checks all keys of the lease. A lease that does not exist has no keys. */
enum kv_error kv_permits_lease(const struct kv *kv, const struct command_caller *caller,
                               enum auth_access access, int64_t lease);

/* Checks the caller's rights for an encoded command, as kv_apply() or kv_query() would do now. */
enum kv_error kv_permits_command(const struct kv *kv, const uint8_t *data, size_t size);

/* A callback that says whether the caller may use all keys of a lease. The lease's id is not 0. */
struct kv_lease_judge {
    bool (*permits)(void *context, enum auth_access access, int64_t id);
    void *context;
};

/* Works like kv_permits_command() on a decoded command, for a store that has the users but not the
 * leases. */
enum kv_error kv_judge_with_leases(const struct kv *kv, const struct command *command,
                                   const struct kv_lease_judge *leases);

#endif
