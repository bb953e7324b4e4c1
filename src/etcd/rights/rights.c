/* SPDX-License-Identifier: MIT */
/* rights.c -- checks that a call's user has the rights that the call needs; see rights.h. */
#include "rights.h"

#include "grpc_counters.h"
#include "services.h"

static enum rights_need rights_need_of(const struct grpc_call *call)
{
    enum rights_need need = call_method(call)->need;

    return need == RIGHTS_LISTING && call_settings(call)->public_member_list ? RIGHTS_NOBODY : need;
}

/* ---- checks ---- */

enum etcd_error rights_on_user(const struct grpc_call *call)
{
    struct command_caller caller = caller_for_command(call_caller(call));

    return etcd_error_of_kv(kv_permits_user(call_kv(call), &caller));
}

enum etcd_error rights_on_root(const struct grpc_call *call)
{
    struct command_caller caller = caller_for_command(call_caller(call));

    return etcd_error_of_kv(kv_permits_root(call_kv(call), &caller));
}

enum etcd_error rights_on_keys(const struct grpc_call *call, enum auth_access access,
                               struct kv_bytes key, struct kv_bytes range_end)
{
    const struct kv *kv = call_kv(call);
    struct command_caller caller;

    /* The server's own calls are always allowed. They are recognized by is_own, because one that
     * began while authentication was off has no caller. */
    if (!kv_auth_is_enabled(kv) || call->is_own)
        return ETCD_OK;
    caller = caller_for_command(call_caller(call));
    return etcd_error_of_kv(kv_permits_keys(kv, &caller, access, key, range_end));
}

enum etcd_error rights_on_lease(const struct grpc_call *call, enum auth_access access,
                                int64_t lease)
{
    struct command_caller caller = caller_for_command(call_caller(call));

    return etcd_error_of_kv(kv_permits_lease(call_kv(call), &caller, access, lease));
}

enum etcd_error rights_on_method(const struct grpc_call *call)
{
    switch (rights_need_of(call)) {
    case RIGHTS_NOBODY:
    case RIGHTS_BY_HANDLER:
        return ETCD_OK;
    case RIGHTS_USER:
    case RIGHTS_LISTING:
    case RIGHTS_KEYS:
        return rights_on_user(call);
    case RIGHTS_ROOT:
        break;
    }
    return rights_on_root(call);
}

enum etcd_error rights_on_proof(struct grpc_call *call)
{
    enum etcd_error error;

    if (!kv_auth_is_enabled(call_kv(call)))
        return ETCD_OK;
    error = call_check_proof(call);
    return error == ETCD_OK && call_caller(call)->is_outdated ? ETCD_OLD_AUTH_REVISION : error;
}

static enum etcd_error rights_on_arrival(const struct grpc_call *call, enum rights_need need)
{
    if (need == RIGHTS_NOBODY || need == RIGHTS_BY_HANDLER)
        return ETCD_OK;
    if (call_proof_error(call) != ETCD_OK)
        return call_proof_error(call);
    if (need == RIGHTS_KEYS && call_caller(call)->is_outdated)
        return ETCD_OLD_AUTH_REVISION;
    return rights_on_method(call);
}

/* ---- acting on the result of a check ---- */

static bool rights_wait(struct grpc_call *call, enum rights_wait wait)
{
    return rights_barrier_holds(&call_services(call)->rights->barrier, call, wait);
}

/* Before a call is refused, it normally waits for a linearizable read. Two kinds of calls wait only
 * briefly:
 *
 * - A call without a user. It may yet succeed, if authentication has just been switched off.
 * - A call to the registers, or one that monitors a member. Those methods work without a leader, so
 *   refusing them must not need one. */
bool rights_postpone(struct grpc_call *call, enum etcd_error verdict)
{
    if (verdict == ETCD_USER_EMPTY)
        return rights_wait(call, RIGHTS_WAIT_BRIEFLY);
    if (verdict == ETCD_PERMISSION_DENIED || verdict == ETCD_USER_NOT_FOUND)
        return rights_wait(call, call_method(call)->wait == RIGHTS_WAIT_QUORUM ||
                                         call_method(call)->observes
                                     ? RIGHTS_WAIT_BRIEFLY
                                     : RIGHTS_WAIT_READ);
    return false;
}

bool rights_enforce(struct grpc_call *call, enum etcd_error verdict)
{
    enum rights_wording wording;

    if (verdict == ETCD_OK)
        return true;
    wording = call_method(call)->wording;
    if (wording == RIGHTS_BARE)
        etcd_fail_bare(call, verdict);
    else if (wording == RIGHTS_RAW && verdict == ETCD_PERMISSION_DENIED)
        grpc_fail(call, GRPC_UNKNOWN, "auth: permission denied");
    else
        etcd_fail(call, verdict);
    return false;
}

bool rights_pass(struct grpc_call *call, enum etcd_error verdict)
{
    return !rights_postpone(call, verdict) && rights_enforce(call, verdict);
}

/* Makes a call wait while this member rebuilds its store, and returns true then. During the
 * rebuild, the store passes through old states. Authentication may be off in those, so the call
 * could escape the check of its rights. */
static bool rights_postpone_until_built(struct grpc_call *call, const struct method *rule)
{
    struct rights *rights = call_services(call)->rights;
    struct backend *backend = call_backend(call);

    if (!rights->is_built || backend_role_is_learner(backend->role))
        rights->is_built = !rights_barrier_is_rebuilding(backend);
    if (rights->is_built || call->is_own || rule->wait != RIGHTS_WAIT_NEVER)
        return false;
    return (rule->need == RIGHTS_KEYS || rule->need == RIGHTS_BY_HANDLER) &&
           rights_wait(call, RIGHTS_WAIT_OR_ALONE);
}

/* A member that is being repaired or replaced is a learner for a while, and clients may still
 * have it among their endpoints. Its streams get ETCD_LEARNER_FOR_NOW, which clients retry.
 * ETCD_LEARNER would not do: the Go client then repeats a unary call at its next endpoint, but
 * gives up a watch. */
bool learner_gate_refuses(struct grpc_call *call)
{
    enum backend_role role = call_backend(call)->role;

    if (call_backend(call)->is_out_of_room && !call->is_own) {
        grpc_fail(call, GRPC_UNAVAILABLE, backend_refusal(call_backend(call)));
        return true;
    }
    if (!backend_role_is_learner(role) || call->is_own)
        return false;
    etcd_fail(call, role != BACKEND_LEARNER && grpc_is_stream(call) ? ETCD_LEARNER_FOR_NOW
                                                                    : ETCD_LEARNER);
    return true;
}

bool rights_admit(struct grpc_call *call)
{
    const struct method *rule = call_method(call);

    if (kv_auth_is_enabled(call_kv(call))
            ? !rights_pass(call, rights_on_arrival(call, rights_need_of(call)))
            : rights_postpone_until_built(call, rule))
        return false;
    if (grpc_is_unopened_stream(call)) {
        /* A new stream does not wait here for this member to learn the current users and roles.
         * Each of its requests does that separately (rights_barrier.h). */
        rights_barrier_reset(call);
        return true;
    }
    return rule->wait == RIGHTS_WAIT_NEVER || !rights_wait(call, rule->wait);
}

bool rights_remain(struct grpc_call *call)
{
    return rights_enforce(call, rights_on_method(call));
}

void rights_end_stream(struct grpc_call *call)
{
    grpc_refuse(call, GRPC_UNAVAILABLE,
                "decree: the rights of this stream have changed; open it again");
}

/* ---- work without a call ---- */

struct command_caller rights_server_caller(const struct kv *kv)
{
    return (struct command_caller){.kind = kv_auth_is_enabled(kv) ? CALLER_SERVER : CALLER_NOBODY};
}

uint64_t rights_version(const struct kv *kv)
{
    return kv_auth_is_enabled(kv) ? kv_auth_revision(kv) : 0;
}
