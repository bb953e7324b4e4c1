/* SPDX-License-Identifier: MIT */
/* auth_listing.c -- the methods of the Auth service that only read. */
#include "auth_task.h"

#include "kv_messages.h"

static bool listing_names_equal(struct kv_bytes a, struct kv_bytes b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

static void listing_write_status(const struct auth_task *task, struct byte_buffer *out)
{
    number_write(out, 2, kv_auth_is_enabled(auth_task_kv(task)));
    number_write(out, 3, kv_auth_revision(auth_task_kv(task)));
}

enum deferred_state auth_list_status(struct auth_task *task)
{
    return auth_task_reply(task, listing_write_status);
}

/* ---- users ---- */

static struct kv_bytes listing_caller_name(const struct auth_task *task)
{
    return caller_for_command(call_caller(task->deferred.call)).user;
}

static void listing_write_users(const struct auth_task *task, struct byte_buffer *out)
{
    struct kv_user user;

    for (size_t i = 0; kv_user_at(auth_task_kv(task), i, &user); i++)
        auth_reply_bytes(out, 2, user.name);
}

enum deferred_state auth_list_users(struct auth_task *task)
{
    enum etcd_error error = auth_task_judge_root(task);

    return error != ETCD_OK ? auth_task_fail(task, error)
                            : auth_task_reply(task, listing_write_users);
}

static void listing_write_user(const struct auth_task *task, struct byte_buffer *out)
{
    struct kv_user user;
    bool exists = kv_user(auth_task_kv(task), task->request.user, &user);

    assert(exists);
    for (size_t i = 0; i < user.role_count; i++)
        auth_reply_bytes(out, 2, user.roles[i]);
}

enum deferred_state auth_list_user(struct auth_task *task)
{
    enum etcd_error error = auth_task_judge_root(task);
    struct kv_user user;

    if (error == ETCD_PERMISSION_DENIED &&
        listing_names_equal(listing_caller_name(task), task->request.user))
        error = ETCD_OK;
    if (error == ETCD_OK && !kv_user(auth_task_kv(task), task->request.user, &user))
        error = ETCD_USER_NOT_FOUND;
    return error != ETCD_OK ? auth_task_fail(task, error)
                            : auth_task_reply(task, listing_write_user);
}

/* ---- roles ---- */

static void listing_write_roles(const struct auth_task *task, struct byte_buffer *out)
{
    struct kv_role role;

    for (size_t i = 0; kv_role_at(auth_task_kv(task), i, &role); i++)
        auth_reply_bytes(out, 2, role.name);
}

enum deferred_state auth_list_roles(struct auth_task *task)
{
    enum etcd_error error = auth_task_judge_root(task);

    return error != ETCD_OK ? auth_task_fail(task, error)
                            : auth_task_reply(task, listing_write_roles);
}

static void listing_write_role(const struct auth_task *task, struct byte_buffer *out)
{
    static const struct auth_permission ALL = {.access = AUTH_READ_WRITE,
                                               .range_end = {(const uint8_t *)"", 1}};
    struct kv_role role;
    bool exists = kv_role(auth_task_kv(task), task->request.role, &role);

    assert(exists);
    if (listing_names_equal(role.name, (struct kv_bytes){(const uint8_t *)"root", 4}))
        role = (struct kv_role){role.name, &ALL, 1};
    for (size_t i = 0; i < role.permission_count; i++) {
        size_t begun = message_begin(out, 2);

        number_write(out, 1, (uint64_t)role.permissions[i].access - AUTH_READ);
        auth_reply_bytes(out, 2, role.permissions[i].key);
        auth_reply_bytes(out, 3, role.permissions[i].range_end);
        message_end(out, begun);
    }
}

static bool listing_caller_holds_role(const struct auth_task *task)
{
    struct kv_user user;

    if (!kv_user(auth_task_kv(task), listing_caller_name(task), &user))
        return false;
    for (size_t i = 0; i < user.role_count; i++)
        if (listing_names_equal(user.roles[i], task->request.role))
            return true;
    return false;
}

enum deferred_state auth_list_role(struct auth_task *task)
{
    enum etcd_error error = auth_task_judge_root(task);
    struct kv_role role;

    if (error == ETCD_PERMISSION_DENIED && listing_caller_holds_role(task))
        error = ETCD_OK;
    if (error == ETCD_OK && !kv_role(auth_task_kv(task), task->request.role, &role))
        error = ETCD_ROLE_NOT_FOUND;
    return error != ETCD_OK ? auth_task_fail(task, error)
                            : auth_task_reply(task, listing_write_role);
}
