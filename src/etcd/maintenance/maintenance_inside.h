/* SPDX-License-Identifier: MIT */
/* maintenance_inside.h -- the header that all answers of etcdserverpb.Maintenance have. */
#ifndef DECREE_ETCD_MAINTENANCE_INSIDE_H
#define DECREE_ETCD_MAINTENANCE_INSIDE_H

#include "rpc.pb-c.h"
#include "services.h"

Etcdserverpb__ResponseHeader maintenance_header(struct grpc_call *call);

#endif
