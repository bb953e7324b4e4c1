/* SPDX-License-Identifier: MIT */
/* lease_list.h -- etcdserverpb.Lease/LeaseLeases: the ids of all leases.
 *
 * The caller needs READ on every key of every lease. Unless it may read all keys, the leases are judged
 * in slices between turns of the loop.
 */
#ifndef DECREE_ETCD_LEASE_LIST_H
#define DECREE_ETCD_LEASE_LIST_H

#include "grpc.h"

int lease_list(struct grpc_call *call, const uint8_t *message, size_t size);

#endif
