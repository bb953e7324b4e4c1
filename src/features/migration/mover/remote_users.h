/* SPDX-License-Identifier: MIT */
/* remote_users.h -- reads and changes etcd's users and roles through its API, which never shows a password. */
#ifndef DECREE_MIGRATION_REMOTE_USERS_H
#define DECREE_MIGRATION_REMOTE_USERS_H

#include "remote.h"

/* Reads etcd's roles, permissions, users and grants into a store that has none. Each user gets an empty hash, and
 * authentication stays off. If etcd exceeds a limit of decree, the remote's status is GRPC_OUT_OF_RANGE. */
bool remote_users_read(struct remote *remote, struct kv *kv);

/* Sends at most REMOTE_BATCH changes of users and roles to etcd at once. A new user that needs a
 * password gets remote->secret, or remote_own_password() if `secret` is empty. A change of a
 * password is sent as a hash, which etcd 3.4 does not support. */
bool remote_users_change(struct remote *remote, const struct command_auth *changes, size_t count);

/* Returns how many of these changes can go in one call of remote_users_change(). */
size_t remote_users_batch(const struct command_auth *changes, size_t count);

/* Gives a user this password, or adds the user with it. */
bool remote_users_set_password(struct remote *remote, const char *user, const char *password,
                               bool is_new);

/* Makes a new store with etcd's users and roles, and with authentication on or off as in etcd. Call
 * kv_free() afterwards, also after a failure. */
bool remote_users_fetch(struct remote *remote, struct kv **ret_users);

/* Returns how many roles all users have together. */
uint64_t remote_users_count_grants(const struct kv *users, uint64_t *ret_user_count);

/* Returns true if the role holds the record of a migration's lock (etcd_lock.h), and gets its
 * owner's identity. remote_users_read() skips such roles. */
bool remote_users_is_lock(const char *role, uint64_t *ret_identity);

#endif
