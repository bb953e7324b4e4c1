/* SPDX-License-Identifier: MIT */
/* caller.h -- finds out which user makes a call: by its token, or else by its client certificate. */
#ifndef DECREE_ETCD_CALLER_H
#define DECREE_ETCD_CALLER_H

#include "etcd_errors.h"
#include "grpc.h"
#include "kv_auth.h"

/* A user that has proved its name. It is a plain value, so long calls keep a copy. */
struct caller {
    enum command_caller_kind kind;
    uint64_t revision; /* the auth revision at which the proof was checked, or a JWT was issued */
    bool is_outdated;  /* a JWT that was older than the users' revision when the call came */
    size_t name_size;
    uint8_t name[AUTH_NAME_BYTES_MAX];
};

/* The name is borrowed from caller. */
static inline struct command_caller caller_for_command(const struct caller *caller)
{
    return (struct command_caller){.kind = caller->kind,
                                   .revision = caller->revision,
                                   .user = {caller->name, caller->name_size}};
}

/* Returns the caller of an admitted call, which is borrowed as long as the call. Its kind is
 * CALLER_NOBODY while authentication is off, and CALLER_SERVER for the server's own calls while it
 * is on. */
const struct caller *call_caller(const struct grpc_call *call);

/* Returns why the call's token was not accepted, usually INVALID_AUTH_TOKEN. A call without any
 * proof has ETCD_OK. In both cases the call is admitted as CALLER_NOBODY, and rights.h decides. */
enum etcd_error call_proof_error(const struct grpc_call *call);

/* Checks the proof of a call again, also if the call came while authentication was off. This counts as
 * a use of its token. Returns the new call_proof_error(); call_caller() changes only with ETCD_OK. */
enum etcd_error call_check_proof(struct grpc_call *call);

/* Finds out who makes a call, for admit(). Returns false if the call was answered, or waits. */
bool call_identify(struct grpc_call *call);
void call_dismiss(struct grpc_call *call);

/* ---- for ports that have no calls ---- */

struct auth_state; /* see struct services */

struct caller_proof {
    struct kv_bytes token;   /* empty: none */
    const char *common_name; /* of a verified certificate; NULL or empty: none */
};

/* Finds the user of a token or a certificate. ret_caller is always written. Errors: as
 * call_proof_error(). */
enum etcd_error caller_identify(struct auth_state *auth, const struct caller_proof *proof,
                                struct caller *ret_caller);

/* Returns true if an unknown token may be unknown only because this member lags. If so, the verdict
 * after one linearizable read is final. */
bool caller_token_may_be_new(struct auth_state *auth, struct kv_bytes token);

#endif
