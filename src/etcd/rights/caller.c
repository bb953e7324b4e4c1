/* SPDX-License-Identifier: MIT */
/* caller.c -- finds out which user makes a call; see caller.h.
 *
 * A token may come from a login that this member has not applied yet. So a call whose token is unknown
 * waits for one linearizable read, and is then judged.
 */
#include "caller.h"

#include <stdio.h>

#include "async_call.h"
#include "auth_state.h"
#include "services.h"

/* What is known about a call's user. It is stored in grpc_call.admission. It stays uninitialized
 * for a call without a token while authentication is off. */
struct admission {
    struct user_account *account; /* the account that this call counts against; may be NULL */
    enum etcd_error proof_error;
    bool has_waited;
    struct caller caller;
};

_Static_assert(sizeof(struct admission) <= GRPC_ADMISSION_BYTES, "a call has room for its caller");

/* ---- tokens and certificates ---- */

static void caller_reset(struct caller *caller, enum command_caller_kind kind)
{
    caller->kind = kind;
    caller->revision = 0;
    caller->is_outdated = false;
    caller->name_size = 0;
}

static bool auth_is_on(const struct auth_state *auth)
{
    return kv_auth_is_enabled(auth->backend->ops->kv(auth->backend));
}

enum etcd_error caller_identify(struct auth_state *auth, const struct caller_proof *proof,
                                struct caller *ret_caller)
{
    size_t size = auth->settings->cert_auth && proof->common_name != NULL
                      ? strlen(proof->common_name)
                      : 0;

    caller_reset(ret_caller, CALLER_NOBODY);
    if (!auth_is_on(auth))
        return ETCD_OK;
    if (proof->token.size > 0)
        return auth_tokens_verify(&auth->tokens, proof->token, ret_caller);
    if (size > 0 && size <= sizeof(ret_caller->name)) {
        ret_caller->kind = CALLER_USER;
        /* Unlike a token, a certificate stays valid when the user's password changes. */
        ret_caller->revision = UINT64_MAX;
        ret_caller->name_size = size;
        memcpy(ret_caller->name, proof->common_name, size);
    }
    return ETCD_OK;
}

/* Returns true if the token may be unknown only because this member has not applied its login
 * yet. The caller should then do one linearizable read, and check the token again. That second
 * result is final.
 *
 * If authentication is off and there is no leader, the result is false. Clients may still send
 * old tokens after authentication was switched off, and their calls must not wait for a leader
 * because of that. */
static bool caller_token_may_be_new(struct auth_state *auth, struct kv_bytes token)
{
    struct backend_status status;
    struct caller alone;

    if (!auth_tokens_may_learn(&auth->tokens, token) ||
        auth_tokens_verify_alone(&auth->tokens, token, &alone))
        return false;
    if (auth_is_on(auth))
        return true;
    auth->backend->ops->status(auth->backend, &status);
    return status.expects_leader;
}

/* ---- the caller of a call ---- */

static struct admission *call_admission(struct grpc_call *call)
{
    struct admission *admission = (struct admission *)(void *)call->admission;

    if (!call->has_admission) {
        call->has_admission = true;
        admission->account = NULL;
        admission->proof_error = ETCD_OK;
        admission->has_waited = false;
        caller_reset(&admission->caller, CALLER_NOBODY);
    }
    return admission;
}

static const struct admission *call_admission_so_far(const struct grpc_call *call)
{
    static const struct admission NONE = {.caller.kind = CALLER_NOBODY};

    return call->has_admission ? (const struct admission *)(const void *)call->admission : &NONE;
}

const struct caller *call_caller(const struct grpc_call *call)
{
    return &call_admission_so_far(call)->caller;
}

enum etcd_error call_proof_error(const struct grpc_call *call)
{
    return call_admission_so_far(call)->proof_error;
}

static struct kv_bytes call_token(const struct grpc_call *call)
{
    struct kv_bytes token;

    token.size = grpc_call_token(call, &token.data);
    return token;
}

bool call_meets_last_copy(const struct grpc_call *call)
{
    struct backend *backend = call_backend(call);
    struct backend_status status;

    backend->ops->status(backend, &status);
    return status.lost_file != NULL && backend->ops->roster(backend)->count == 1;
}

static bool call_takes_alone(const struct grpc_call *call)
{
    enum method_alone alone = call_method(call)->alone;

    return alone == ALONE_ALWAYS || call_meets_last_copy(call) ||
           (alone == ALONE_IF_STALE_LOGINS && call_settings(call)->stale_logins);
}

static enum etcd_error call_prove(const struct grpc_call *call, struct caller *ret_caller)
{
    struct auth_state *auth = call_services(call)->auth;
    struct caller_proof proof = {.token = call_token(call)};

    if (call->is_own) {
        caller_reset(ret_caller, auth_is_on(auth) ? CALLER_SERVER : CALLER_NOBODY);
        return ETCD_OK;
    }
    if (auth->tokens.alone.count > 0 && call_takes_alone(call) && auth_is_on(auth) &&
        auth_tokens_verify_alone(&auth->tokens, proof.token, ret_caller))
        return ETCD_OK;
    if (proof.token.size == 0 && auth->settings->cert_auth)
        proof.common_name = grpc_call_peer(call)->common_name;
    return caller_identify(auth, &proof, ret_caller);
}

/* If the client has gone, its token and certificate are gone too, so the call keeps the user from
 * the last check. */
enum etcd_error call_check_proof(struct grpc_call *call)
{
    struct admission *admission = call_admission(call);
    struct caller caller;

    if (!grpc_is_awaited(call))
        return admission->proof_error;
    admission->proof_error = call_prove(call, &caller);
    if (admission->proof_error == ETCD_OK)
        admission->caller = caller;
    return admission->proof_error;
}

/* ---- admission ---- */

static void call_on_caught_up(void *argument, int error, decree_slot, void *)
{
    struct grpc_call *call = argument;

    call_admission(call)->has_waited = true;
    if (async_call_resume(call, error))
        grpc_offer_again(call);
}

static enum deferred_state call_step_read(struct deferred_call *deferred, bool stop)
{
    struct grpc_call *call = deferred->call;
    struct backend *backend = call_backend(call);
    int error = stop ? DECREE_CLOSED : backend->ops->read(backend, call_on_caught_up, call);

    if (error == DECREE_FULL)
        return DEFERRED_WAITS;
    if (error != 0)
        (void)async_call_resume(call, error);
    return DEFERRED_DONE;
}

/* Makes the call wait for a linearizable read. The wait uses call->state, which is free because
 * no handler has got the call yet. */
static void call_catch_up(struct grpc_call *call)
{
    struct deferred_call *deferred = (struct deferred_call *)(void *)call->state;

    *deferred = (struct deferred_call){.call = call, .step = call_step_read};
    grpc_keep(call);
    deferred_call_add(deferred);
}

static bool call_count(struct grpc_call *call, struct admission *admission)
{
    struct auth_state *auth = call_services(call)->auth;
    struct user_account *account = token_table_account(&auth->tokens.table,
                                                       caller_for_command(&admission->caller).user);
    char text[160];

    if (account == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return false;
    }
    if (account->open_calls < auth->settings->user_requests_max || call_method(call)->is_probe) {
        account->open_calls++;
        admission->account = account;
        return true;
    }
    auth->requests_over_limit++;
    (void)snprintf(
        text, sizeof(text),
        "decree: this user has %u open requests at this member; end some, or raise --max-user-requests",
        account->open_calls);
    grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, text);
    return false;
}

/* A JWT that still seems new after a linearizable read has a revision that the cluster lacks. */
static void call_log_future_token(struct auth_state *auth, struct kv_bytes token)
{
    uint64_t now_ms = tasks_now_ms(auth->tasks);

    if (now_ms < auth->warn_ms || !auth_tokens_are_jwts(&auth->tokens) || !auth_is_on(auth) ||
        !auth_tokens_may_learn(&auth->tokens, token))
        return;
    auth->warn_ms = now_ms + 60000;
    log_warn(auth->logger, "jwt_refused",
             "reason=\"the claim revision of a token is too high\" "
             "hint=\"the issuer must give the number that `decree auth status` prints\"");
}

bool call_identify(struct grpc_call *call)
{
    struct auth_state *auth = call_services(call)->auth;
    struct admission *admission;

    if (!call->has_token && !call->has_admission && !auth_is_on(auth))
        return true;
    admission = call_admission(call);
    admission->proof_error = call_prove(call, &admission->caller);
    if (admission->caller.kind == CALLER_USER) {
        grpc_name_user(call, admission->caller.name, admission->caller.name_size);
        return admission->account != NULL || call_count(call, admission);
    }
    if (admission->has_waited)
        call_log_future_token(auth, call_token(call));
    if (admission->has_waited || call_method(call)->is_probe || call_method(call)->reads_first ||
        !caller_token_may_be_new(auth, call_token(call)))
        return true;
    call_catch_up(call);
    return false;
}

void call_dismiss(struct grpc_call *call)
{
    struct admission *admission = call_admission(call);

    if (admission->account == NULL)
        return;
    assert(admission->account->open_calls > 0);
    admission->account->open_calls--;
    admission->account = NULL;
}
