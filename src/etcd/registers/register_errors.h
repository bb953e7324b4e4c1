/* SPDX-License-Identifier: MIT */
/* register_errors.h -- answers calls to the registers with errors, and checks that there is room
 * for their writes. */
#ifndef DECREE_ETCD_REGISTER_ERRORS_H
#define DECREE_ETCD_REGISTER_ERRORS_H

#include "services.h"

/* Fails the call with `error`, which is not 0. Set may_be_done if the request is a write that
 * may have taken effect. The call then gets a status code that clients do not retry. */
void register_fail(struct grpc_call *call, int error, bool may_be_done);

/* Checks a request that adds about `size` bytes to the registers. Returns false, and answers the
 * call, if the quota has no room for them or the alarm NOSPACE is raised. */
bool register_has_space(struct grpc_call *call, size_t size);

/* Returns true if a write of this size must wait: the disk may lack room for it in addition to
 * the writes that are under way, or it is not known yet whether the quota has room. */
bool register_waits_for_disk(struct grpc_call *call, uint32_t size);

/* Schedules a retry of a call that waits for the disk, or refuses it if it has waited too long.
 * Returns what the handler has to return. */
[[nodiscard]] int register_await_disk(struct grpc_call *call);

/* Handles the value that the backend returns when it is offered a request for the registers. It
 * works like kept_call_offered(), but answers errors with register_fail(). If the backend is
 * full, the call waits only briefly. */
[[nodiscard]] int register_offered(struct grpc_call *call, int error);

/* Resumes a call in the completion of its request, like kept_call_resume(), but answers errors with
 * register_fail(). */
bool register_resume(struct grpc_call *call, int error, bool may_be_done);

#endif
