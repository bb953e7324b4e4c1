/* SPDX-License-Identifier: MIT */
/* serve_learners.c -- see serve_learners.h. */
#include "serve_learners.h"

/* This is the timeout of one request to add a learner. */
#define TIMEOUT_NS UINT64_C(5000000000)

static void on_learner_added(void *argument, int error, const struct roster_outcome *outcome)
{
    struct serve_learners *learners = argument;

    learners->is_asking = false;
    if (error == 0 && outcome->refusal != ROSTER_REFUSED_BUSY)
        learners->next++;
}

static void learners_on_read(void *argument, int error, decree_slot, void *)
{
    struct serve_learners *learners = argument;

    learners->is_asking = false;
    learners->has_read = error == 0;
}

/* Returns true once it is known that this founder has started before any change of members. */
static bool learners_begin(struct serve_learners *learners, struct engine *engine)
{
    if (learners->has_begun)
        return true;
    if (!learners->has_read)
        learners->is_asking = engine_read(engine, learners_on_read, learners) == 0;
    else if ((engine_roster(engine)->flags & ROSTER_CHANGED) != 0)
        learners->view = NULL;
    else
        learners->has_begun = true;
    return learners->has_begun;
}

void serve_learners_turn(struct serve_learners *learners, struct host *host)
{
    const struct takeover_view *view = learners->view;
    struct roster_change change;
    struct engine *engine;

    if (view == NULL || host == NULL || learners->is_asking ||
        host_latest_status(host)->leader == 0)
        return;
    while (learners->next < view->count && !view->members[learners->next].is_learner)
        learners->next++;
    if (learners->next == view->count) {
        learners->view = NULL;
        return;
    }
    engine = host_engine(host);
    if (engine == NULL || !learners_begin(learners, engine))
        return;
    change = (struct roster_change){.kind = ROSTER_ADD, .learner = true, .count = 1};
    change.contacts[0] = view->members[learners->next].contact;
    takeover_name(view, &view->members[learners->next], change.contacts[0].name);
    learners->is_asking = engine_change(engine, &change, TIMEOUT_NS, on_learner_added, learners) ==
                          0;
}
