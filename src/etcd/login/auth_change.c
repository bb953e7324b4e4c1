/* SPDX-License-Identifier: MIT */
/* auth_change.c -- turns a request that changes users, roles or authentication into a command. The store
 * judges the command; the checks here keep strangers from causing hashes and log entries. */
#include "auth_task.h"

#include <stdio.h>

#include "base64.h"
#include "kv_propose.h"
#include "utf8.h"

#define IMPORTED_COST_MAX 14u /* about a second for each login */
#define ADMINISTRATORS_LANE 0u

static void change_on_applied(void *argument, int error, decree_slot slot, void *result)
{
    struct auth_task *task = argument;
    const struct kv_result *outcome = result;

    (void)slot;
    if (error != 0)
        (void)auth_task_fail_as(task, AUDIT_UNKNOWN, GRPC_UNAVAILABLE,
                                etcd_error_text(ETCD_STOPPED));
    else if (outcome->error != KV_OK)
        (void)auth_task_fail(task, etcd_error_of_kv(outcome->error));
    else
        (void)auth_task_reply(task, NULL);
}

/* Members of a new cluster need a short time to greet each other. */
static enum deferred_state change_wait_for_members(struct auth_task *task, const char *old_member)
{
    uint64_t waited_ms = tasks_now_ms(task->auth->tasks) - task->began_ms;
    char text[256];

    if (waited_ms < call_services(task->deferred.call)->request_timeout_ms / 2)
        return DEFERRED_WAITS;
    (void)snprintf(text, sizeof(text),
                   "decree: %s may run a release without users; start or upgrade all members first",
                   old_member != NULL ? old_member : "a member");
    return auth_task_fail_as(task, AUDIT_REFUSED, GRPC_FAILED_PRECONDITION, text);
}

static enum deferred_state change_propose(struct auth_task *task)
{
    const struct auth_request *request = &task->request;
    struct backend *backend = task->auth->backend;
    const char *hash = task->password.hash, *old_member = NULL;
    struct command command = {.op = COMMAND_AUTH,
                              .caller = caller_for_command(call_caller(task->deferred.call)),
                              .u.auth = {.action = task->method->action,
                                         .user = request->user,
                                         .role = request->role,
                                         .secret = {(const uint8_t *)hash, strlen(hash)},
                                         .no_password = request->no_password,
                                         .permission = request->permission}};

    if (!backend->ops->all_know_users(backend, &old_member))
        return change_wait_for_members(task, old_member);
    return auth_task_offered(task, kv_offer(backend, &command, change_on_applied, task));
}

/* ---- passwords ---- */

static void change_on_hashed(struct auth_job *job, enum auth_job_outcome outcome)
{
    struct auth_task *task = auth_task_of_job(job);

    if (task->password.hash[0] != '\0')
        auth_task_continue(task, change_propose);
    else
        auth_task_fail_job(task, outcome);
}

static enum deferred_state change_import_hash(struct auth_task *task)
{
    struct kv_bytes text = task->request.hashed_password;
    uint8_t hash[2 * PASSWORD_HASH_BYTES];
    uint32_t cost = 0;
    size_t size;

    if (text.size <= sizeof(hash) && base64_decode(hash, &size, (const char *)text.data, text.size))
        cost = password_hash_cost((struct kv_bytes){hash, size});
    if (cost == 0)
        return auth_task_fail(task, ETCD_HASH_MALFORMED);
    if (cost > IMPORTED_COST_MAX && cost > task->auth->bcrypt_cost)
        return auth_task_fail(task, ETCD_HASH_TOO_COSTLY);
    memcpy(task->password.hash, hash, PASSWORD_HASH_BYTES);
    task->next = change_propose;
    return DEFERRED_WORKS;
}

static enum deferred_state change_take_password(struct auth_task *task)
{
    const struct auth_request *request = &task->request;

    if (request->password.size == 0 && request->hashed_password.size > 0)
        return change_import_hash(task);
    if (request->password.size == 0 && task->method->action == AUTH_USER_SET_PASSWORD)
        return auth_task_fail(task, ETCD_PASSWORD_EMPTY);
    if (!password_is_usable(request->password))
        return auth_task_fail(task, ETCD_PASSWORD_UNUSABLE);
    password_work_init(&task->password, request->password, (struct kv_bytes){NULL, 0},
                       task->auth->bcrypt_cost);
    task->job = (struct auth_job){
        .lane = ADMINISTRATORS_LANE, .is_wanted = auth_task_is_awaited, .done = change_on_hashed};
    return auth_task_hash(task);
}

/* ---- checks ---- */

/* Clients could not decode a list with any other name. */
static bool change_name_is_text(struct kv_bytes name)
{
    return name.size == 0 ||
           (utf8_is_text(name.data, name.size) && memchr(name.data, 0, name.size) == NULL);
}

static enum etcd_error change_check(enum auth_action action, const struct auth_request *request)
{
    if (!change_name_is_text(request->user) || !change_name_is_text(request->role))
        return ETCD_NAME_NOT_TEXT;
    if (action != AUTH_ROLE_GRANT)
        return ETCD_OK;
    if (request->permission_message.data == NULL)
        return ETCD_PERMISSION_NOT_GIVEN;
    return request->permission.access == 0 ? ETCD_AUTH_MANAGEMENT : ETCD_OK;
}

enum deferred_state auth_change_begin(struct auth_task *task)
{
    enum auth_action action = task->method->action;
    enum etcd_error error = auth_task_judge_root(task);

    if (error == ETCD_OK)
        error = change_check(action, &task->request);
    if (error != ETCD_OK)
        return auth_task_fail(task, error);
    if (action == AUTH_USER_SET_PASSWORD || (action == AUTH_USER_ADD && !task->request.no_password))
        return change_take_password(task);
    task->next = change_propose;
    return DEFERRED_WORKS;
}
