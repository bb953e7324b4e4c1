/* SPDX-License-Identifier: MIT */
/* caller.h -- finds out which user makes a call: by its token, or else by its client certificate. */
#ifndef DECREE_ETCD_CALLER_H
#define DECREE_ETCD_CALLER_H

#include "etcd_errors.h"
#include "grpc.h"
#include "kv_auth.h"

/* A user that a token or a certificate has identified. The struct has no pointers, so a call that
 * stays open can keep a plain copy of it. */
struct caller {
    enum command_caller_kind kind;
    /* The auth revision at which the token or certificate was checked, or at which a JWT was
     * issued. */
    uint64_t revision;
    bool is_outdated; /* The call came with a JWT from before the last change of users. */
    size_t name_size;
    uint8_t name[AUTH_NAME_BYTES_MAX];
};

/* Converts a caller to the form that commands carry. The name is borrowed from `caller`. */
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

/* Returns why the call's token was not accepted, usually INVALID_AUTH_TOKEN. Returns ETCD_OK for
 * a call with neither token nor certificate. Calls of both kinds are admitted as CALLER_NOBODY,
 * and rights.h decides what they may do. */
enum etcd_error call_proof_error(const struct grpc_call *call);

/* Checks the call's token or certificate again, also if the call came while authentication was off.
 * This counts as a use of the token. Returns the new call_proof_error(); call_caller() changes only
 * with ETCD_OK. */
enum etcd_error call_check_proof(struct grpc_call *call);

/* Finds out which user makes a call, before its handler runs. Returns false if the call was
 * answered, or has to wait. */
bool call_identify(struct grpc_call *call);

/* Stops counting the call among its user's open calls. */
void call_dismiss(struct grpc_call *call);

/* ---- for protocols other than gRPC ---- */

struct auth_state; /* see struct services */

struct caller_proof {
    struct kv_bytes token;   /* empty: none */
    const char *common_name; /* The name in a verified certificate. NULL or empty means none. */
};

/* Finds the user of a token or a certificate. ret_caller is always written. Errors: as
 * call_proof_error(). */
enum etcd_error caller_identify(struct auth_state *auth, const struct caller_proof *proof,
                                struct caller *ret_caller);

/* Returns true if the cluster's only member has lost a file. It cannot record a login then, but its
 * users cannot be outdated either, and root must be able to save a snapshot. */
bool call_meets_last_copy(const struct grpc_call *call);

#endif
