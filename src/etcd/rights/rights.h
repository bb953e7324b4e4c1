/* SPDX-License-Identifier: MIT */
/* rights.h -- checks that a call's user has the rights that the call needs. There are three checks:
 *
 *     rights_admit()     what the method's row in method_table.h demands: a user, or root
 *     the handler        the rights on the keys and leases that the request names
 *     kv_apply()         checks each command again, with the same result on all members
 *
 * This member's store may lag, and so have outdated users and roles. A call therefore waits for the
 * current ones (rights_barrier.h) in two cases: before it is refused, and before it does something that
 * kv_apply() does not check again. A read is checked against the same state of the store that it returns.
 */
#ifndef DECREE_ETCD_RIGHTS_H
#define DECREE_ETCD_RIGHTS_H

#include "caller.h"
#include "rights_barrier.h"

struct rights {    /* all zero at first */
    bool is_built; /* At the last check, this member was not rebuilding its store. */
    struct rights_barrier barrier;
};

/* Checks the right that the call's method needs. Returns false if the call was refused, or if it
 * waits and will be tried again later.
 *
 * On a stream with a single request, that request may arrive long after the call began. The
 * stream's handler therefore calls this again for the request, and returns FULL if the result is
 * false.
 */
bool rights_admit(struct grpc_call *call);

/* Refuses the call, and returns true, if this member is a learner or is out of room.
 * A handler calls this itself if a learner serves its method for some requests only. */
bool learner_gate_refuses(struct grpc_call *call);

/* ---- checks of a user's rights in the present store; they do not check its token ---- */

enum etcd_error rights_on_method(const struct grpc_call *call);
enum etcd_error rights_on_user(const struct grpc_call *call);
enum etcd_error rights_on_root(const struct grpc_call *call);
enum etcd_error rights_on_keys(const struct grpc_call *call, enum auth_access access,
                               struct kv_bytes key, struct kv_bytes range_end);
enum etcd_error rights_on_lease(const struct grpc_call *call, enum auth_access access,
                                int64_t lease);

/* Checks the token again, for a new request on a stream. */
enum etcd_error rights_on_proof(struct grpc_call *call);

/* ---- acting on the result of a check ---- */

/* Postpones a refusal, and returns true, if the refusal may only be due to this member's
 * outdated users and roles. The request is then tried again later, and the handler of a stream
 * must return FULL. A handler calls this before it has changed anything. */
bool rights_postpone(struct grpc_call *call, enum etcd_error verdict);

/* Returns true if `verdict` is ETCD_OK. Otherwise it refuses the call, with the error that etcd has
 * for this method. */
bool rights_enforce(struct grpc_call *call, enum etcd_error verdict);

/* Combines rights_postpone() and rights_enforce(). Returns true if the handler may continue. */
bool rights_pass(struct grpc_call *call, enum etcd_error verdict);

/* Checks the right for the method again, after a linearizable read. Returns false if the call was
 * refused. */
bool rights_remain(struct grpc_call *call);

/* Ends a stream whose user has lost a right, with Unavailable. Its client then opens another one,
 * and gets a refusal that it understands. */
void rights_end_stream(struct grpc_call *call);

/* ---- for work that outlives a call, or has none ---- */

/* Returns the caller for a command that the server makes for itself. */
struct command_caller rights_server_caller(const struct kv *kv);

/* Returns a number that changes whenever the result of a check of rights may change. */
uint64_t rights_version(const struct kv *kv);

#endif
