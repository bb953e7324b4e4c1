/* SPDX-License-Identifier: MIT */
/* auth_service.c -- the handlers of etcdserverpb.Auth: logins, users and roles.
 *
 *     request -> a linearizable read -> the method's steps -> the answer, and its line in the audit log
 *                                       Authenticate:  password -> token
 *                                       changes:       rights -> password -> command
 *                                       AuthEnable:    rights -> all members -> command -> all members
 *
 * Each call has a struct auth_task. Its steps run as deferred calls (async_call.h), because a completion
 * of the backend must not propose. A step that returns DEFERRED_DONE has either ended the task, or handed
 * it to the backend or to a worker.
 *
 * Requests are not decoded with protobuf-c, because that would cut a password at a zero byte, and leave
 * copies of the password in memory.
 */
#include <inttypes.h>
#include <stdio.h>

#include "async_call.h"
#include "auth_state.h"
#include "base64.h"
#include "checksum.h"
#include "grpc_counters.h"
#include "kv_messages.h"
#include "kv_propose.h"
#include "protobuf_wire.h"
#include "rights_barrier.h"
#include "services.h"
#include "shown.h"
#include "simple_token.h"
#include "utf8.h"

struct auth_task;
typedef enum deferred_state auth_step(struct auth_task *task);

#define AUTH_REQUEST_FIELDS_MAX 4u

struct auth_method {
    auth_step *begin;        /* the first step, which runs after the linearizable read */
    enum auth_action action; /* 0 for a method that only reads */
    /* Says where in struct auth_request each field of the message goes. */
    struct wire_field fields[AUTH_REQUEST_FIELDS_MAX];
};

struct auth_request {
    struct kv_bytes user, role, password, hashed_password;
    struct kv_bytes options_message, permission_message; /* data is NULL if there is none */
    bool no_password;
    int32_t permission_type;
    struct auth_permission permission; /* access is 0 for an unknown type */
};

struct jwt_work {
    const struct etcd_jwt *jwt;
    struct jwt_claims claims;
    char *token; /* the resulting token */
};

struct auth_task {
    struct deferred_call deferred;
    struct auth_job job;
    struct auth_state *auth;
    const struct auth_method *method;
    const char *event; /* the event's name in the audit log */
    auth_step *next;
    struct auth_request request; /* points into the field `message` below */
    char client[CHANNEL_ADDRESS_BYTES];
    struct password_work password;
    struct {
        /* The auth revision at which the user's password was set (kv_user.since). If it is 0,
         * the login fails with any password. */
        uint64_t since;
        bool is_correct;
        /* The member gets nothing decided, and checks the login against the users that it knows. */
        bool is_alone;
        struct login_print print;
        struct simple_token simple;
        struct jwt_work jwt;
    } login;
    /* The slot of the task's last read or command, and when that has completed. */
    decree_slot slot;
    uint64_t slot_ms;
    int64_t revision; /* the store's revision at that time */
    bool switches_on; /* The command turns authentication on, and it was off before. */
    size_t message_size;
    /* A copy of the request, because the task may outlive its client. */
    uint8_t message[] __attribute__((counted_by(message_size)));
};

static const struct kv *auth_task_kv(const struct auth_task *task)
{
    return task->auth->backend->ops->kv(task->auth->backend);
}

/* ---- ending a task, which frees it ---- */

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

static enum deferred_state auth_task_fail_as(struct auth_task *task, enum audit_outcome outcome,
                                             enum grpc_status status, const char *text)
{
    assert(outcome != AUDIT_DONE);
    auth_task_audit(task, outcome, outcome == AUDIT_ABANDONED ? NULL : text);
    if (grpc_resume(task->deferred.call))
        grpc_fail(task->deferred.call, status, text);
    return auth_task_free(task);
}

static enum deferred_state auth_task_fail(struct auth_task *task, enum etcd_error error)
{
    return auth_task_fail_as(task, error == ETCD_STOPPED ? AUDIT_ABANDONED : AUDIT_REFUSED,
                             etcd_error_status(error), etcd_error_text(error));
}

/* Fails the call because its job on a worker thread has given no result. */
static void auth_task_fail_job(struct auth_task *task, enum auth_job_outcome outcome)
{
    bool is_over = outcome == AUTH_JOB_SKIPPED || outcome == AUTH_JOB_STOPPED;

    (void)auth_task_fail(task, is_over ? ETCD_STOPPED : ETCD_NO_MEMORY);
}

/* Answers the call, and ends the task. write_fields appends the fields after the header; it may be
 * NULL. */
static enum deferred_state auth_task_reply(struct auth_task *task,
                                           void (*write_fields)(const struct auth_task *task,
                                                                struct byte_buffer *out))
{
    struct grpc_call *call = task->deferred.call;

    auth_task_audit(task, AUDIT_DONE, NULL);
    if (grpc_resume(call)) {
        struct byte_buffer *out = kv_reply_begin(
            call, task->switches_on ? task->revision : kv_revision(auth_task_kv(task)));

        if (write_fields != NULL)
            write_fields(task, out);
        grpc_reply_end(call);
    }
    return auth_task_free(task);
}

static void auth_reply_bytes(struct byte_buffer *out, uint32_t field, struct kv_bytes bytes)
{
    size_t size = wire_bytes_size(bytes.size);
    uint8_t *dest = byte_buffer_reserve(out, size);
    struct writer writer;

    if (dest == NULL)
        return;
    writer_init(&writer, dest, size);
    wire_write_bytes(&writer, field, bytes);
    byte_buffer_grew(out, size);
}

/* ---- steps ---- */

static enum deferred_state auth_task_step(struct deferred_call *deferred, bool stop)
{
    struct auth_task *task = list_owner(deferred, struct auth_task, deferred);

    if (stop)
        return auth_task_fail(task, ETCD_STOPPED);
    if (task->method->action == 0 && !grpc_may_answer(deferred->call))
        /* The answer may be a large list, so wait until the client has read the earlier ones. */
        return DEFERRED_WAITS;
    return task->next(task);
}

/* Schedules the next step from a completion. It runs in the next turn, unless the client has
 * gone. */
static void auth_task_continue(struct auth_task *task, auth_step *next)
{
    grpc_restore_own_deadline(task->deferred.call);
    task->next = next;
    deferred_call_add(&task->deferred);
}

/* Handles the value that the backend returns when it is offered a proposal or a read of this
 * task. Returns what the step has to return. */
static enum deferred_state auth_task_offered(struct auth_task *task, int error)
{
    if (error == DECREE_FULL)
        return DEFERRED_WAITS;
    return error == 0 ? DEFERRED_DONE : auth_task_fail(task, etcd_error_of_backend(error));
}

static void auth_task_note_slot(struct auth_task *task, decree_slot slot)
{
    task->slot = slot;
    task->slot_ms = tasks_now_ms(task->auth->tasks);
    task->revision = kv_revision(auth_task_kv(task));
}

static void auth_task_on_read(void *argument, int error, decree_slot slot, void *)
{
    struct auth_task *task = argument;

    if (error != 0) {
        (void)auth_task_fail(task, etcd_error_of_backend(error));
        return;
    }
    auth_task_note_slot(task, slot);
    auth_task_continue(task, task->method->begin);
}

static enum deferred_state auth_task_read(struct auth_task *task)
{
    struct backend *backend = task->auth->backend;

    return auth_task_offered(task, backend->ops->read(backend, auth_task_on_read, task));
}

static void auth_task_start(struct auth_task *task)
{
    auth_task_continue(task, task->login.is_alone ? task->method->begin : auth_task_read);
}

/* Creates the task for a call, keeps the call, and wipes its request. Returns NULL if out of
 * memory; the call is then answered. */
static struct auth_task *auth_task_new(struct grpc_call *call, const struct auth_method *method,
                                       const uint8_t *message, size_t size)
{
    struct auth_task *task = calloc(1, sizeof(*task) + size);

    if (task != NULL) {
        task->message_size = size;
        memcpy(task->message, message, size);
    }
    grpc_wipe_request(call);
    if (task == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return NULL;
    }
    task->deferred = (struct deferred_call){.call = call, .step = auth_task_step};
    task->auth = call_services(call)->auth;
    task->method = method;
    task->event = call_method(call)->audit;
    memcpy(task->client, grpc_call_peer(call)->address, sizeof(task->client));
    grpc_keep(call);
    return task;
}

/* Checks the caller's token or certificate again, and whether the caller is root. */
static enum etcd_error auth_task_judge_root(struct auth_task *task)
{
    enum etcd_error error = call_check_proof(task->deferred.call);
    struct command_caller caller = caller_for_command(call_caller(task->deferred.call));
    enum kv_error verdict = kv_permits_root(auth_task_kv(task), &caller);

    return error != ETCD_OK || verdict == KV_OK ? error : etcd_error_of_kv(verdict);
}

/* ---- jobs for the worker threads ---- */

static struct auth_task *auth_task_of_job(struct auth_job *job)
{
    return list_owner(job, struct auth_task, job);
}

/* Returns a seeded hash of the client's address without its port. */
static uint64_t auth_task_host(const struct auth_task *task)
{
    const char *port = strrchr(task->client, ':');

    return checksum(task->client, port != NULL ? (size_t)(port - task->client) : 0,
                    task->auth->tokens.table.seed);
}

static bool auth_task_is_awaited(struct auth_job *job)
{
    return grpc_is_awaited(auth_task_of_job(job)->deferred.call);
}

/* Queues a job that hashes task->password. The caller has set the fields `lane`, `is_wanted` and
 * `done` of task->job. */
static enum deferred_state auth_task_hash(struct auth_task *task)
{
    task->job.data = &task->password;
    task->job.size = sizeof(task->password);
    task->job.run = task->auth->ports->crypto->hash_password;
    task->job.may_be_abandoned = true;
    /* Lift the server's timeout for this call. A long wait for a worker must not be reported as
     * a timeout of the cluster. */
    grpc_lift_own_deadline(task->deferred.call);
    task->auth->ports->add_job(task->auth->ports->context, AUTH_JOB_HASH, &task->job);
    return DEFERRED_DONE;
}

/* ---- Authenticate ----
 *
 * Checks a password, and issues a token.
 *
 *     begin -> the cache, or a hasher -> issue -> the log (simple), or the signer (JWT) -> answer
 *
 * The login begins again if its user changes on the way. With LOGIN_ALSO_ALONE, a member without a
 * leader skips the read and the log. It may lack a new password then, so its token is accepted for
 * few methods (enum method_alone).
 */

/* ---- the token ---- */

static struct kv_bytes login_token(const struct auth_task *task)
{
    const char *text = task->login.jwt.token != NULL ? task->login.jwt.token
                                                     : task->login.simple.text;

    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static void login_write_token(const struct auth_task *task, struct byte_buffer *out)
{
    assert(task->login.is_correct);
    auth_reply_bytes(out, 2, login_token(task));
}

static enum deferred_state auth_login_begin(struct auth_task *task);

static void login_on_applied(void *argument, int error, decree_slot, void *result)
{
    struct auth_task *task = argument;
    const struct kv_result *outcome = result;

    if (error != 0)
        (void)auth_task_fail(task, etcd_error_of_backend(error));
    else if (outcome->error == KV_OLD_AUTH_REVISION || outcome->error == KV_PERMISSION_DENIED)
        auth_task_continue(task, auth_login_begin);
    else if (outcome->error != KV_OK)
        (void)auth_task_fail(task, etcd_error_of_kv(outcome->error));
    else
        (void)auth_task_reply(task, login_write_token);
}

static enum deferred_state login_issue_simple(struct auth_task *task)
{
    struct command command = {
        .op = COMMAND_AUTH,
        .caller = {CALLER_USER, task->request.user, kv_auth_revision(auth_task_kv(task))},
        .u.auth = {.action = AUTH_LOGIN,
                   .secret = {task->login.simple.record, SIMPLE_TOKEN_RECORD_BYTES}}};
    int error = simple_token_make(task->auth->ports, &task->login.simple);

    if (error == 0 && task->login.is_alone) {
        auth_tokens_note_alone(&task->auth->tokens, &command);
        return auth_task_reply(task, login_write_token);
    }
    if (error == 0)
        error = kv_offer(task->auth->backend, &command, login_on_applied, task);
    return auth_task_offered(task, error);
}

static void login_sign(void *data)
{
    struct jwt_work *work = data;

    work->token = work->jwt->make(work->jwt->keys, &work->claims);
}

static void login_on_signed(struct auth_job *job, enum auth_job_outcome outcome)
{
    struct auth_task *task = auth_task_of_job(job);

    if (task->login.jwt.token == NULL) {
        auth_task_fail_job(task, outcome);
        return;
    }
    (void)auth_tokens_note_jwt(&task->auth->tokens, login_token(task), &task->login.jwt.claims);
    (void)auth_task_reply(task, login_write_token);
}

static enum deferred_state login_issue_jwt(struct auth_task *task)
{
    const struct etcd_ports *ports = task->auth->ports;
    struct jwt_work *work = &task->login.jwt;

    assert(task->request.user.size <= sizeof(work->claims.name));
    work->jwt = &ports->jwt;
    if (!work->jwt->can_sign)
        return auth_task_fail(task, ETCD_VERIFY_ONLY);
    work->claims.expires_seconds = (etcd_wall_ms(ports) + 999) / 1000 + work->jwt->life_seconds;
    work->claims.revision = kv_auth_revision(auth_task_kv(task));
    work->claims.name_size = task->request.user.size;
    memcpy(work->claims.name, task->request.user.data, task->request.user.size);
    task->job = (struct auth_job){.lane = auth_task_host(task),
                                  .data = work,
                                  .size = sizeof(*work),
                                  .run = login_sign,
                                  .is_wanted = auth_task_is_awaited,
                                  .done = login_on_signed};
    ports->add_job(ports->context, AUTH_JOB_SIGN, &task->job);
    return DEFERRED_DONE;
}

static enum deferred_state login_issue(struct auth_task *task)
{
    const struct kv *kv = auth_task_kv(task);
    struct kv_user user;

    assert(task->login.is_correct);
    if (!kv_auth_is_enabled(kv) || !kv_user(kv, task->request.user, &user) ||
        user.since != task->login.since) {
        task->next = auth_login_begin;
        return DEFERRED_WORKS;
    }
    return auth_tokens_are_jwts(&task->auth->tokens) && !task->login.is_alone
               ? login_issue_jwt(task)
               : login_issue_simple(task);
}

/* ---- the password ---- */

/* Returns true if the password must still be hashed. It is called when the job reaches a worker.
 * By then another login with the same user and password may have filled the cache. */
static bool login_needs_hashing(struct auth_job *job)
{
    struct auth_task *task = auth_task_of_job(job);

    if (!auth_task_is_awaited(job))
        return false;
    task->login.is_correct = task->login.since != 0 &&
                             login_cache_try(&task->auth->login_cache, &task->login.print,
                                             tasks_now_ms(task->auth->tasks));
    return !task->login.is_correct;
}

static void login_on_hashed(struct auth_job *job, enum auth_job_outcome outcome)
{
    struct auth_task *task = auth_task_of_job(job);

    task->auth->logins_hashed += outcome == AUTH_JOB_DONE;
    if (task->login.since != 0 && password_work_matches(&task->password)) {
        task->login.is_correct = true;
        login_cache_add(&task->auth->login_cache, &task->login.print,
                        tasks_now_ms(task->auth->tasks));
    }
    if (task->login.is_correct)
        auth_task_continue(task, login_issue);
    else if (outcome == AUTH_JOB_DONE)
        (void)auth_task_fail(task, ETCD_AUTH_FAILED);
    else
        auth_task_fail_job(task, outcome);
}

/* Returns the bcrypt cost for hashing the password of an unknown user. It is the cost of a real
 * user's hash, so the duration of a login does not reveal which names exist. */
static uint32_t login_decoy_cost(const struct auth_task *task)
{
    struct kv_user root = {0};
    uint32_t cost;

    (void)kv_user(auth_task_kv(task), (struct kv_bytes){(const uint8_t *)"root", 4}, &root);
    cost = password_hash_cost(root.password_hash);
    return cost != 0 ? cost : task->auth->settings->bcrypt_cost;
}

static enum deferred_state auth_login_begin(struct auth_task *task)
{
    struct auth_request *request = &task->request;
    struct kv_user user = {0};

    /* Old releases of etcd let a user set a longer password, and bcrypt ignored the rest. */
    if (request->password.size > PASSWORD_BYTES_MAX)
        request->password.size = PASSWORD_BYTES_MAX;
    if (!kv_auth_is_enabled(auth_task_kv(task)))
        return auth_task_fail(task, ETCD_AUTH_NOT_ENABLED);
    if (!password_is_usable(request->password))
        return auth_task_fail(task, ETCD_PASSWORD_UNUSABLE);
    if (kv_user(auth_task_kv(task), request->user, &user) && user.no_password)
        return auth_task_fail(task, ETCD_NO_PASSWORD_USER);
    task->login.since = user.since;
    task->login.is_correct = false;
    password_work_init(&task->password, request->password, user.password_hash,
                       login_decoy_cost(task));
    task->job = (struct auth_job){
        .lane = auth_task_host(task), .is_wanted = login_needs_hashing, .done = login_on_hashed};
    if (task->auth->ports->crypto_fault != NULL)
        return auth_task_fail_as(task, AUDIT_REFUSED, GRPC_FAILED_PRECONDITION,
                                 task->auth->ports->crypto_fault);
    if (login_cache_print(&task->auth->login_cache, task->auth->ports, request->user,
                          task->job.lane, &task->password, &task->login.print) != 0)
        return auth_task_fail(task, ETCD_NO_MEMORY);
    if (login_needs_hashing(&task->job))
        return auth_task_hash(task);
    task->next = login_issue;
    return DEFERRED_WORKS;
}

/* ---- changes ----
 *
 * Turns a request that changes users, roles or authentication into a command. The store
 * judges the command; the checks here keep strangers from causing hashes and log entries.
 */

/* The highest bcrypt cost that an imported hash may have, unless --bcrypt-cost is higher. At
 * this cost, each login takes about a second. */
#define IMPORTED_COST_MAX 14u
#define ADMINISTRATORS_LANE 0u

static enum deferred_state enable_confirm(struct auth_task *task);

static void change_on_applied(void *argument, int error, decree_slot slot, void *result)
{
    struct auth_task *task = argument;
    const struct kv_result *outcome = result;

    if (error == 0)
        auth_task_note_slot(task, slot);
    if (error != 0)
        (void)auth_task_fail_as(task, AUDIT_UNKNOWN, GRPC_UNAVAILABLE,
                                etcd_error_text(ETCD_STOPPED));
    else if (outcome->error != KV_OK)
        (void)auth_task_fail(task, etcd_error_of_kv(outcome->error));
    else if (task->switches_on)
        auth_task_continue(task, enable_confirm);
    else
        (void)auth_task_reply(task, NULL);
}

static enum deferred_state change_propose(struct auth_task *task)
{
    const struct auth_request *request = &task->request;
    struct backend *backend = task->auth->backend;
    const char *hash = task->password.hash;
    struct command command = {.op = COMMAND_AUTH,
                              .caller = caller_for_command(call_caller(task->deferred.call)),
                              .u.auth = {.action = task->method->action,
                                         .user = request->user,
                                         .role = request->role,
                                         .secret = {(const uint8_t *)hash, strlen(hash)},
                                         .no_password = request->no_password,
                                         .permission = request->permission}};

    return auth_task_offered(task, kv_offer(backend, &command, change_on_applied, task));
}

/* ---- AuthEnable ----
 *
 * A member that misses this command gives the whole store to anybody. So all members must be up to
 * date before it is proposed, and must have applied it before it counts as a success. An open
 * peer port gives the store away too, so no member may have one. And somebody must remain who can
 * switch authentication off again.
 */

/* The members get this long, and two heartbeats, to report a slot. */
#define ENABLE_WAIT_MS 2000u

/* Returns a member that has not reported the task's slot, or nullptr. One that has never started
 * does not count: it has no data, and serves nothing until it has caught up. */
static const struct roster_member *enable_find_absent(const struct auth_task *task)
{
    struct backend *backend = task->auth->backend;
    const struct roster *roster = backend->ops->roster(backend);

    for (uint32_t i = 0; roster != nullptr && i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        struct engine_progress progress = backend->ops->progress(backend, member->id);
        bool has_run = progress.heard || member->folder != 0;

        if (member->public_id != backend->member_id && has_run &&
            (member->flags & (ROSTER_REMOVED | ROSTER_REPLACED)) == 0 &&
            (!progress.heard || progress.applied < task->slot))
            return member;
    }
    return nullptr;
}

/* Waits for the member, and then fails the call. `state` says what has become of authentication. */
static enum deferred_state enable_await(struct auth_task *task, const struct roster_member *absent,
                                        enum audit_outcome outcome, const char *state)
{
    char text[4 * SHOWN_BYTES];

    if (tasks_now_ms(task->auth->tasks) - task->slot_ms <
        ENABLE_WAIT_MS + 2 * (uint64_t)task->auth->settings->heartbeat_ms)
        return DEFERRED_WAITS;
    (void)snprintf(
        text, sizeof(text),
        "decree: authentication %s the member %s is away or behind, and gives its data to anybody "
        "until it learns of the change; bring it back, or run `decree member remove %" PRIx64
        "` and delete its data directory, which would still serve its keys to anybody",
        state, shown_text(absent->contact.name).text, absent->public_id);
    return auth_task_fail_as(task, outcome, GRPC_FAILED_PRECONDITION, text);
}

static enum deferred_state enable_confirm(struct auth_task *task)
{
    const struct roster_member *absent = enable_find_absent(task);

    return absent == nullptr ? auth_task_reply(task, nullptr)
                             : enable_await(task, absent, AUDIT_UNKNOWN, "is on now, but");
}

static const struct roster_member *enable_find_open(const struct auth_task *task)
{
    struct backend *backend = task->auth->backend;
    const struct roster *roster = backend->ops->roster(backend);

    for (uint32_t i = 0; roster != nullptr && i < roster->count; i++)
        if ((roster->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED)) == 0 &&
            backend->ops->progress(backend, roster->members[i].id).has_open_port)
            return &roster->members[i];
    return nullptr;
}

static enum deferred_state enable_refuse_open(struct auth_task *task,
                                              const struct roster_member *open)
{
    char text[4 * SHOWN_BYTES];

    (void)snprintf(
        text, sizeof(text),
        "decree: authentication stays off, because the peer port of the member %s gives all data to anybody who "
        "reaches it, or who has a client's certificate; restart the members with TLS and a CA of their own (--certs) or "
        "--peer-cert-allowed-cn, or with --peer-allow-plaintext if a firewall guards that port",
        shown_text(open->contact.name).text);
    return auth_task_fail_as(task, AUDIT_REFUSED, GRPC_FAILED_PRECONDITION, text);
}

static bool enable_counts_as_root(const struct kv_user *user)
{
    const struct kv_bytes root = {(const uint8_t *)"root", 4};
    bool is_root = kv_bytes_equal(user->name, root); /* The store demands its role. */

    for (size_t i = 0; i < user->role_count; i++)
        is_root |= kv_bytes_equal(user->roles[i], root);
    return is_root;
}

/* Returns true if there are users with root's rights, but none has a password, and the caller has not
 * shown the certificate of one. A member that only verifies tokens leaves logins to their issuer. */
static bool enable_locks_out(const struct auth_task *task)
{
    const struct etcd_jwt *jwt = &task->auth->ports->jwt;
    const char *name = task->auth->settings->cert_auth
                           ? grpc_call_peer(task->deferred.call)->common_name
                           : "";
    const struct kv_bytes shown = {(const uint8_t *)name, strlen(name)};
    bool has_root = false;
    struct kv_user user;

    for (size_t i = 0; kv_user_at(auth_task_kv(task), i, &user); i++) {
        if (!enable_counts_as_root(&user))
            continue;
        if (!user.no_password || kv_bytes_equal(user.name, shown))
            return false;
        has_root = true;
    }
    return has_root && (jwt->keys == nullptr || jwt->can_sign);
}

static enum deferred_state enable_begin(struct auth_task *task)
{
    const struct roster_member *absent = enable_find_absent(task), *open = enable_find_open(task);

    task->switches_on = !kv_auth_is_enabled(auth_task_kv(task));
    if (!task->switches_on)
        return change_propose(task);
    if (absent != nullptr)
        return enable_await(task, absent, AUDIT_REFUSED, "stays off, because");
    if (open != nullptr)
        return enable_refuse_open(task, open);
    if (enable_locks_out(task))
        return auth_task_fail_as(
            task, AUDIT_REFUSED, GRPC_FAILED_PRECONDITION,
            "decree: authentication stays off, because root has no password and would be locked out; run `decree user "
            "passwd root`, or repeat this with root's certificate at a member that has --client-cert-auth");
    return change_propose(task);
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
    if (cost > IMPORTED_COST_MAX && cost > task->auth->settings->bcrypt_cost)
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
                       task->auth->settings->bcrypt_cost);
    task->job = (struct auth_job){
        .lane = ADMINISTRATORS_LANE, .is_wanted = auth_task_is_awaited, .done = change_on_hashed};
    return auth_task_hash(task);
}

/* ---- checks ---- */

/* Returns true if the name is UTF-8 without a zero byte. Clients could not decode a list with any
 * other name. */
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

static enum deferred_state auth_change_begin(struct auth_task *task)
{
    enum auth_action action = task->method->action;
    enum etcd_error error = auth_task_judge_root(task);

    if (error == ETCD_OK)
        error = change_check(action, &task->request);
    if (error != ETCD_OK)
        return auth_task_fail(task, error);
    if (action == AUTH_USER_SET_PASSWORD || (action == AUTH_USER_ADD && !task->request.no_password))
        return change_take_password(task);
    task->next = action == AUTH_ENABLE ? enable_begin : change_propose;
    return DEFERRED_WORKS;
}

/* ---- the methods that only read ---- */

static void listing_write_status(const struct auth_task *task, struct byte_buffer *out)
{
    number_write(out, 2, kv_auth_is_enabled(auth_task_kv(task)));
    number_write(out, 3, kv_auth_revision(auth_task_kv(task)));
}

static enum deferred_state auth_list_status(struct auth_task *task)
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

static enum deferred_state auth_list_users(struct auth_task *task)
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

static enum deferred_state auth_list_user(struct auth_task *task)
{
    enum etcd_error error = auth_task_judge_root(task);
    struct kv_user user;

    if (error == ETCD_PERMISSION_DENIED &&
        kv_bytes_equal(listing_caller_name(task), task->request.user))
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

static enum deferred_state auth_list_roles(struct auth_task *task)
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
    if (kv_bytes_equal(role.name, (struct kv_bytes){(const uint8_t *)"root", 4}))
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
        if (kv_bytes_equal(user.roles[i], task->request.role))
            return true;
    return false;
}

static enum deferred_state auth_list_role(struct auth_task *task)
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

/* ---- the methods, and the fields of their requests ---- */

/* The largest request of the Auth service. It needs a limit of its own, because the task keeps a
 * copy of the request even after the client has gone, and the limits of the client port do not
 * count that copy. */
#define AUTH_REQUEST_BYTES_MAX 32768u

#define FIELD(kind, member) {kind, offsetof(struct auth_request, member)}
#define BYTES(member) FIELD(WIRE_BYTES, member)

static bool auth_request_read_part(struct auth_request *request, struct kv_bytes message,
                                   const struct wire_field *fields)
{
    size_t count = 0;

    while (count < AUTH_REQUEST_FIELDS_MAX && fields[count].kind != 0)
        count++;
    return message.size == 0 || wire_read(message.data, message.size, fields, count, request);
}

static bool auth_request_read(struct auth_request *request, const struct auth_method *method,
                              struct kv_bytes message)
{
    static const struct wire_field OPTIONS[AUTH_REQUEST_FIELDS_MAX] = {
        FIELD(WIRE_BOOL, no_password)};
    static const struct wire_field PERMISSION[AUTH_REQUEST_FIELDS_MAX] = {
        FIELD(WIRE_INT32, permission_type), BYTES(permission.key), BYTES(permission.range_end)};

    if (!auth_request_read_part(request, message, method->fields) ||
        !auth_request_read_part(request, request->options_message, OPTIONS) ||
        !auth_request_read_part(request, request->permission_message, PERMISSION))
        return false;
    if (request->permission_message.data != NULL && request->permission_type >= 0 &&
        request->permission_type < AUTH_READ_WRITE)
        request->permission.access = (enum auth_access)(AUTH_READ + request->permission_type);
    return true;
}

/* Returns true if this member may check the login without a quorum. A member that is rebuilding its
 * store must not, because the store then passes through old states with outdated passwords. */
static bool login_is_alone(const struct grpc_call *call)
{
    struct backend *backend = call_backend(call);
    struct backend_status status;

    if (call_method(call)->login != LOGIN_ALSO_ALONE)
        return call_method(call)->login == LOGIN_WITH_QUORUM && call_meets_last_copy(call);
    backend->ops->status(backend, &status);
    return (status.leader_id == 0 || status.stall != NULL || backend->is_out_of_room) &&
           !rights_barrier_is_rebuilding(backend);
}

static int auth_handle(struct grpc_call *call, const struct auth_method *method,
                       const uint8_t *message, size_t size)
{
    struct auth_task *task = auth_task_new(call, method, message, size);

    if (task == NULL)
        return 0;
    task->login.is_alone = login_is_alone(call);
    if (!auth_request_read(&task->request, task->method, (struct kv_bytes){task->message, size})) {
        grpc_count_refused(call, etcd_error_status(ETCD_MALFORMED_REQUEST));
        (void)auth_task_fail(task, ETCD_MALFORMED_REQUEST);
    } else if (size > AUTH_REQUEST_BYTES_MAX) {
        (void)auth_task_fail(task, ETCD_TOO_LARGE);
    } else {
        auth_task_start(task);
    }
    return 0;
}

/* Defines a method's handler. The last arguments are the request's fields in the order of their
 * numbers. */
#define AUTH_HANDLER(name, first_step, action, ...)                                   \
    int name(struct grpc_call *call, const uint8_t *message, size_t size)             \
    {                                                                                 \
        static const struct auth_method METHOD = {first_step, action, {__VA_ARGS__}}; \
        return auth_handle(call, &METHOD, message, size);                             \
    }

AUTH_HANDLER(auth_authenticate_call, auth_login_begin, AUTH_LOGIN, BYTES(user), BYTES(password))
AUTH_HANDLER(auth_status_call, auth_list_status, 0, {0})
AUTH_HANDLER(auth_enable_call, auth_change_begin, AUTH_ENABLE, {0})
AUTH_HANDLER(auth_disable_call, auth_change_begin, AUTH_DISABLE, {0})
AUTH_HANDLER(auth_user_list_call, auth_list_users, 0, {0})
AUTH_HANDLER(auth_user_get_call, auth_list_user, 0, BYTES(user))
AUTH_HANDLER(auth_user_add_call, auth_change_begin, AUTH_USER_ADD, BYTES(user), BYTES(password),
             BYTES(options_message), BYTES(hashed_password))
AUTH_HANDLER(auth_user_delete_call, auth_change_begin, AUTH_USER_DELETE, BYTES(user))
AUTH_HANDLER(auth_user_change_password_call, auth_change_begin, AUTH_USER_SET_PASSWORD, BYTES(user),
             BYTES(password), BYTES(hashed_password))
AUTH_HANDLER(auth_user_grant_role_call, auth_change_begin, AUTH_USER_GRANT_ROLE, BYTES(user),
             BYTES(role))
AUTH_HANDLER(auth_user_revoke_role_call, auth_change_begin, AUTH_USER_REVOKE_ROLE, BYTES(user),
             BYTES(role))
AUTH_HANDLER(auth_role_list_call, auth_list_roles, 0, {0})
AUTH_HANDLER(auth_role_get_call, auth_list_role, 0, BYTES(role))
AUTH_HANDLER(auth_role_add_call, auth_change_begin, AUTH_ROLE_ADD, BYTES(role))
AUTH_HANDLER(auth_role_delete_call, auth_change_begin, AUTH_ROLE_DELETE, BYTES(role))
AUTH_HANDLER(auth_role_grant_permission_call, auth_change_begin, AUTH_ROLE_GRANT, BYTES(role),
             BYTES(permission_message))
AUTH_HANDLER(auth_role_revoke_permission_call, auth_change_begin, AUTH_ROLE_REVOKE, BYTES(role),
             BYTES(permission.key), BYTES(permission.range_end))
