/* SPDX-License-Identifier: MIT */
/* fence_owner.h -- identifies which cluster of decree has fenced an etcd, that is, made it refuse
 * writes. Several clusters may have copied the same etcd. */
#ifndef DECREE_MIGRATION_FENCE_OWNER_H
#define DECREE_MIGRATION_FENCE_OWNER_H

#include <stdint.h>

#define FENCE_IDENTITY_MASK ((UINT64_C(1) << 28) - 1)

struct fence_owner {
    /* This identity of the decree cluster goes into each new fence, which blocks writes to etcd:
     * into the member id of an alarm (alarm_fence.h), or the name of a role (etcd_lock.h). */
    uint64_t identity;
    /* Fences with these identities belong to this cluster too; 0 marks an unused entry. They are
     * needed for a migration that release 0.3.0 has begun. That release has not recorded which
     * identity it used, and `decree recover` may have changed the cluster's identity since. */
    uint64_t others[2];
    /* If set, the fences of every cluster count as this owner's. */
    bool is_anybody;
};

static inline bool fence_owner_has(const struct fence_owner *owner, uint64_t identity)
{
    return owner->is_anybody || ((owner->identity ^ identity) & FENCE_IDENTITY_MASK) == 0 ||
           (owner->others[0] != 0 && ((owner->others[0] ^ identity) & FENCE_IDENTITY_MASK) == 0) ||
           (owner->others[1] != 0 && ((owner->others[1] ^ identity) & FENCE_IDENTITY_MASK) == 0);
}

#endif
