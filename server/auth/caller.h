/* SPDX-License-Identifier: MIT */
/* caller.h -- finds out which user makes a call: by its token, or else by its client certificate. */
#ifndef DECREE_SERVER_CALLER_H
#define DECREE_SERVER_CALLER_H

#include "etcd_errors.h"
#include "grpc.h"
#include "kv_auth.h"

/* A user that has proved its name. It is a plain value, so long calls keep a copy. */
struct caller {
    enum command_caller_kind kind;
    uint64_t revision; /* of the users, when the proof was checked or, for a JWT, issued */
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

/* The caller of a call that was admitted; borrowed as long as the call. Its kind is CALLER_NOBODY while
 * authentication is off, and CALLER_SERVER for the server's own calls while it is on. */
const struct caller *call_caller(const struct grpc_call *call);

#endif
