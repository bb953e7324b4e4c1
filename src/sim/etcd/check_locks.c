/* SPDX-License-Identifier: MIT */
/* check_locks.c -- the checker "locks"; see etcd_checks.h.
 *
 * A lock has one holder because only one key is the oldest. So a winner's key must be the oldest at a step during its
 * call, and from then on only its client or the end of its lease may delete it.
 */
#include "etcd_checks.h"

#include <inttypes.h>

static const struct model_pair *oldest_key(const struct model *model, const struct model_op *range,
                                           int64_t revision)
{
    const struct model_pair *oldest = NULL;

    for (size_t key = 0; key < model->key_count; key++) {
        const struct model_pair *pair = model_pair_at(model, key, revision);

        if (pair != NULL && model_range_has(range->key, range->end, pair->key) &&
            (oldest == NULL || pair->create < oldest->create))
            oldest = pair;
    }
    return oldest;
}

void check_lock_won(struct etcd_checks *checks, const struct check_call *call, const char *key,
                    int64_t revision)
{
    const struct model *model = &checks->model;
    const struct model_pair *holder = oldest_key(model, call->op, model_now(model)->revision);
    bool was_oldest = false;

    for (size_t step = model->step + 1; step-- > call->floor;) {
        const struct model_step *state = &model->steps[step];
        const struct model_pair *oldest = oldest_key(model, call->op, state->revision);

        if (oldest == NULL || strcmp(oldest->key, key) != 0 ||
            (revision != 0 && revision != state->revision))
            continue;
        was_oldest = true;
        if (model_rights_on_keys(state->rights, call->caller, AUTH_WRITE, key, "") != KV_OK ||
            model_judge(model, step, call->caller, call->op) != KV_OK)
            continue;
        checks->held = model_grow(checks->held, checks->held_count, sizeof(*checks->held));
        checks->held[checks->held_count++] = *oldest;
        return;
    }
    etcd_checks_fail(checks, was_oldest ? "rights" : "locks",
                     "node %u gives the lock to key %s of %s at revision %" PRId64
                     "; expected the oldest key, of a user with the rights; it is now %s",
                     call->node, key, model_user_name(call->caller.user), revision,
                     holder != NULL ? holder->key : "none");
}

void check_lock_released(struct etcd_checks *checks, const char *key)
{
    for (size_t i = checks->held_count; i-- > 0;)
        if (strcmp(checks->held[i].key, key) == 0)
            checks->held[i] = checks->held[--checks->held_count];
}

void check_locks_step(struct etcd_checks *checks)
{
    const struct model *model = &checks->model;
    const struct model_step *step = model_now(model);

    for (size_t i = 0; i < checks->held_count && step->op->kind == COMMAND_TXN; i++) {
        const struct model_pair *held = &checks->held[i];
        const struct model_pair *before = model_find(model, held->key, step[-1].revision);

        if (before != NULL && before->create == held->create &&
            model_find(model, held->key, step->revision) == NULL)
            etcd_checks_fail(
                checks, "locks",
                "slot %" PRIu64
                " deletes key %s; expected that it stays while its client holds the lock",
                step->slot, held->key);
    }
}
