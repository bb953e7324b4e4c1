/* SPDX-License-Identifier: MIT */
/* lease_id.h -- ids for leases whose clients chose none. */
#ifndef DECREE_SERVER_LEASE_ID_H
#define DECREE_SERVER_LEASE_ID_H

#include "kv.h"
#include "random_seed.h"

/* Returns a random positive number that is the id of no lease in the store. */
static inline int64_t lease_id_choose(const struct kv *kv)
{
    struct kv_lease lease;
    int64_t id = 0;

    while (id == 0 || kv_lease(kv, id, &lease))
        id = (int64_t)(random_seed() & INT64_MAX);
    return id;
}

#endif
