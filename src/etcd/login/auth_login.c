/* SPDX-License-Identifier: MIT */
/* auth_login.c -- Authenticate: checks a password, and issues a token.
 *
 *     begin -> the cache, or a hasher -> issue -> the log (simple), or the signer (JWT) -> answer
 *
 * The login begins again if its user changes on the way.
 */
#include "auth_task.h"

#include "kv_propose.h"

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

static void login_on_applied(void *argument, int error, decree_slot slot, void *result)
{
    struct auth_task *task = argument;
    const struct kv_result *outcome = result;

    (void)slot;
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
    return auth_tokens_are_jwts(&task->auth->tokens) ? login_issue_jwt(task)
                                                     : login_issue_simple(task);
}

/* ---- the password ---- */

/* Asked again at the head of the queue: an equal login may have been hashed meanwhile. */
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

/* The password of an unknown name is hashed at the cost of a real user, so the time reveals no names. */
static uint32_t login_decoy_cost(const struct auth_task *task)
{
    struct kv_user root = {0};
    uint32_t cost;

    (void)kv_user(auth_task_kv(task), (struct kv_bytes){(const uint8_t *)"root", 4}, &root);
    cost = password_hash_cost(root.password_hash);
    return cost != 0 ? cost : task->auth->bcrypt_cost;
}

enum deferred_state auth_login_begin(struct auth_task *task)
{
    const struct auth_request *request = &task->request;
    struct kv_user user = {0};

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
    if (login_cache_print(&task->auth->login_cache, task->auth->ports, request->user,
                          task->job.lane, &task->password, &task->login.print) != 0)
        return auth_task_fail(task, ETCD_NO_MEMORY);
    if (login_needs_hashing(&task->job))
        return auth_task_hash(task);
    task->next = login_issue;
    return DEFERRED_WORKS;
}
