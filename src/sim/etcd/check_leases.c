/* SPDX-License-Identifier: MIT */
/* check_leases.c -- the checker "leases", and the checker "rights" for calls about leases; see
 * etcd_checks.h.
 *
 * NOT EARLY. An answer that gives a lease some seconds is a promise. The seconds count from the
 * moment at which the client sent its request, and are measured by the fastest clock. The lease
 * must not expire before they have passed. A lease checkpoint is a command that records the
 * remaining time of leases. It must not record less time than was promised either, because a new
 * leader could take over at any moment and would rely on it.
 *
 * A later renewal could hide a broken promise. So two rules for a change of leader are checked
 * directly. First, a new leader gives each lease its time plus a grace period. Second, a deposed
 * leader, which may still believe that it leads, may renew a lease without the log only during that
 * grace period.
 *
 * NOT LATE. While the cluster is steady (healthy, with one leader), a lease must end once its time
 * has passed on the slowest clock. That time counts from the last renewal, or from the start of the
 * leader if that is later. A lease of CHECKPOINTED_SECONDS or more must get a lease checkpoint
 * after half of its time.
 */
#include "etcd_checks.h"

#include <inttypes.h>

/* Members count whole milliseconds, so the checks allow this much error. */
#define ROUNDING_NS (3 * SIM_MILLISECOND)
/* A new leader adds this much time to each lease. */
#define GRACE_MS 250
/* For this long, a deposed leader may renew a lease that another leader has revoked. */
#define PROOF_NS (100 * SIM_MILLISECOND)
/* A lease of fewer seconds may end without a lease checkpoint in the log. */
#define CHECKPOINTED_SECONDS 4

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_listed(const int64_t *ids, size_t count, int64_t id)
{
    while (count > 0 && ids[count - 1] != id)
        count--;
    return count > 0;
}

/* ---- a lease does not end early ---- */

static void check_promise(struct etcd_checks *checks, const struct model_lease *lease)
{
    const struct model_step *steps = checks->model.steps;

    if (lease->is_expired && steps[lease->end_step].at_ns + ROUNDING_NS < lease->promised_ns)
        etcd_checks_fail(
            checks, "leases",
            "lease %" PRId64 " expires in slot %" PRIu64 " at %" PRIu64
            " ms; expected that it lasts until %" PRIu64 " ms, as a client was promised",
            lease->id, steps[lease->end_step].slot, steps[lease->end_step].at_ns / SIM_MILLISECOND,
            lease->promised_ns / SIM_MILLISECOND);
    if (lease->end_step == 0 && lease->remaining > 0 &&
        checks->world->now_ns + check_at_least_ns(checks, 1000 * lease->remaining + GRACE_MS) +
                ROUNDING_NS <
            lease->promised_ns)
        etcd_checks_fail(checks, "leases",
                         "slot %" PRIu64 " leaves lease %" PRId64 " %" PRId64
                         " s; expected that the next leader keeps it until %" PRIu64
                         " ms, as a client was promised",
                         steps[lease->checkpoint_step].slot, lease->id, lease->remaining,
                         lease->promised_ns / SIM_MILLISECOND);
}

/* Returns how many leases have had this id since the given step of the model. *ret_lease is the
 * last of them. */
static size_t find_since(const struct model *model, int64_t id, size_t step,
                         struct model_lease **ret_lease)
{
    size_t count = 0;

    for (size_t i = 0; i < model->lease_count; i++) {
        struct model_lease *lease = &model->leases[i];

        if (lease->id == id && (lease->end_step == 0 || lease->end_step > step)) {
            *ret_lease = lease;
            count++;
        }
    }
    return count;
}

static void promise(struct etcd_checks *checks, const struct check_call *call,
                    struct model_lease *lease, int64_t seconds)
{
    uint64_t until_ns = call->sent_ns + check_at_least_ns(checks, 1000 * seconds);

    if (lease->promised_ns < until_ns) {
        lease->promised_ns = until_ns;
        lease->promise_made_ns = checks->world->now_ns;
    }
    check_promise(checks, lease);
}

void check_lease_granted(struct etcd_checks *checks, const struct check_call *call, int64_t id)
{
    struct model_lease *lease;

    if (find_since(&checks->model, id, call->floor, &lease) == 1)
        promise(checks, call, lease, lease->granted);
}

static void check_missing(struct etcd_checks *checks, const struct check_call *call, int64_t id)
{
    for (size_t step = call->floor; step <= checks->model.step; step++)
        if (model_lease_at(&checks->model, id, step) == NULL)
            return;
    etcd_checks_fail(checks, "leases",
                     "node %u finds no lease %" PRId64
                     "; expected the one that existed during the whole call",
                     call->node, id);
}

static void check_lease_right(struct etcd_checks *checks, const struct check_call *call,
                              enum auth_access right, int64_t id, size_t step)
{
    for (; step <= checks->model.step; step++)
        if (model_judge_lease(&checks->model, step, call->caller, right, id) == KV_OK)
            return;
    etcd_checks_fail(checks, "rights", "node %u %s lease %" PRId64 " for %s; expected a refusal",
                     call->node, right == AUTH_READ ? "lists" : "renews", id,
                     model_user_name(call->caller.user));
}

static void check_leader_knows(struct etcd_checks *checks, const struct check_call *call,
                               const struct model_lease *lease)
{
    const struct model_step *begun = &checks->model.steps[checks->model.begun_step];

    if (lease->renewed_step <= call->floor && !check_lessor_may_serve(checks, call, begun->node) &&
        begun->at_ns + check_at_most_ns(checks, GRACE_MS) < call->sent_ns)
        etcd_checks_fail(checks, "leases",
                         "node %u renews lease %" PRId64
                         " without the log; expected that the leader of slot %" PRIu64
                         " learns of it",
                         call->node, lease->id, begun->slot);
}

void check_lease_renewed(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                         int64_t seconds)
{
    struct model_lease *lease;
    size_t step = call->floor, count;

    check_lease_touched(checks, id);
    if (seconds == 0) {
        check_missing(checks, call, id);
        check_lessor_misses(checks, call, id);
        return;
    }
    while (step > 0 && checks->model.steps[step].at_ns + PROOF_NS > call->sent_ns)
        step--;
    check_lease_right(checks, call, AUTH_WRITE, id, (size_t)later(step, call->own_step));
    count = find_since(&checks->model, id, step, &lease);
    if (count == 0 || (count == 1 && seconds != lease->granted))
        etcd_checks_fail(checks, "leases",
                         "node %u renews lease %" PRId64 " for %" PRId64 " s; expected %" PRId64
                         " s",
                         call->node, id, seconds, count == 0 ? 0 : lease->granted);
    if (count != 1)
        return;
    promise(checks, call, lease, seconds);
    check_leader_knows(checks, call, lease);
    check_lessor_renews(checks, call, lease);
}

/* ---- a lease does not end late ---- */

void check_lease_touched(struct etcd_checks *checks, int64_t id)
{
    struct model_lease *lease = model_lease_at(&checks->model, id, checks->model.step);

    if (lease != NULL)
        lease->touched_ns = checks->world->now_ns;
    if (is_listed(checks->renewed_ids, checks->renewed_count, id))
        return;
    checks->renewed_ids = model_grow(checks->renewed_ids, checks->renewed_count, sizeof(id));
    checks->renewed_ids[checks->renewed_count++] = id;
}

/* Returns the latest moment from which the leader may count the lease's time. The cluster must be
 * healthy and have one leader, so that checks->steady_ns is a real time. */
static uint64_t counted_since_ns(const struct etcd_checks *checks, const struct model_lease *lease)
{
    const struct model *model = &checks->model;

    return later(later(checks->steady_ns, lease->touched_ns),
                 model->steps[later(lease->renewed_step, model->begun_step)].at_ns);
}

/* Checks a member's report that the lease has `left` whole seconds at this moment. */
static void check_not_too_long(struct etcd_checks *checks, const struct model_lease *lease,
                               uint64_t at_ns, int64_t left)
{
    if (left < lease->granted &&
        (checks->steady_ns > at_ns ||
         at_ns <= counted_since_ns(checks, lease) + checks->slack_ns +
                      check_at_most_ns(checks, 1000 * (lease->granted - left) + GRACE_MS)))
        return;
    etcd_checks_fail(checks, "leases",
                     "lease %" PRId64 " of %" PRId64 " s is reported with more than %" PRId64
                     " s left; expected less",
                     lease->id, lease->granted, left);
}

static void check_overdue(struct etcd_checks *checks, const struct model_lease *lease)
{
    uint64_t since_ns = counted_since_ns(checks, lease), now_ns = checks->world->now_ns;
    uint64_t noted_ns = later(since_ns, checks->model.steps[lease->checkpoint_step].at_ns);
    int64_t seconds = model_seconds_of(lease);

    if (now_ns > since_ns + check_at_most_ns(checks, 1000 * lease->granted + GRACE_MS) +
                     checks->slack_ns ||
        now_ns > noted_ns + check_at_most_ns(checks, 1000 * seconds + GRACE_MS) + checks->slack_ns)
        etcd_checks_fail(checks, "leases",
                         "lease %" PRId64 " had %" PRId64 " s at %" PRIu64
                         " ms; expected that it has ended",
                         lease->id, seconds, noted_ns / SIM_MILLISECOND);
    if (seconds >= CHECKPOINTED_SECONDS &&
        now_ns >
            noted_ns + check_at_most_ns(checks, 500 * seconds + 1000 + GRACE_MS) + checks->slack_ns)
        etcd_checks_fail(checks, "leases",
                         "lease %" PRId64 " had %" PRId64 " s at %" PRIu64
                         " ms; expected a checkpoint after half of them",
                         lease->id, seconds, noted_ns / SIM_MILLISECOND);
}

/* Checks that the leader answers a COMMAND_LEASE_QUESTION in time, because the member that has
 * asked waits for that. The answer is a COMMAND_LEASE_CHECKPOINT, which records the lease's
 * remaining time.
 *
 * The check is skipped if any member has failed to propose a command since the question, for lack
 * of room (crowded_ns). A leader in that state proposes its answer again, but other commands may
 * keep taking the room first. */
static void check_question(struct etcd_checks *checks, const struct model_lease *lease)
{
    const struct model_step *asked = &checks->model.steps[lease->question_step];

    if (model_is_questioned(&checks->model, lease) &&
        asked->at_ns > later(checks->steady_ns, checks->crowded_ns) &&
        checks->world->now_ns > asked->at_ns + checks->slack_ns)
        etcd_checks_fail(checks, "leases",
                         "slot %" PRIu64 " asks about lease %" PRId64
                         "; expected that the leader answers with a checkpoint",
                         asked->slot, lease->id);
}

size_t check_leases_end(struct etcd_checks *checks)
{
    size_t count = 0;

    for (size_t i = 0; i < checks->model.lease_count; i++) {
        if (checks->model.leases[i].end_step != 0)
            continue;
        count++;
        if (checks->steady_ns == UINT64_MAX)
            continue;
        check_overdue(checks, &checks->model.leases[i]);
        check_question(checks, &checks->model.leases[i]);
    }
    return count;
}

/* Checks that a new leader keeps the lease for its time plus GRACE_MS.
 *
 * GRACE_MS is not demanded if a client has ever tried to renew this lease id, because a renewal
 * that reaches the new leader ends the grace period. Any earlier attempt counts, since a delayed
 * renewal may have been sent even before the grant.
 */
static void check_inherited(struct etcd_checks *checks, struct model_lease *lease)
{
    const struct model *model = &checks->model;
    uint64_t now_ns = checks->world->now_ns;

    if (model->begun_step == model->step && lease->end_step == 0)
        lease->inherited_ns = now_ns +
                              check_at_least_ns(checks, 1000 * model_seconds_of(lease) + GRACE_MS);
    if (lease->end_step == model->step && lease->is_expired &&
        now_ns + ROUNDING_NS +
                (is_listed(checks->renewed_ids, checks->renewed_count, lease->id)
                     ? check_at_most_ns(checks, GRACE_MS)
                     : 0) <
            lease->inherited_ns)
        etcd_checks_fail(checks, "leases",
                         "lease %" PRId64
                         " expires; expected that a new leader keeps it until %" PRIu64 " ms",
                         lease->id, lease->inherited_ns / SIM_MILLISECOND);
}

void check_leases_step(struct etcd_checks *checks)
{
    const struct model *model = &checks->model;

    if (model_now(model)->stamp > model->stamp)
        etcd_checks_fail(checks, "leases",
                         "slot %" PRIu64
                         " has a stamp of the future; expected one that a renewal can overtake",
                         model_now(model)->slot);
    for (size_t i = 0; i < model->lease_count; i++) {
        struct model_lease *lease = &model->leases[i];

        check_inherited(checks, lease);
        if (lease->end_step == model->step || lease->checkpoint_step == model->step)
            check_promise(checks, lease);
        if (lease->checkpoint_step == model->step)
            check_not_too_long(checks, lease, checks->world->now_ns, lease->remaining - 1);
    }
}

/* ---- answers about leases ---- */

static const char *keys_of(struct model *model, int64_t id, size_t step)
{
    for (size_t key = 0; key < model->key_count; key++) {
        const struct model_pair *pair = model_pair_at(model, key, model->steps[step].revision);

        if (pair != NULL && pair->lease == id) {
            text_add(&model->text, " ");
            text_add(&model->text, pair->key);
        }
    }
    return text_take(&model->text);
}

static void check_not_too_short(struct etcd_checks *checks, const struct check_call *call,
                                const struct model_lease *lease, int64_t left)
{
    if (lease->promise_made_ns < call->sent_ns &&
        checks->world->now_ns + check_at_most_ns(checks, 1000 * (left + 1) + GRACE_MS) +
                ROUNDING_NS <
            lease->promised_ns)
        etcd_checks_fail(checks, "leases",
                         "node %u reports %" PRId64 " whole seconds of lease %" PRId64
                         "; expected that it lasts until %" PRIu64 " ms, as a client was promised",
                         call->node, left, lease->id, lease->promised_ns / SIM_MILLISECOND);
}

void check_lease_told(struct etcd_checks *checks, const struct check_call *call, int64_t id,
                      int64_t left, int64_t granted, const char *keys)
{
    struct model *model = &checks->model;
    const char *checker = "leases";

    if (left < 0) {
        check_missing(checks, call, id);
        return;
    }
    for (size_t step = call->floor; step <= model->step; step++) {
        struct model_lease *lease = model_lease_at(model, id, step);

        if (lease == NULL || lease->granted != granted ||
            (keys != NULL && strcmp(keys, keys_of(model, id, step)) != 0))
            continue;
        checker = "rights";
        if (model_judge_lease(model, step, call->caller, AUTH_READ, keys != NULL ? id : 0) != KV_OK)
            continue;
        if (find_since(model, id, call->floor, &lease) > 1)
            return;
        check_not_too_long(checks, lease, call->sent_ns, left);
        check_not_too_short(checks, call, lease, left);
        if (left > 0)
            promise(checks, call, lease, left);
        return;
    }
    etcd_checks_fail(
        checks, checker,
        "node %u shows %s lease %" PRId64 " of %" PRId64
        " s with the keys \"%s\"; expected a state during the call that the user may see",
        call->node, model_user_name(call->caller.user), id, granted, keys != NULL ? keys : "");
}

/* Checks a list of leases. Making the list may take several turns, so it need not match any single
 * step of the model. */
void check_leases_listed(struct etcd_checks *checks, const struct check_call *call,
                         const int64_t *ids, size_t count)
{
    struct model_lease *lease;

    for (size_t i = 0; i < count; i++)
        check_lease_right(checks, call, AUTH_READ, ids[i], call->floor);
    for (size_t i = 0; i < count; i++)
        if (is_listed(ids, i, ids[i]) ||
            find_since(&checks->model, ids[i], call->floor, &lease) == 0)
            etcd_checks_fail(checks, "leases",
                             "node %u lists lease %" PRId64 "; expected each that exists, once",
                             call->node, ids[i]);
    for (size_t i = 0; i < checks->model.lease_count; i++) {
        lease = &checks->model.leases[i];
        if (lease->end_step == 0 && !is_listed(ids, count, lease->id))
            check_missing(checks, call, lease->id);
    }
}
