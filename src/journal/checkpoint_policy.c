/* SPDX-License-Identifier: MIT */
/* checkpoint_policy.c -- decides when a checkpoint is due; see checkpoint_policy.h. */
#include "checkpoint_policy.h"

#include <assert.h>

/* A checkpoint is due when the journal has grown by 1/DUE_PART of the last checkpoint's size.
 * That threshold is at least CHECKPOINT_DUE_BYTES, and at most DUE_BYTES_MAX. */
#define DUE_BYTES_MAX (3 * CHECKPOINT_DUE_BYTES)
#define DUE_PART 8u
/* After a failed checkpoint, the next checkpoint waits until the journal has grown by this much. */
#define AFTER_FAILURE_BYTES (CHECKPOINT_DUE_BYTES / 4)
/* The warning that checkpoints are not permitted is logged only after this time, because the
 * members take a while to start. */
#define PERMISSION_NS (UINT64_C(60) * 1000000000)

bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns)
{
    assert(sizes->grown > sizes->due);
    if (sizes->state == 0 || sizes->grown >= BURST_GROWN_BYTES_MAX ||
        sizes->checkpoint + sizes->grown - sizes->due >= sizes->state)
        return false;
    return burst_goes_on(burst, sizes->grown, now_ns);
}

static struct burst_sizes policy_sizes(const struct checkpoint_policy *policy)
{
    uint64_t last = (policy->checkpoint_bytes + policy->rewritten_bytes) * policy->weight;
    uint64_t due = last / DUE_PART < DUE_BYTES_MAX ? last / DUE_PART : DUE_BYTES_MAX;

    return (struct burst_sizes){.checkpoint = last,
                                .grown = policy->state.sizes.grown_bytes * policy->weight,
                                .state = policy->state_bytes * policy->weight,
                                .due = due > CHECKPOINT_DUE_BYTES ? due : CHECKPOINT_DUE_BYTES};
}

static bool policy_is_urgent(const struct checkpoint_policy *policy, bool is_smaller)
{
    return is_smaller || policy->state.is_damaged || policy->state.sizes.replays_damage;
}

bool checkpoint_policy_is_ripe(const struct checkpoint_policy *policy, bool is_smaller)
{
    struct burst_sizes sizes;

    if (policy->state.is_cutting)
        return false;
    if (policy_is_urgent(policy, is_smaller))
        return true;
    if (policy->chosen_bytes != 0)
        return policy->state.sizes.grown_bytes > policy->chosen_bytes;
    sizes = policy_sizes(policy);
    return sizes.grown > sizes.due;
}

/* If the operator has chosen the size at which a checkpoint is due, a burst of writes does not
 * delay the checkpoint. */
bool checkpoint_policy_is_due(struct checkpoint_policy *policy, bool is_smaller, uint64_t now_ns)
{
    struct burst_sizes sizes = policy_sizes(policy);
    bool is_urgent = policy_is_urgent(policy, is_smaller);

    if (policy->state.sizes.replay_bytes <= policy->after_bytes)
        return is_urgent && now_ns >= policy->after_ns;
    return is_urgent || policy->chosen_bytes != 0 ||
           !burst_holds_checkpoint(&policy->burst, &sizes, now_ns);
}

bool checkpoint_policy_warns(struct checkpoint_policy *policy, uint64_t now_ns)
{
    if (policy->unpermitted_ns == 0)
        policy->unpermitted_ns = now_ns;
    if (policy->has_warned || now_ns - policy->unpermitted_ns < PERMISSION_NS)
        return false;
    policy->has_warned = true;
    return true;
}

void checkpoint_policy_on_complete(struct checkpoint_policy *policy, uint64_t bytes)
{
    policy->checkpoint_bytes = bytes;
    policy->after_bytes = 0;
    policy->burst = (struct burst){.goes_on = false};
}

void checkpoint_policy_on_failure(struct checkpoint_policy *policy, uint64_t again_ns)
{
    policy->after_bytes = policy->state.sizes.replay_bytes + AFTER_FAILURE_BYTES / policy->weight;
    policy->after_ns = again_ns;
}
