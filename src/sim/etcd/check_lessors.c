/* SPDX-License-Identifier: MIT */
/* check_lessors.c -- the part of the checker "leases" that watches the lessors, the members'
 * timers for leases; see etcd_checks.h.
 *
 * A leader proves by a linearizable read that it still leads. A bug in such a proof, or in the
 * lessor's clock, would end a lease early only during a rare change of leader. So this file
 * checks the lessor's rules directly, which shows such a bug at once.
 *
 * PROOFS. A lessor may renew a lease without the log only after a read that began at most 50 ms
 * before the request, and took at most 250 ms. It may answer that a lease is missing only after
 * a read that began after the request.
 *
 * PAUSES. A member may propose an expiry only after it has been awake for the lease's time. A
 * pause between two of its turns counts as at most half a second.
 */
#include "etcd_checks.h"

#include <inttypes.h>

#include "arithmetic.h"

#define PROOF_SHARED_MS 50
#define PROOF_MS_MAX 250u
#define PAUSE_MS_MAX 500u

void check_lessor_runs(struct etcd_checks *checks, unsigned node, uint64_t clock_ms)
{
    struct check_lessor *lessor = &checks->lessors[node];
    uint64_t passed_ms = clock_ms - lessor->clock_ms;

    lessor->clock_ms = clock_ms;
    lessor->awake_ms += passed_ms < PAUSE_MS_MAX ? passed_ms : PAUSE_MS_MAX;
}

/* ---- pauses ---- */

void check_lessor_step(struct etcd_checks *checks, unsigned node)
{
    const struct model *model = &checks->model;

    for (size_t i = 0; i < model->lease_count; i++) {
        struct model_lease *lease = &model->leases[i];

        if (lease->renewed_step != model->step && model->begun_step != model->step)
            continue;
        lease->timing_node = node;
        lease->due_ms = checks->lessors[node].awake_ms + 1000 * (uint64_t)model_seconds_of(lease);
    }
}

int64_t check_lessor_find_due(const struct etcd_checks *checks, unsigned node)
{
    for (size_t i = 0; i < checks->model.lease_count; i++) {
        const struct model_lease *lease = &checks->model.leases[i];

        if (lease->end_step == 0 && lease->timing_node == node &&
            lease->due_ms <= checks->lessors[node].awake_ms)
            return lease->id;
    }
    return 0;
}

void check_lessor_expires(struct etcd_checks *checks, unsigned node, int64_t id)
{
    const struct model_lease *lease = model_lease_at(&checks->model, id, checks->model.step);
    uint64_t awake_ms = checks->lessors[node].awake_ms;

    if (lease != NULL && lease->timing_node == node && awake_ms < lease->due_ms)
        etcd_checks_fail(checks, "leases",
                         "node %u proposes the end of lease %" PRId64
                         "; expected that it first runs for %" PRIu64 " ms more",
                         node, id, lease->due_ms - awake_ms);
}

/* ---- proofs ---- */

void check_lessor_asks(struct etcd_checks *checks, unsigned node)
{
    struct check_lessor *lessor = &checks->lessors[node];

    lessor->asked_ms = lessor->clock_ms;
    lessor->asked_ns = checks->world->now_ns;
}

void check_lessor_is_proven(struct etcd_checks *checks, unsigned node)
{
    struct check_lessor *lessor = &checks->lessors[node];

    lessor->proven_ns = lessor->asked_ns;
    if (lessor->clock_ms - lessor->asked_ms <= PROOF_MS_MAX)
        lessor->quickly_proven_ns = lessor->asked_ns;
}

void check_lessor_tells(struct etcd_checks *checks, unsigned node, unsigned to)
{
    checks->lessors[node].told_ns[to] = checks->world->now_ns;
}

bool check_lessor_may_serve(const struct etcd_checks *checks, const struct check_call *call,
                            unsigned node)
{
    uint64_t told_ns = checks->lessors[call->node].told_ns[node];

    return node == call->node || (told_ns != 0 && told_ns >= call->sent_ns);
}

/* Returns the latest proofs of all nodes that may have served the call. */
static struct check_lessor latest_proofs(const struct etcd_checks *checks,
                                         const struct check_call *call)
{
    struct check_lessor latest = {};

    for (unsigned node = 1; node <= SIM_NODES_MAX; node++) {
        if (!check_lessor_may_serve(checks, call, node))
            continue;
        latest.proven_ns = max_u64(latest.proven_ns, checks->lessors[node].proven_ns);
        latest.quickly_proven_ns = max_u64(latest.quickly_proven_ns,
                                           checks->lessors[node].quickly_proven_ns);
    }
    return latest;
}

void check_lessor_renews(struct etcd_checks *checks, const struct check_call *call,
                         struct model_lease *lease)
{
    uint64_t due_ms = call->awake_ms + 1000 * (uint64_t)lease->granted;

    if (lease->timing_node == call->node && checks->model.begun_step <= call->own_step &&
        lease->due_ms < due_ms)
        lease->due_ms = due_ms;
    if (lease->renewed_step <= call->floor &&
        latest_proofs(checks, call).quickly_proven_ns +
                check_at_most_ns(checks, PROOF_SHARED_MS + 2) <
            call->sent_ns)
        etcd_checks_fail(checks, "leases",
                         "node %u renews lease %" PRId64
                         " without the log; expected a recent and quick proof that it leads",
                         call->node, lease->id);
}

void check_lessor_misses(struct etcd_checks *checks, const struct check_call *call, int64_t id)
{
    if (latest_proofs(checks, call).proven_ns >= call->sent_ns)
        return;
    for (size_t at = call->floor + 1; at <= checks->model.step; at++) {
        const struct model_step *step = &checks->model.steps[at];

        if (step->op->kind == COMMAND_LEASE_RENEWALS &&
            (step->node == 0 || check_lessor_may_serve(checks, call, step->node)))
            return;
    }
    etcd_checks_fail(checks, "leases",
                     "node %u finds no lease %" PRId64
                     "; expected that it asks the log, or proves anew that it leads",
                     call->node, id);
}
