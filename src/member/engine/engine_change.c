/* SPDX-License-Identifier: MIT */
/* engine_change.c -- proposes rosters: for the changes that operators ask for, one after the other, and for
 * the leader's own steps.
 *
 * A roster has no effect if another one was decided first. Then the change is checked and proposed again. A
 * refusal is final only after a linearizable read, because this node may not know the latest roster.
 */
#include <assert.h>
#include <stdlib.h>

#include "engine_inside.h"

#define REQUESTS_MAX 64u
#define HEALTH_HEARTBEATS 3u /* a member that has just started is heard within so many */
/* So long the answer to a removal waits for the end of its move; less than the timeouts of clients. */
#define HANDOVER_NS UINT64_C(1500000000)
/* So long a request waits behind others; longer than the handover of the one before it. */
#define QUEUE_NS UINT64_C(2000000000)

struct change_request {
    struct change_request *next;
    engine_changed *done;
    void *argument;
    uint64_t asked_ns, deadline_ns;
    bool is_proposed, is_reading, has_read;
    bool was_first;  /* until then, nothing was done for it */
    bool hands_over; /* it has removed a voter, from which the others still copy */
    struct roster_outcome outcome;
    struct roster_change change;
};

/* link points to the request. */
static void change_finish(struct change_request **link, int error)
{
    struct change_request *request = *link;

    *link = request->next;
    if (request->hands_over)
        error = 0;
    request->done(request->argument, error, error == 0 ? &request->outcome : NULL);
    free(request);
}

/* Operators switch a member off as soon as they have the answer to its removal. */
static void change_on_effect(struct engine *engine, struct change_request *request)
{
    uint64_t until_ns = engine->now_ns + HANDOVER_NS;

    request->hands_over = request->change.kind == ROSTER_REMOVE &&
                          roster_set(engine_roster(engine), ROSTER_REMOVED) != 0;
    if (!request->hands_over)
        change_finish(&engine->members->requests, 0);
    else if (request->deadline_ns > until_ns)
        request->deadline_ns = until_ns;
}

static void change_on_decided(void *argument, int error, decree_slot slot, void *result)
{
    struct engine *engine = argument;
    struct engine_members *members = engine->members;

    (void)slot;
    (void)result;
    members->proposing = false;
    members->due = true;
    if (members->requests == NULL || !members->requests->is_proposed)
        return;
    members->requests->is_proposed = false;
    if (error != 0)
        change_finish(&members->requests, error);
    else if (members->took_effect)
        change_on_effect(engine, members->requests);
}

static void change_on_read(void *argument, int error, decree_slot slot, void *result)
{
    struct engine_members *members = argument;

    (void)slot;
    (void)result;
    members->reading = false;
    members->due = true;
    if (error == 0 && members->requests != NULL && members->requests->is_reading)
        members->requests->has_read = true;
}

/* Proposes the roster in scratch. Returns false if there is no room now. */
static bool change_propose(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct decree_value *command = roster_command(&members->scratch);

    assert(!members->proposing);
    members->proposing = command != NULL &&
                         engine_configure(engine, command, change_on_decided, engine) == 0;
    decree_value_unref(command);
    return members->proposing;
}

static bool change_hears_old_release(const struct engine *engine)
{
    const struct engine_members *members = engine->members;

    for (uint32_t i = 0; i < members->peer_count; i++)
        if (members->peers[i].state == PEER_OLD_RELEASE &&
            engine_progress(engine, members->peers[i].id).heard)
            return true;
    return false;
}

/* An unhealthy cluster may be unable to answer a read. */
static void change_on_refused(struct engine *engine, struct change_request *request)
{
    struct engine_members *members = engine->members;
    enum roster_refusal refusal = request->outcome.refusal;
    bool is_about_health = refusal == ROSTER_REFUSED_UNHEALTHY ||
                           refusal == ROSTER_REFUSED_BEHIND ||
                           refusal == ROSTER_REFUSED_NOT_STARTED;

    if (refusal == ROSTER_REFUSED_BUSY ||
        (is_about_health &&
         engine->now_ns - request->asked_ns < HEALTH_HEARTBEATS * members->heartbeat_ns))
        return;
    if (is_about_health || request->has_read)
        change_finish(&members->requests, 0);
    else if (!members->reading)
        request->is_reading = members->reading = engine_read(engine, change_on_read, members) == 0;
}

/* Without a leader nothing is proposed, so that a change does not happen long after its request. */
static void change_try(struct engine *engine, struct change_request *request, bool has_leader)
{
    struct engine_members *members = engine->members;
    bool accepted;

    request->was_first = true;
    (void)steward_draft(engine);
    accepted = change_hears_old_release(engine)
                   ? roster_refuse(&request->outcome, ROSTER_REFUSED_OLD_RELEASE)
                   : roster_change_apply(&members->scratch, &request->change, peers_health(engine),
                                         &members->prng, &request->outcome);
    if (!accepted)
        change_on_refused(engine, request);
    else if (has_leader && !members->proposing)
        request->is_proposed = change_propose(engine);
}

/* A request that is still behind others gets a refusal, because its outcome is known. */
static void change_expire(struct engine *engine)
{
    struct change_request **link = &engine->members->requests;

    if (*link != NULL)
        (*link)->was_first = true;
    while (*link != NULL) {
        struct change_request *request = *link;
        bool is_late = request->deadline_ns <= engine->now_ns;

        if (!request->was_first && (is_late || engine->now_ns - request->asked_ns >= QUEUE_NS)) {
            (void)roster_refuse(&request->outcome, ROSTER_REFUSED_BUSY);
            change_finish(link, 0);
        } else if (is_late) {
            change_finish(link, request->outcome.refusal == ROSTER_REFUSED_BUSY ? 0 : DECREE_LOST);
        } else {
            link = &request->next;
        }
    }
}

void change_turn(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct decree_status status;

    change_expire(engine);
    if (members->requests != NULL && members->requests->hands_over &&
        roster_set(engine_roster(engine), ROSTER_REMOVED) == 0)
        change_finish(&members->requests, 0);
    if (!members_takes_part(members) || members->fate != ENGINE_FATE_NONE ||
        members->applied_epoch != members->standing.roster.epoch ||
        members->applied_epoch == ROSTER_EPOCH_MAX)
        return;
    decree_paxos_status(engine->paxos, &status);
    if (members->requests != NULL && !members->requests->is_proposed &&
        !members->requests->hands_over)
        change_try(engine, members->requests, status.leader != 0);
    if (status.leading && !members->proposing && steward_next_step(engine))
        (void)change_propose(engine);
}

int engine_change(struct engine *engine, const struct roster_change *change, uint64_t timeout_ns,
                  engine_changed *done, void *argument)
{
    struct change_request **link, *request;
    uint32_t count = 0;

    assert(engine->started);
    assert(done != NULL);
    if (engine->members == NULL)
        return DECREE_MISUSE;
    for (link = &engine->members->requests; *link != NULL; link = &(*link)->next)
        count++;
    if (count == REQUESTS_MAX)
        return DECREE_FULL;
    request = calloc(1, sizeof(*request));
    if (request == NULL)
        return DECREE_NOMEM;
    request->done = done;
    request->argument = argument;
    request->asked_ns = engine->now_ns;
    request->deadline_ns = timeout_ns > UINT64_MAX - engine->now_ns ? UINT64_MAX
                                                                    : engine->now_ns + timeout_ns;
    request->change = *change;
    *link = request;
    engine->members->due = true;
    return 0;
}

void change_close(struct engine *engine)
{
    while (engine->members->requests != NULL)
        change_finish(&engine->members->requests, DECREE_LOST);
}
