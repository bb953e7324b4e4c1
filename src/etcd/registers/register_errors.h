/* SPDX-License-Identifier: MIT */
/* register_errors.h -- answers calls to the registers with errors, and checks that there is room
 * for their writes. */
#ifndef DECREE_ETCD_REGISTER_ERRORS_H
#define DECREE_ETCD_REGISTER_ERRORS_H

#include "services.h"

/* Fails the call with `error`, which is not 0. may_be_done says that the request is a write which
 * may have taken effect. The status code is then one that clients do not retry. */
void register_fail(struct grpc_call *call, int error, bool may_be_done);

/* Checks a request that adds about `size` bytes to the registers. Returns false, and answers the
 * call, if the quota has no room for them or the alarm NOSPACE is raised. */
bool register_has_space(struct grpc_call *call, size_t size);

/* Returns true if a write of this size must wait, because the disk may have no room for it beside those that are under way. */
bool register_waits_for_disk(struct grpc_call *call, uint32_t size);

/* Schedules a retry of a call that waits for the disk, or refuses it if it has waited too long.
 * Returns what the handler has to return. */
int register_await_disk(struct grpc_call *call);

/* Handles the backend's answer to a request for the registers, like kept_call_offered(), but
 * answers errors with register_fail(). A call waits only briefly for room. */
int register_offered(struct grpc_call *call, int error);

/* Resumes a call in the completion of its request, like kept_call_resume(), but answers errors with
 * register_fail(). */
bool register_resume(struct grpc_call *call, int error, bool may_be_done);

#endif
