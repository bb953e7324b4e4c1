/* SPDX-License-Identifier: MIT */
/* learner_gate.c -- see learner_gate.h. */
#include "learner_gate.h"

#include <string.h>

#include "services.h"

static const char *const SERVED_PREFIXES[] = {"/etcdserverpb.KV/Range",
                                              "/etcdserverpb.Cluster/MemberList",
                                              "/etcdserverpb.Maintenance/Status",
                                              "/etcdserverpb.Maintenance/Snapshot",
                                              "/etcdserverpb.Maintenance/Defragment",
                                              "/etcdserverpb.Auth/Authenticate",
                                              "/decree.v1.Member",
                                              "/grpc."};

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

bool learner_gate_refuses_method(struct grpc_call *call)
{
    if (!backend_role_is_learner(call_backend(call)->role))
        return false;
    for (size_t i = 0; i < sizeof(SERVED_PREFIXES) / sizeof(SERVED_PREFIXES[0]); i++)
        if (strncmp(grpc_call_path(call), SERVED_PREFIXES[i], strlen(SERVED_PREFIXES[i])) == 0)
            return false;
    return learner_gate_refuses(call);
}
