/* SPDX-License-Identifier: MIT */
/* lease_id.h -- chooses the id of a lease if its client has given none. */
#ifndef DECREE_ETCD_LEASE_ID_H
#define DECREE_ETCD_LEASE_ID_H

#include "etcd_ports.h"
#include "kv.h"

/* Returns a random positive number that is the id of no lease in the store. */
static inline int64_t lease_id_choose(const struct etcd_ports *ports, const struct kv *kv)
{
    struct kv_lease lease;
    int64_t id = 0;

    while (id == 0 || kv_lease(kv, id, &lease))
        id = (int64_t)(etcd_random(ports) & INT64_MAX);
    return id;
}

#endif
