/* SPDX-License-Identifier: MIT */
/* accounts.h -- the users and roles of a store, and the commands that change them.
 *
 * A user points to its roles and holds no copy of their permissions, so a change of a role's permissions
 * touches no user.
 */
#ifndef DECREE_KV_ACCOUNTS_H
#define DECREE_KV_ACCOUNTS_H

#include "kv_auth.h"
#include "name_table.h"
#include "permissions.h"

struct account_role {
    struct kv_bytes name;
    struct permissions permissions;
    struct name_table users; /* those that have the role; empty for the role root */
    uint8_t name_bytes[];
};

struct account {
    struct kv_bytes name;
    /* The user's roles; the values are struct account_role. For the role root the value is NULL,
     * because that role need not exist. */
    struct name_table roles;
    /* the auth revision at which the user was created, or its password was last set */
    uint64_t since;
    bool no_password;
    size_t hash_size;
    uint8_t hash[AUTH_HASH_BYTES_MAX];
    uint8_t name_bytes[];
};

struct accounts {
    struct allocator *allocator;
    bool is_enabled; /* While authentication is on, the user root exists and has the role root. */
    uint64_t revision;
    struct name_table users; /* the values are struct account */
    struct name_table roles; /* the values are struct account_role */
    size_t grants_bytes;     /* the size of all grants, which AUTH_GRANTS_BYTES_MAX limits */
};

void accounts_init(struct accounts *accounts, struct allocator *allocator);
void accounts_release(struct accounts *accounts);

/* Performs the change, or changes nothing on an error. It does not check the caller's rights. */
enum kv_error accounts_change(struct accounts *accounts, const struct command_auth *change);

bool account_is_root(const struct account *user);

#endif
