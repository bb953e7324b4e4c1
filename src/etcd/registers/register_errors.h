/* SPDX-License-Identifier: MIT */
/* register_errors.h -- answers calls to the registers with errors, and checks that there is room
 * for their writes. */
#ifndef DECREE_ETCD_REGISTER_ERRORS_H
#define DECREE_ETCD_REGISTER_ERRORS_H

#include "services.h"

/* Fails the call with `error`, which is not 0. Set may_be_done if the request is a write that
 * may have taken effect. The call then gets a status code that clients do not retry. */
void register_fail(struct grpc_call *call, int error, bool may_be_done);

/* Returns backend_admit()'s answer for a request that adds about `size` bytes to the registers. */
enum write_reason register_admit(struct grpc_call *call, uint32_t size);

/* Schedules a retry of a call that was not admitted, or refuses it, at the latest when it has waited too long. Returns what
 * the handler has to return. */
[[nodiscard]] int register_hold(struct grpc_call *call, enum write_reason reason);

/* Handles the value that the backend returns when it is offered a request for the registers. It
 * works like async_call_offered(), but answers errors with register_fail(). If the backend is
 * full, the call waits only briefly. */
[[nodiscard]] int register_offered(struct grpc_call *call, int error);

/* Resumes a call in the completion of its request, like async_call_resume(), but answers errors
 * with register_fail(). */
bool register_resume(struct grpc_call *call, int error, bool may_be_done);

#endif
