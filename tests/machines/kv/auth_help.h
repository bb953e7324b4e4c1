/* SPDX-License-Identifier: MIT */
/* auth_help.h -- helpers for the tests of users and roles. */
#ifndef DECREE_TESTS_AUTH_HELP_H
#define DECREE_TESTS_AUTH_HELP_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "kv_auth.h"
#include "kv_help.h"

#define OK(error) assert_int_equal(error, KV_OK)
#define DENIED(error) assert_int_equal(error, KV_PERMISSION_DENIED)

static inline enum kv_error as_server(struct kv *kv, struct command command)
{
    command.caller.kind = CALLER_SERVER;
    return apply(kv, &command).error;
}

static inline struct command_caller caller_of(const struct kv *kv, const char *user)
{
    return (struct command_caller){CALLER_USER, text(user), kv_auth_revision(kv)};
}

static inline enum kv_error change(struct kv *kv, enum auth_action action, const char *user,
                                   const char *role)
{
    struct command_auth auth = {
        .action = action, .user = text(user), .role = text(role), .secret = text("hash")};

    return as_server(kv, (struct command){.op = COMMAND_AUTH, .u.auth = auth});
}

/* Grants a role access to a range of keys, or revokes it if `access` is 0. */
static inline enum kv_error grant_bytes(struct kv *kv, const char *role, unsigned access,
                                        struct kv_bytes key, struct kv_bytes end)
{
    struct command_auth auth = {.action = access != 0 ? AUTH_ROLE_GRANT : AUTH_ROLE_REVOKE,
                                .role = text(role),
                                .permission = {(enum auth_access)access, key, end}};

    return as_server(kv, (struct command){.op = COMMAND_AUTH, .u.auth = auth});
}

static inline enum kv_error grant(struct kv *kv, const char *role, unsigned access, const char *key,
                                  const char *end)
{
    return grant_bytes(kv, role, access, text(key), text(end));
}

/* Returns a store with authentication on. alice has the role staff, which permits nothing. Lease
 * 1 exists. */
static inline struct kv *locked_store(void)
{
    struct kv *kv = kv_new(&(struct kv_options){.keys_per_step = 4});

    OK(change(kv, AUTH_USER_ADD, "root", ""));
    OK(change(kv, AUTH_USER_GRANT_ROLE, "root", "root"));
    OK(change(kv, AUTH_USER_ADD, "alice", ""));
    OK(change(kv, AUTH_ROLE_ADD, "", "staff"));
    OK(change(kv, AUTH_USER_GRANT_ROLE, "alice", "staff"));
    OK(change(kv, AUTH_ENABLE, "", ""));
    OK(as_server(kv, (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}}));
    return kv;
}

/* Returns a name such as "n00007", in a static buffer. */
static inline const char *numbered(unsigned number)
{
    static char name[16];

    snprintf(name, sizeof(name), "n%05u", number);
    return name;
}

#endif
