/* SPDX-License-Identifier: MIT */
/* relay_fence.c -- see relay_fence.h. */
#include "relay_fence.h"

#include <string.h>

#include "kv_auth.h"
#include "migration.h"
#include "protobuf_wire.h"

bool relayed_answer_is_doubtful(const struct relayed_answer *answer, const struct kv *kv)
{
    static const char *const refusals[] = {
        "permission denied",         "invalid auth token",
        "authentication failed",     "revision of auth store is old",
        "revision in header is old", "database space exceeded"};

    for (size_t i = 0; answer->refusal != NULL && i < sizeof(refusals) / sizeof(refusals[0]); i++)
        if (strstr(answer->refusal, refusals[i]) != NULL)
            return true;
    return answer->refusal == NULL && answer->is_write && kv_auth_is_enabled(kv);
}

/* Returns true if the store contains the effect of a write that etcd has accepted. A write of keys
 * is in the store if its revision is below migration->floor, which is the first revision that was
 * not copied from etcd. For the grant of a lease, both id and TTL must match, because the store may
 * have an earlier lease with the same id. */
static bool has_effect(const struct relayed_answer *answer, const struct kv *kv)
{
    const struct migration *migration = kv_migration(kv);
    int64_t asked = (int64_t)wire_find(answer->request, 1).number;
    struct kv_lease lease;

    if (strstr(answer->path, "/LeaseGrant") != NULL)
        return kv_lease(kv, (int64_t)wire_find(answer->response, 2).number, &lease) &&
               lease.granted == (int64_t)wire_find(answer->response, 3).number;
    if (strstr(answer->path, "/LeaseRevoke") != NULL)
        return !kv_lease(kv, asked, &lease);
    if (strstr(answer->path, "/Compact") != NULL)
        return kv_compacted(kv) >= asked;
    return wire_find(wire_find(answer->response, 1).bytes, 3).number < migration->floor;
}

enum relayed_verdict relayed_answer_judge(const struct relayed_answer *answer, const struct kv *kv)
{
    const struct migration *migration = kv_migration(kv);

    if (answer->refusal != NULL)
        return answer->attempt != migration->attempt || migration->phase == MIGRATION_LIFTING
                   ? RELAYED_REPEATS
                   : RELAYED_HOLDS;
    if (migration->phase == MIGRATION_FENCED)
        return RELAYED_WAITS;
    if (!migration_serves(migration))
        return RELAYED_HOLDS;
    if (migration->phase != MIGRATION_SERVING || migration->holds == 0 ||
        answer->response.size == 0)
        return RELAYED_UNKNOWN;
    return has_effect(answer, kv) ? RELAYED_HOLDS : RELAYED_REPEATS;
}
