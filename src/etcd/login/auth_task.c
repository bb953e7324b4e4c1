/* SPDX-License-Identifier: MIT */
/* auth_task.c -- see auth_task.h. */
#include "auth_task.h"

#include "checksum.h"
#include "kv_propose.h"

/* ---- ends ---- */

static void auth_task_audit(const struct auth_task *task, enum audit_outcome outcome,
                            const char *reason)
{
    struct auth_state *auth = task->auth;
    struct audit_entry entry = {.event = task->event,
                                .outcome = outcome,
                                .reason = reason,
                                .client = task->client,
                                .caller = caller_for_command(call_caller(task->deferred.call)).user,
                                .user = task->request.user,
                                .role = task->request.role,
                                .permission = task->request.permission};

    if (task->method->action == AUTH_LOGIN) {
        auth->logins += outcome == AUDIT_DONE;
        if (outcome == AUDIT_DONE || !kv_auth_is_enabled(auth_task_kv(task)))
            return;
        auth->logins_refused += outcome == AUDIT_REFUSED;
    }
    if (entry.event != NULL)
        auth_audit(auth, &entry);
}

static enum deferred_state auth_task_free(struct auth_task *task)
{
    char *token = task->login.jwt.token;

    if (token != NULL)
        explicit_bzero(token, strlen(token));
    free(token);
    explicit_bzero(task, sizeof(*task) + task->message_size);
    free(task);
    return DEFERRED_DONE;
}

enum deferred_state auth_task_fail_as(struct auth_task *task, enum audit_outcome outcome,
                                      enum grpc_status status, const char *text)
{
    assert(outcome != AUDIT_DONE);
    auth_task_audit(task, outcome, outcome == AUDIT_ABANDONED ? NULL : text);
    if (grpc_resume(task->deferred.call))
        grpc_fail(task->deferred.call, status, text);
    return auth_task_free(task);
}

enum deferred_state auth_task_fail(struct auth_task *task, enum etcd_error error)
{
    return auth_task_fail_as(task, error == ETCD_STOPPED ? AUDIT_ABANDONED : AUDIT_REFUSED,
                             etcd_error_status(error), etcd_error_text(error));
}

void auth_task_fail_job(struct auth_task *task, enum auth_job_outcome outcome)
{
    bool is_over = outcome == AUTH_JOB_SKIPPED || outcome == AUTH_JOB_STOPPED;

    (void)auth_task_fail(task, is_over ? ETCD_STOPPED : ETCD_NO_MEMORY);
}

enum deferred_state auth_task_reply(struct auth_task *task,
                                    void (*write_fields)(const struct auth_task *task,
                                                         struct byte_buffer *out))
{
    struct grpc_call *call = task->deferred.call;

    auth_task_audit(task, AUDIT_DONE, NULL);
    if (grpc_resume(call)) {
        struct byte_buffer *out = kv_reply_begin(call, kv_revision(auth_task_kv(task)));

        if (write_fields != NULL)
            write_fields(task, out);
        grpc_reply_end(call);
    }
    return auth_task_free(task);
}

void auth_reply_bytes(struct byte_buffer *out, uint32_t field, struct kv_bytes bytes)
{
    size_t size = wire_bytes_size(bytes.size);
    uint8_t *room = byte_buffer_reserve(out, size);
    struct writer writer;

    if (room == NULL)
        return;
    writer_init(&writer, room, size);
    wire_write_bytes(&writer, field, bytes);
    byte_buffer_grew(out, size);
}

/* ---- steps ---- */

const struct kv *auth_task_kv(const struct auth_task *task)
{
    return task->auth->backend->ops->kv(task->auth->backend);
}

static enum deferred_state auth_task_step(struct deferred_call *deferred, bool stop)
{
    struct auth_task *task = list_owner(deferred, struct auth_task, deferred);

    if (stop)
        return auth_task_fail(task, ETCD_STOPPED);
    if (task->method->action == 0 && !grpc_may_answer(deferred->call))
        return DEFERRED_WAITS; /* lists can be large */
    return task->next(task);
}

void auth_task_continue(struct auth_task *task, auth_step *next)
{
    grpc_restore_own_deadline(task->deferred.call);
    task->next = next;
    deferred_call_add(&task->deferred);
}

enum deferred_state auth_task_offered(struct auth_task *task, int error)
{
    if (error == DECREE_FULL)
        return DEFERRED_WAITS;
    return error == 0 ? DEFERRED_DONE : auth_task_fail(task, etcd_error_of_backend(error));
}

static void auth_task_on_read(void *argument, int error, decree_slot slot, void *result)
{
    struct auth_task *task = argument;

    (void)slot;
    (void)result;
    if (error != 0)
        (void)auth_task_fail(task, etcd_error_of_backend(error));
    else
        auth_task_continue(task, task->method->begin);
}

static enum deferred_state auth_task_read(struct auth_task *task)
{
    struct backend *backend = task->auth->backend;

    return auth_task_offered(task, backend->ops->read(backend, auth_task_on_read, task));
}

void auth_task_start(struct auth_task *task)
{
    auth_task_continue(task, auth_task_read);
}

struct auth_task *auth_task_new(struct grpc_call *call, const struct auth_method *method,
                                const uint8_t *message, size_t size)
{
    struct auth_task *task = calloc(1, sizeof(*task) + size);

    if (task != NULL)
        memcpy(task->message, message, size);
    grpc_wipe_request(call);
    if (task == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return NULL;
    }
    task->deferred = (struct deferred_call){.call = call, .step = auth_task_step};
    task->auth = call_services(call)->auth;
    task->method = method;
    task->event = call_method(call)->audit;
    task->began_ms = tasks_now_ms(task->auth->tasks);
    task->message_size = size;
    memcpy(task->client, grpc_call_peer(call)->address, sizeof(task->client));
    grpc_keep(call);
    return task;
}

enum etcd_error auth_task_judge_root(struct auth_task *task)
{
    enum etcd_error error = call_check_proof(task->deferred.call);
    struct command_caller caller = caller_for_command(call_caller(task->deferred.call));
    enum kv_error verdict = kv_permits_root(auth_task_kv(task), &caller);

    return error != ETCD_OK || verdict == KV_OK ? error : etcd_error_of_kv(verdict);
}

/* ---- jobs ---- */

uint64_t auth_task_host(const struct auth_task *task)
{
    const char *port = strrchr(task->client, ':');

    return checksum(task->client, port != NULL ? (size_t)(port - task->client) : 0,
                    task->auth->tokens.table.seed);
}

bool auth_task_is_awaited(struct auth_job *job)
{
    return grpc_is_awaited(auth_task_of_job(job)->deferred.call);
}

enum deferred_state auth_task_hash(struct auth_task *task)
{
    task->job.data = &task->password;
    task->job.size = sizeof(task->password);
    task->job.run = task->auth->ports->crypto->hash_password;
    task->job.may_be_abandoned = true;
    grpc_lift_own_deadline(task->deferred.call); /* a long queue is no fault of the cluster */
    task->auth->ports->add_job(task->auth->ports->context, AUTH_JOB_HASH, &task->job);
    return DEFERRED_DONE;
}
