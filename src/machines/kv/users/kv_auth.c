/* SPDX-License-Identifier: MIT */
/* kv_auth.c -- looks up users, and checks the rights for commands; see kv_auth.h.
 *
 * A key costs one binary search for each role of the user. A range or a lease costs as much for each
 * interval that it crosses, however many keys it has.
 */
#include "kv_auth.h"

#include "index_leaf.h"
#include "kv_inside.h"

/* ---- users and roles ---- */

bool kv_auth_is_enabled(const struct kv *kv)
{
    return kv->accounts.is_enabled;
}

uint64_t kv_auth_revision(const struct kv *kv)
{
    return kv->accounts.revision;
}

static bool describe_user(const struct account *user, struct kv_user *ret_user)
{
    if (user == NULL)
        return false;
    *ret_user = (struct kv_user){.name = user->name,
                                 .password_hash = {user->hash, user->hash_size},
                                 .no_password = user->no_password,
                                 .since = user->since,
                                 .roles = user->roles.names,
                                 .role_count = user->roles.count};
    return true;
}

static bool describe_role(const struct account_role *role, struct kv_role *ret_role)
{
    if (role == NULL)
        return false;
    *ret_role = (struct kv_role){role->name, role->permissions.all, role->permissions.count};
    return true;
}

bool kv_user(const struct kv *kv, struct kv_bytes name, struct kv_user *ret_user)
{
    return describe_user(name_table_get(&kv->accounts.users, name), ret_user);
}

bool kv_user_at(const struct kv *kv, size_t index, struct kv_user *ret_user)
{
    return index < kv->accounts.users.count &&
           describe_user(kv->accounts.users.values[index], ret_user);
}

bool kv_role(const struct kv *kv, struct kv_bytes name, struct kv_role *ret_role)
{
    return describe_role(name_table_get(&kv->accounts.roles, name), ret_role);
}

bool kv_role_at(const struct kv *kv, size_t index, struct kv_role *ret_role)
{
    return index < kv->accounts.roles.count &&
           describe_role(kv->accounts.roles.values[index], ret_role);
}

/* ---- the rights of a user that is not root ---- */

/* Of the user's permitted intervals that contain the key, returns the one that ends last, or
 * NULL. */
static const struct key_interval *longest_around(const struct account *user,
                                                 enum auth_access access, struct kv_bytes key)
{
    const struct key_interval *longest = NULL;

    for (size_t i = 0; i < user->roles.count; i++) {
        const struct account_role *role = user->roles.values[i];
        const struct key_interval *interval = permissions_around(&role->permissions, access, key);

        if (interval == NULL)
            continue;
        if (interval->end.size == 0)
            return interval;
        if (longest == NULL || key_compare(interval->end, longest->end) > 0)
            longest = interval;
    }
    return longest;
}

static bool may_use_keys(const struct account *user, enum auth_access access, struct kv_bytes key,
                         struct kv_bytes range_end)
{
    const struct key_interval *interval;

    if (access == AUTH_READ_WRITE)
        return may_use_keys(user, AUTH_READ, key, range_end) &&
               may_use_keys(user, AUTH_WRITE, key, range_end);
    for (; (interval = longest_around(user, access, key)) != NULL; key = interval->end)
        if (interval->end.size == 0 ||
            (!range_end_is_open(range_end) && key_compare(range_end, interval->end) <= 0))
            return true;
    return false;
}

/* Returns true if the user has this access to all keys of the lease. A key that a large deletion
 * has deleted is ignored, even if the lease still lists it. Members detach such keys at
 * different times, but must all get the same result. */
static bool may_use_lease(const struct kv *kv, const struct account *user, enum auth_access access,
                          int64_t id)
{
    const struct lease *lease = id != 0 ? leases_find(&kv->leases, id) : NULL;
    struct lease_keys_place place = {0};
    struct kv_bytes key;

    if (access == AUTH_READ_WRITE)
        return may_use_lease(kv, user, AUTH_READ, id) && may_use_lease(kv, user, AUTH_WRITE, id);
    while (lease != NULL && lease_keys_next(&lease->keys, &place, &key)) {
        const struct key_interval *interval = longest_around(user, access, key);

        if (interval == NULL && kv_lease_key_exists(kv, key))
            return false;
        if (interval == NULL)
            continue;
        if (interval->end.size == 0)
            break;
        place = lease_keys_seek(&lease->keys, interval->end);
    }
    return true;
}

/* A user whose rights are being checked. It does not have the role root. */
struct applicant {
    const struct kv *kv;
    const struct account *user;
    const struct kv_lease_judge *leases; /* NULL if the store itself has the leases */
};

static bool applicant_may_use_lease(const struct applicant *applicant, enum auth_access access,
                                    int64_t id)
{
    if (applicant->leases == NULL)
        return may_use_lease(applicant->kv, applicant->user, access, id);
    return id == 0 || applicant->leases->permits(applicant->leases->context, access, id);
}

static bool may_perform(const struct applicant *applicant, const struct command *op);

static bool may_perform_txn(const struct applicant *applicant, const struct command_txn_body *body)
{
    struct reader reader;

    reader_init(&reader, body->items.data, body->items.size);
    for (size_t i = 0; i < body->compare_count; i++) {
        struct command_compare compare = command_read_compare(&reader);

        if (!may_use_keys(applicant->user, AUTH_READ, compare.key, compare.range_end))
            return false;
    }
    for (size_t i = 0; i < body->success_count + body->failure_count; i++) {
        struct command op = command_read_op(&reader);

        if (!may_perform(applicant, &op))
            return false;
    }
    return true;
}

static bool may_perform(const struct applicant *applicant, const struct command *op)
{
    const struct command_delete_range *deletion = &op->u.delete_range;
    const struct command_put *put = &op->u.put;
    const struct account *user = applicant->user;

    if (op->op == COMMAND_PUT)
        return may_use_keys(user, put->prev_kv ? AUTH_READ_WRITE : AUTH_WRITE, put->key,
                            (struct kv_bytes){NULL, 0}) &&
               applicant_may_use_lease(applicant, AUTH_WRITE, put->lease);
    if (op->op == COMMAND_DELETE_RANGE)
        return may_use_keys(user, deletion->prev_kv ? AUTH_READ_WRITE : AUTH_WRITE, deletion->key,
                            deletion->range_end);
    if (op->op == COMMAND_RANGE)
        return may_use_keys(user, AUTH_READ, op->u.range.key, op->u.range.range_end);
    if (op->op == COMMAND_LEASE_REVOKE)
        return applicant_may_use_lease(applicant, AUTH_WRITE, op->u.lease_revoke);
    assert(op->op == COMMAND_TXN);
    return may_perform_txn(applicant, &op->u.txn_body);
}

/* ---- callers ---- */

/* The result of looking up the caller. Either the verdict is already final, or it depends on the
 * permissions of `user`. */
struct caller_status {
    enum kv_error verdict;      /* the result, unless the user's permissions allow the access */
    const struct account *user; /* NULL: the verdict is final */
};

static struct caller_status caller_status_of(const struct kv *kv,
                                             const struct command_caller *caller,
                                             enum kv_error if_unknown)
{
    const struct account *user;

    if (!kv->accounts.is_enabled || caller->kind == CALLER_SERVER)
        return (struct caller_status){KV_OK, NULL};
    if (caller->kind != CALLER_USER || caller->user.size == 0)
        return (struct caller_status){KV_USER_EMPTY, NULL};
    user = name_table_get(&kv->accounts.users, caller->user);
    if (user == NULL)
        return (struct caller_status){if_unknown, NULL};
    if (caller->revision < user->since)
        return (struct caller_status){KV_OLD_AUTH_REVISION, NULL};
    if (account_is_root(user))
        return (struct caller_status){KV_OK, NULL};
    return (struct caller_status){KV_PERMISSION_DENIED, user};
}

enum kv_error kv_permits_user(const struct kv *kv, const struct command_caller *caller)
{
    struct caller_status status = caller_status_of(kv, caller, KV_PERMISSION_DENIED);

    return status.user != NULL ? KV_OK : status.verdict;
}

enum kv_error kv_permits_root(const struct kv *kv, const struct command_caller *caller)
{
    return caller_status_of(kv, caller, KV_USER_NOT_FOUND).verdict;
}

enum kv_error kv_permits_keys(const struct kv *kv, const struct command_caller *caller,
                              enum auth_access access, struct kv_bytes key,
                              struct kv_bytes range_end)
{
    struct caller_status status = caller_status_of(kv, caller, KV_PERMISSION_DENIED);

    /* A watch may begin at the empty key, which means the lowest key. */
    if (key.size == 0)
        key = (struct kv_bytes){(const uint8_t *)"", 1};
    if (status.user != NULL && may_use_keys(status.user, access, key, range_end))
        return KV_OK;
    return status.verdict;
}

enum kv_error kv_permits_lease(const struct kv *kv, const struct command_caller *caller,
                               enum auth_access access, int64_t lease)
{
    struct caller_status status = caller_status_of(kv, caller, KV_PERMISSION_DENIED);

    if (status.user != NULL && may_use_lease(kv, status.user, access, lease))
        return KV_OK;
    return status.verdict;
}

static enum kv_error kv_permits_op(const struct kv *kv, const struct command *command,
                                   const struct kv_lease_judge *leases)
{
    struct caller_status status = caller_status_of(kv, &command->caller, KV_PERMISSION_DENIED);

    if (status.user != NULL && may_perform(&(struct applicant){kv, status.user, leases}, command))
        return KV_OK;
    return status.verdict;
}

enum kv_error kv_judge_with_leases(const struct kv *kv, const struct command *command,
                                   const struct kv_lease_judge *leases)
{
    const struct command_caller *caller = &command->caller;

    switch (command->op) {
    case COMMAND_PUT:
    case COMMAND_DELETE_RANGE:
    case COMMAND_RANGE:
    case COMMAND_TXN:
    case COMMAND_LEASE_REVOKE:
        return kv_permits_op(kv, command, leases);
    case COMMAND_LEASE_GRANT:
        return kv_permits_user(kv, caller);
    case COMMAND_COMPACT:
    case COMMAND_ALARM:
    case COMMAND_EXTENSION:
        return kv_permits_root(kv, caller);
    case COMMAND_AUTH:
        return command->u.auth.action == AUTH_LOGIN ? kv_permits_user(kv, caller)
                                                    : kv_permits_root(kv, caller);
    case COMMAND_LEASE_CHECKPOINT:
    case COMMAND_LEASE_RENEW:
    case COMMAND_LEASE_EXPIRE:
    case COMMAND_LEASE_RENEWALS:
    case COMMAND_LEASE_QUESTION:
    case COMMAND_MEMBER:
    case COMMAND_LEAP:
        return KV_OK; /* only servers make these commands */
    }
    return KV_MALFORMED;
}

enum kv_error kv_judge(const struct kv *kv, const struct command *command)
{
    return kv_judge_with_leases(kv, command, NULL);
}

enum kv_error kv_permits_command(const struct kv *kv, const uint8_t *data, size_t size)
{
    struct command command;

    if (!kv->accounts.is_enabled)
        return KV_OK;
    return command_decode(data, size, &command) ? kv_judge(kv, &command) : KV_MALFORMED;
}
