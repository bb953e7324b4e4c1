/* SPDX-License-Identifier: MIT */
/* learner_gate.c -- see learner_gate.h. */
#include "learner_gate.h"

#include "services.h"

/* After etcd's error the Go client repeats a call at its next endpoint, but it gives up a watch. Clients
 * may still list the endpoint of a member that is repaired or replaced, so their streams must try again. */
bool learner_gate_refuses(struct grpc_call *call)
{
    enum backend_role role = call_backend(call)->role;

    if (!backend_role_is_learner(role) || call->is_own)
        return false;
    etcd_fail(call, role != BACKEND_LEARNER && grpc_is_stream(call) ? ETCD_LEARNER_FOR_NOW
                                                                    : ETCD_LEARNER);
    return true;
}
