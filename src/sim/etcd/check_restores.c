/* SPDX-License-Identifier: MIT */
/* check_restores.c -- the checker "restores"; see etcd_checks.h.
 *
 * A restored store must have the keys, the history, the users and the leases of one step of the model.
 */
#include "etcd_checks.h"

#include <inttypes.h>

#include "kv_auth.h"

/* The checker compares a restored store with the model at its last revision, and at this many
 * earlier ones. These are spread evenly over the history that is not compacted. */
#define HISTORY_SAMPLES 4

static bool has_history(struct model *model, const struct kv *kv)
{
    int64_t first = kv_compacted(kv) > 1 ? kv_compacted(kv) : 1, last = kv_revision(kv);

    for (int64_t i = 0; i <= HISTORY_SAMPLES; i++)
        if (!check_has_keys(model, kv, first + (last - first) * i / HISTORY_SAMPLES))
            return false;
    return true;
}

static bool has_users_and_leases(const struct model *model, size_t step, const struct kv *kv)
{
    const struct model_rights *rights = model->steps[step].rights;

    return kv_auth_is_enabled(kv) == rights->is_enabled &&
           kv_auth_revision(kv) == rights->revision && check_has_leases(model, step, kv, false);
}

void check_snapshot_restored(struct etcd_checks *checks, const struct check_call *call,
                             const struct kv *kv)
{
    struct model *model = &checks->model;
    const char *part = "revisions";

    for (size_t step = call->own_step; step <= model->step && part != NULL; step++)
        if (model->steps[step].revision == kv_revision(kv) &&
            model->steps[step].compacted == kv_compacted(kv))
            part = has_users_and_leases(model, step, kv) ? NULL : "users or leases";
    if (part == NULL && !has_history(model, kv))
        part = "keys";
    if (part != NULL)
        etcd_checks_fail(checks, "restores",
                         "a snapshot of node %u at revision %" PRId64 ", compacted at %" PRId64
                         ", has other %s; expected those of one step during its call",
                         call->node, kv_revision(kv), kv_compacted(kv), part);
}

void check_backup_restored(struct etcd_checks *checks, const struct kv *kv, int64_t revision,
                           bool is_exact)
{
    struct model *model = &checks->model;
    const char *part = "revisions";
    bool has_users = !is_exact;

    /* One revision may span several steps. The users and leases come from the backup's changes, and
     * the compaction may come from the snapshot, which can be later. So the two may match different
     * steps of this revision. */
    for (size_t step = 0; step <= model->step && part != NULL; step++) {
        if (model->steps[step].revision != revision || kv_revision(kv) != revision)
            continue;
        has_users = has_users || has_users_and_leases(model, step, kv);
        if (model->steps[step].compacted >= kv_compacted(kv))
            part = has_users ? NULL : "users or leases";
    }
    if (part == NULL && !has_history(model, kv))
        part = "keys";
    if (part != NULL)
        etcd_checks_fail(checks, "restores",
                         "a backup that is restored to revision %" PRId64
                         " has other %s; expected those of that revision",
                         revision, part);
}
