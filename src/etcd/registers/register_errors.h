/* SPDX-License-Identifier: MIT */
/* register_errors.h -- the errors that the services of registers answer with. */
#ifndef DECREE_ETCD_REGISTER_ERRORS_H
#define DECREE_ETCD_REGISTER_ERRORS_H

#include "services.h"

/* Answers the call; error is not 0. may_be_done: the request changes something, and may have done
 * so; then its code is one that no client repeats. */
void register_fail(struct grpc_call *call, int error, bool may_be_done);

/* For requests that add about size bytes to the registers. Returns false, and answers the call, if the quota has no
 * room for them or the alarm NOSPACE is raised. */
bool register_has_space(struct grpc_call *call, size_t size);

/* Returns true if a write of this size must wait, because the disk may have no room for it beside those that are under way. */
bool register_waits_for_disk(struct grpc_call *call, uint32_t size);

/* Has such a call offered again, or refuses it if it has waited for too long. Returns as a handler does. */
int register_await_disk(struct grpc_call *call);

/* Does what kept_call_offered() does, with these errors. A call waits only briefly for room. */
int register_offered(struct grpc_call *call, int error);

/* Does what kept_call_resume() does, with these errors. */
bool register_resume(struct grpc_call *call, int error, bool may_be_done);

#endif
