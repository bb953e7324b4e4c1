/* SPDX-License-Identifier: MIT */
/* learner_gate.h -- refuses the calls that a learner does not serve. */
#ifndef DECREE_ETCD_LEARNER_GATE_H
#define DECREE_ETCD_LEARNER_GATE_H

#include "grpc.h"

/* Returns true, after it has answered the call, if this member is a learner. Handlers call it too,
 * if a learner serves their method for some requests only. */
bool learner_gate_refuses(struct grpc_call *call);

#endif
