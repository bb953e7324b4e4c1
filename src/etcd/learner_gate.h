/* SPDX-License-Identifier: MIT */
/* learner_gate.h -- which calls a learner serves: as in etcd, only those that need no other member. */
#ifndef DECREE_ETCD_LEARNER_GATE_H
#define DECREE_ETCD_LEARNER_GATE_H

#include "grpc.h"

/* Returns true, after it has answered the call, if this member is a learner. For handlers whose
 * method is served for some requests only. */
bool learner_gate_refuses(struct grpc_call *call);

/* The same, unless learners serve the call's method. */
bool learner_gate_refuses_method(struct grpc_call *call);

#endif
