/* SPDX-License-Identifier: MIT */
/* check_locks.c -- the checker "locks"; see etcd_checks.h.
 *
 * Each client that wants a lock writes a key, and the oldest of these keys holds the lock. So
 * when a client is told that it has won, its key must have been the oldest at some step during
 * the call. From then on, only that client or the end of its lease may delete the key.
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

/* ---- elections ---- */

void check_proclaimed(struct etcd_checks *checks, const struct check_call *call,
                      const struct model_pair *wanted, int64_t revision)
{
    const struct model_pair *pair = model_find(&checks->model, wanted->key, revision);

    if (pair == NULL || pair->mod != revision || pair->create != wanted->create ||
        pair->value.size != wanted->value.size ||
        memcmp(pair->value.data, wanted->value.data, pair->value.size) != 0)
        etcd_checks_fail(checks, "locks",
                         "node %u proclaims for key %s at revision %" PRId64
                         "; expected the value there, in the key that revision %" PRId64
                         " has made",
                         call->node, wanted->key, revision, wanted->create);
}

/* Returns true if the store was compacted beyond the last value that the observer has received. The
 * values in between may be lost then. So the observer's stream may skip them, and go on with the
 * present value of the election's winner. */
static bool may_begin_again(const struct model *model, const struct check_observer *observer)
{
    return model_now(model)->compacted > observer->last.mod;
}

static bool comes_next(const struct model *model, const struct check_observer *observer,
                       const struct model_pair *pair)
{
    const struct model_pair *last = &observer->last;

    if (pair->create != last->create)
        return pair->create > last->create;
    return pair->version == last->version + 1 ||
           (pair->version >= last->version && may_begin_again(model, observer));
}

void check_observed(struct etcd_checks *checks, struct check_observer *observer,
                    const struct model_pair *pair)
{
    const struct model *model = &checks->model;
    const struct check_call *call = &observer->call;
    const struct model_pair *led = NULL;

    for (size_t step = call->floor; step <= model->step && pair->key != NULL; step++) {
        const struct model_step *state = &model->steps[step];

        if (led == NULL && state->revision >= pair->mod) {
            led = oldest_key(model, call->op, state->revision);
            led = led != NULL && model_pairs_are_equal(led, pair) ? led : NULL;
        }
        if (led != NULL && comes_next(model, observer, pair) &&
            model_judge(model, step, call->caller, call->op) == KV_OK) {
            observer->last = *led;
            return;
        }
    }
    etcd_checks_fail(checks, led != NULL && comes_next(model, observer, pair) ? "rights" : "locks",
                     "node %u shows %s the leader's value of revision %" PRId64
                     " after that of %" PRId64
                     "; expected the next value of an oldest key, for a user with the right",
                     call->node, model_user_name(call->caller.user), pair->mod, observer->last.mod);
}

void check_observer_complete(struct etcd_checks *checks, const struct check_observer *observer,
                             int64_t revision)
{
    const struct model_pair *last = &observer->last;
    const struct model_pair *pair = last->key != NULL
                                        ? model_find(&checks->model, last->key, revision)
                                        : NULL;

    if (pair != NULL && pair->create == last->create && pair->mod > last->mod &&
        !may_begin_again(&checks->model, observer))
        etcd_checks_fail(checks, "locks",
                         "node %u is through with revision %" PRId64
                         "; expected that the observer gets the value of %" PRId64 " first",
                         observer->call.node, revision, pair->mod);
}

void check_observer_knows(struct etcd_checks *checks, const struct check_observer *observer,
                          uint64_t patience_ns)
{
    const struct model *model = &checks->model;
    uint64_t now_ns = checks->world->now_ns,
             since_ns = now_ns > patience_ns ? now_ns - patience_ns : 0;
    const struct model_pair *then, *leader;
    size_t step = model->step;

    if (checks->steady_ns >= since_ns || observer->call.sent_ns >= since_ns ||
        observer->reads_since_ns >= since_ns)
        return;
    while (model->steps[step].at_ns > since_ns)
        step--;
    then = oldest_key(model, observer->call.op, model->steps[step].revision);
    leader = oldest_key(model, observer->call.op, model_now(model)->revision);
    if (then != NULL && leader != NULL && leader->create == then->create &&
        observer->last.create != leader->create)
        etcd_checks_fail(checks, "liveness",
                         "node %u is silent; expected that the observer hears of leader %s",
                         observer->call.node, leader->key);
}
