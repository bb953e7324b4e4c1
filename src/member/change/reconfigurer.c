/* SPDX-License-Identifier: MIT */
/* reconfigurer.c -- proposes changes of the roster, which is the list of members; see
 * reconfigurer.h. */
#include "reconfigurer.h"
#include "arithmetic.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The first roster of a new cluster waits this many election timeouts for a silent founder. */
#define FOUNDERS_ELECTIONS 3u
/* At most this many requests for changes may wait. */
#define REQUESTS_MAX 64u
/* A request that is refused for too few healthy members is retried for this many heartbeats. A
 * member that has just started is heard within that time. */
#define HEALTH_HEARTBEATS 3u
/* A request that removes a voter is answered when the remaining voters have copied that voter's
 * data, or after this time at the latest. The limit is below the timeouts of clients. */
#define HANDOVER_NS UINT64_C(1500000000)
/* A request waits in the queue for at most this long. That is longer than HANDOVER_NS, which the
 * request ahead of it may take. */
#define QUEUE_NS UINT64_C(2000000000)

struct change_request {
    struct change_request *next;
    engine_changed *done;
    void *argument;
    uint64_t asked_ns, deadline_ns;
    bool is_proposed, is_reading, has_read;
    /* The request has reached the head of the queue. No work is done on a request before that. */
    bool was_first;
    /* The request has removed a voter, and the other voters are still copying that voter's data. */
    bool hands_over;
    struct roster_outcome outcome;
    struct roster_change change;
};

/* ---- changes that the leader makes by itself ---- */

/* Returns the last greeting of a member, the message in which it describes itself to its peers.
 * Returns NULL if this node has not accepted one from it. */
static const struct greeting *reconfigurer_greeting(const struct reconfigurer *reconfigurer,
                                                    decree_node_id id)
{
    const struct peer *peer = peers_find(reconfigurer->peers, id);

    if (id == reconfigurer->view->self)
        return reconfigurer->own;
    if (peer == NULL || peer->state != PEER_RECOGNISED || peer->greeting.folder != peer->folder)
        return NULL;
    return &peer->greeting;
}

/* Records a member's data directory, name and address from its greeting. Returns true if the entry
 * has changed. */
static bool reconfigurer_note_member(struct roster_member *member, const struct greeting *greeting)
{
    const struct roster_contact *contact = &greeting->contact;
    bool changed = (member->flags & ROSTER_STARTED) == 0;

    if (changed) {
        member->flags |= ROSTER_STARTED;
        member->folder = greeting->folder;
        memcpy(member->contact.name, contact->name, sizeof(contact->name));
    }
    if ((member->flags & ROSTER_PINNED) != 0 || contact->port == 0 ||
        (member->contact.port == contact->port &&
         strcmp(member->contact.host, contact->host) == 0 &&
         roster_contact_is_https(&member->contact) == roster_contact_is_https(contact)))
        return changed;
    member->contact = *contact;
    return true;
}

/* Returns true if the entry has changed. */
static bool reconfigurer_note_protocol(struct roster_member *member, uint32_t protocol)
{
    if (((member->flags & ROSTER_HAS_0_7) != 0) == (protocol >= PROTOCOL_0_7))
        return false;
    member->flags ^= ROSTER_HAS_0_7;
    return true;
}

/* Prepares reconfigurer->next from the latest roster. It adds the cluster's identity if that is
 * missing, and what members have reported in their greetings. Returns true if these additions alone
 * are worth a proposal. */
static bool reconfigurer_draft(struct reconfigurer *reconfigurer)
{
    struct roster *next = &reconfigurer->next;
    bool changed = false, fresh = true;

    roster_copy(next, &reconfigurer->view->metadata.roster);
    next->epoch++;
    next->protocol = roster_protocol(next);
    for (uint32_t i = 0; i < next->count; i++) {
        const struct greeting *greeting = reconfigurer_greeting(reconfigurer, next->members[i].id);

        if (greeting == NULL)
            continue;
        changed = reconfigurer_note_member(&next->members[i], greeting) || changed;
        fresh = fresh && greeting->is_fresh;
        if (reconfigurer->notes_protocols && next->protocol < PROTOCOL_0_7)
            changed |= reconfigurer_note_protocol(&next->members[i], greeting == reconfigurer->own
                                                                         ? PROTOCOL_OWN
                                                                         : greeting->protocol);
    }
    if (next->identity == 0) {
        next->identity = prng_next(reconfigurer->prng) | 1;
        next->flags |= fresh ? ROSTER_FRESH : 0u;
    }
    return changed;
}

/* Returns true if the cluster's first roster may be proposed.
 *
 * Once there is a roster, members of releases that know no rosters are locked out. So an
 * existing cluster waits until all founders have sent a greeting. A new cluster waits only for a
 * while. Nodes without a disk do not propose a first roster here, because they recognise each
 * other from memory.
 */
static bool reconfigurer_may_found(const struct reconfigurer *reconfigurer)
{
    bool all = true;

    if (reconfigurer->saves_slots && reconfigurer->view->metadata.roster.count == 1)
        return false;
    if (reconfigurer->founds_first)
        return true;
    for (uint32_t i = 0; i < reconfigurer->peers->count; i++) {
        const struct peer *peer = &reconfigurer->peers->all[i];

        if (peer->is_member && peer_is_unheard(peer))
            all = false;
    }
    return !reconfigurer->view->is_volatile &&
           (all || ((reconfigurer->next.flags & ROSTER_FRESH) != 0 &&
                    reconfigurer->view->now_ns - reconfigurer->view->started_ns >=
                        FOUNDERS_ELECTIONS * reconfigurer->view->election_ns));
}

/* Returns true if the first roster is applied widely enough. This member must have applied it,
 * and so must either a majority of the members, or all peers that are running. */
static bool reconfigurer_has_founded(const struct reconfigurer *reconfigurer)
{
    uint32_t knowing = 1, lacking = 0;

    for (uint32_t i = 0; i < reconfigurer->peers->count; i++) {
        const struct peer *peer = &reconfigurer->peers->all[i];

        if (!peers_progress(reconfigurer->peers, peer->id).heard)
            continue;
        knowing += peer->greeting.applied_epoch != 0;
        lacking += peer->greeting.applied_epoch == 0;
    }
    return reconfigurer->view->applied_epoch != 0 &&
           (lacking == 0 || 2 * knowing > reconfigurer->view->metadata.roster.count);
}

/* Returns true if the cluster may not have decided any command yet. The existence of a roster
 * does not rule that out, because a new cluster decides its first roster before any command. */
static bool reconfigurer_may_be_first(const struct reconfigurer *reconfigurer)
{
    return !reconfigurer->has_commands && reconfigurer->view->machine_slot == 0;
}

/* If the program's machine has only one version, commands do not wait to learn which versions
 * the peers can run. */
bool reconfigurer_holds_commands(struct reconfigurer *reconfigurer)
{
    const struct view *view = reconfigurer->view;
    enum version_support support;

    if (!view->has_roster || view->metadata.roster.count == 1)
        reconfigurer->has_begun = true;
    if (reconfigurer->has_begun)
        return false;
    if (reconfigurer->founds_first && !reconfigurer_has_founded(reconfigurer))
        return true;
    support = switcher_support(reconfigurer->switcher, view->version);
    reconfigurer->has_begun = support == SUPPORT_QUORUM;
    return support == SUPPORT_LACKING || (support == SUPPORT_UNKNOWN && view->versions.newest > 1 &&
                                          reconfigurer_may_be_first(reconfigurer));
}

/* Returns true if enough voters have copied the data of both cores after a change of voters. A
 * voter without a side core normally does not count, because it has no copy of that core's data. It
 * counts only if so few voters have one that it cannot work at all.
 * Its data are lost then, so an option must have asked for that, and not only a build. */
static bool reconfigurer_has_moved(const struct reconfigurer *reconfigurer)
{
    const struct roster *roster = &reconfigurer->view->metadata.roster;
    uint32_t voters = roster_set(roster, ROSTER_VOTER),
             before = roster_set(roster, ROSTER_WAS_VOTER);
    uint32_t need = roster_quorums_need(roster->quorums, membership_size(voters));
    uint32_t moved = 0, applied = 0, without = 0, lacking = 0;
    bool has_stored = false;

    assert((roster->flags & ROSTER_MOVING) != 0);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct greeting *greeting = reconfigurer_greeting(reconfigurer,
                                                                roster->members[i].id);

        if (greeting == NULL)
            continue;
        moved |= (greeting->moved_era == roster->era ? 1u : 0u) << i;
        applied |= (greeting->applied_epoch == roster->epoch ? 1u : 0u) << i;
        without |= (greeting->has_side_core ? 0u : 1u) << i;
        lacking |= (greeting->lacks_part ? 1u : 0u) << i;
        has_stored = has_stored || greeting->has_side_data;
    }
    if (has_stored && voters != before && membership_size(voters & ~(without & lacking)) < need)
        return false;
    if (membership_size(voters & ~without) < need ||
        membership_size(before & ~without) < roster_quorums_need(roster->quorums_before, 0))
        return membership_size(voters & (moved | (applied & ~without))) >= need;
    return membership_size(voters & moved & ~without) >= need;
}

/* Drafts a roster with the same voters and a new era, if a member that has lost records has asked
 * for a new era. The new era lets the member vote again; see RENEWAL in member_repair.h. */
static bool reconfigurer_renew(struct reconfigurer *reconfigurer)
{
    struct roster *next = &reconfigurer->next;
    bool due = false;

    assert((next->flags & ROSTER_MOVING) == 0);
    for (uint32_t i = 0; i < next->count; i++) {
        struct roster_member *member = &next->members[i];
        const struct greeting *greeting = reconfigurer_greeting(reconfigurer, member->id);

        if (greeting == NULL || !greeting->wants_renewal ||
            greeting->repair_incarnation <= member->renewed)
            continue;
        member->renewed = greeting->repair_incarnation;
        member->renewed_era = next->era + 1;
        due = true;
    }
    if (due)
        roster_begin_move(next);
    return due;
}

static struct roster_health reconfigurer_health(const struct reconfigurer *reconfigurer)
{
    const struct roster *roster = &reconfigurer->view->metadata.roster;
    struct roster_health health = peers_health(reconfigurer->peers);

    for (uint32_t i = 0; i < roster->count && reconfigurer->may_promote != NULL; i++) {
        const struct roster_member *member = &roster->members[i];

        if ((member->flags & ROSTER_JOINING) != 0 &&
            !reconfigurer->may_promote(reconfigurer->context, member))
            health.caught_up &= ~roster_seat_bit(member->id);
    }
    return health;
}

/* Drafts the next change that the leader makes by itself to the roster, the list of members.
 * Returns false if none is due. */
static bool reconfigurer_next_step(struct reconfigurer *reconfigurer)
{
    struct roster *next = &reconfigurer->next;
    bool changed = reconfigurer_draft(reconfigurer);

    if (reconfigurer->view->metadata.roster.identity == 0)
        return reconfigurer_may_found(reconfigurer);
    if ((next->flags & ROSTER_MOVING) == 0)
        return reconfigurer_renew(reconfigurer) ||
               roster_advance(next, reconfigurer_health(reconfigurer)) || changed;
    if (!reconfigurer_has_moved(reconfigurer))
        return changed;
    roster_settle(next);
    return true;
}

/* ---- requests ---- */

/* Removes the request that `link` points to from the queue, and completes it. */
static void change_finish(struct change_request **link, int error)
{
    struct change_request *request = *link;

    *link = request->next;
    if (request->hands_over)
        error = 0;
    request->done(request->argument, error, error == 0 ? &request->outcome : NULL);
    free(request);
}

/* Completes a request whose roster has taken effect. If the request has removed a voter, the answer
 * is delayed until the other voters have copied that voter's data. Operators switch a member off as
 * soon as they have the answer. */
static void change_on_effect(struct reconfigurer *reconfigurer, struct change_request *request)
{
    uint64_t until_ns = reconfigurer->view->now_ns + HANDOVER_NS;

    assert(request == reconfigurer->requests);
    assert(!request->hands_over);
    request->hands_over = request->change.kind == ROSTER_REMOVE &&
                          roster_set(&reconfigurer->view->metadata.roster, ROSTER_REMOVED) != 0;
    if (!request->hands_over)
        change_finish(&reconfigurer->requests, 0);
    else if (request->deadline_ns > until_ns)
        request->deadline_ns = until_ns;
}

static void change_on_decided(void *argument, int error, decree_slot, void *)
{
    struct reconfigurer *reconfigurer = argument;

    assert(reconfigurer->proposing);
    reconfigurer->proposing = reconfigurer->begins_switch = false;
    reconfigurer->out->wants |= WANT_TURN;
    if (reconfigurer->requests == NULL || !reconfigurer->requests->is_proposed)
        return;
    reconfigurer->requests->is_proposed = false;
    if (error != 0)
        change_finish(&reconfigurer->requests, error);
    else if (reconfigurer->view->took_effect)
        change_on_effect(reconfigurer, reconfigurer->requests);
}

static void change_on_read(void *argument, int error, decree_slot, void *)
{
    struct reconfigurer *reconfigurer = argument;

    assert(reconfigurer->reading);
    reconfigurer->reading = false;
    reconfigurer->out->wants |= WANT_TURN;
    if (error == 0 && reconfigurer->requests != NULL && reconfigurer->requests->is_reading)
        reconfigurer->requests->has_read = true;
}

/* Proposes reconfigurer->next as the new list of members. Returns false if the Paxos core refuses
 * the proposal now, or if memory runs out. */
static bool change_propose(struct reconfigurer *reconfigurer)
{
    struct decree_value *command = roster_command(&reconfigurer->next);
    struct decree_event event = {.type = DECREE_EVENT_CONFIGURE, .u.configure = command};

    assert(!reconfigurer->proposing);
    assert(view_takes_part(reconfigurer->view));
    assert(reconfigurer->next.epoch == reconfigurer->view->metadata.roster.epoch + 1);
    reconfigurer->proposing = command != NULL &&
                              log_core_propose(reconfigurer->log, &event, change_on_decided,
                                               reconfigurer) == 0;
    decree_value_unref(command);
    return reconfigurer->proposing;
}

/* Handles a request that the checks against the roster have refused. This node's roster may be
 * out of date, so a refusal is normally final only after a linearizable read. A refusal for too
 * few healthy members skips that read, because such a cluster may be unable to answer it. */
static void change_on_refused(struct reconfigurer *reconfigurer, struct change_request *request)
{
    enum roster_refusal refusal = request->outcome.refusal;
    bool is_about_health = refusal == ROSTER_REFUSED_UNHEALTHY ||
                           refusal == ROSTER_REFUSED_BEHIND ||
                           refusal == ROSTER_REFUSED_NOT_STARTED;

    if (refusal == ROSTER_REFUSED_BUSY ||
        (is_about_health && reconfigurer->view->now_ns - request->asked_ns <
                                HEALTH_HEARTBEATS * reconfigurer->view->heartbeat_ns))
        return;
    if (is_about_health || request->has_read)
        change_finish(&reconfigurer->requests, 0);
    else if (!reconfigurer->reading)
        request->is_reading = reconfigurer->reading =
            log_core_read(reconfigurer->log, change_on_read, reconfigurer) == 0;
}

static uint32_t change_leaving_seats(const struct roster *next)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < next->count; i++)
        if ((next->members[i].flags & (ROSTER_LEAVING | ROSTER_REMOVED)) != 0)
            seats |= roster_seat_bit(next->members[i].id);
    return seats;
}

/* Checks the request against the latest roster, and proposes it. Without a leader nothing is
 * proposed, so that a change does not happen long after its request. */
static void change_try(struct reconfigurer *reconfigurer, struct change_request *request,
                       bool has_leader)
{
    bool accepted;

    assert(request == reconfigurer->requests);
    assert(!request->is_proposed);
    request->was_first = true;
    (void)reconfigurer_draft(reconfigurer);
    accepted = roster_change_apply(&reconfigurer->next, &request->change,
                                   peers_health(reconfigurer->peers), reconfigurer->prng,
                                   &request->outcome);
    reconfigurer->leaving = accepted ? change_leaving_seats(&reconfigurer->next) : 0;
    if (!accepted)
        change_on_refused(reconfigurer, request);
    else if (has_leader && !reconfigurer->proposing)
        request->is_proposed = change_propose(reconfigurer);
}

/* Ends the requests whose time is up. A request that never reached the head of the queue has
 * certainly had no effect, so it is refused as busy. */
static void change_expire(struct reconfigurer *reconfigurer)
{
    struct change_request **link = &reconfigurer->requests;

    if (*link != NULL)
        (*link)->was_first = true;
    while (*link != NULL) {
        struct change_request *request = *link;
        bool is_late = request->deadline_ns <= reconfigurer->view->now_ns;

        if (!request->was_first &&
            (is_late || reconfigurer->view->now_ns - request->asked_ns >= QUEUE_NS)) {
            (void)roster_refuse(&request->outcome, ROSTER_REFUSED_BUSY);
            change_finish(link, 0);
        } else if (is_late) {
            change_finish(link, request->outcome.refusal == ROSTER_REFUSED_BUSY ? 0 : DECREE_LOST);
        } else {
            link = &request->next;
        }
    }
}

static void reconfigurer_switch(struct reconfigurer *reconfigurer, bool leads)
{
    struct switch_step step;

    if (!switcher_next_step(reconfigurer->switcher, leads, reconfigurer->own->agrees, &step))
        return;
    (void)reconfigurer_draft(reconfigurer);
    reconfigurer->next.machine_version = step.machine_version;
    reconfigurer->next.next_version = step.next_version;
    reconfigurer->begins_switch = change_propose(reconfigurer) && step.next_version != 0;
}

static void reconfigurer_raise_protocol(struct reconfigurer *reconfigurer)
{
    if (reconfigurer->view->now_ns >= reconfigurer->raises_until_ns ||
        roster_protocol(&reconfigurer->view->metadata.roster) >= PROTOCOL_0_7 ||
        peers_find_old(reconfigurer->peers) != 0)
        return;
    (void)reconfigurer_draft(reconfigurer);
    reconfigurer->next.protocol = PROTOCOL_0_7;
    (void)change_propose(reconfigurer);
}

void reconfigurer_turn(struct reconfigurer *reconfigurer, const struct greeting *own)
{
    struct decree_status status;

    (void)reconfigurer_holds_commands(reconfigurer);
    change_expire(reconfigurer);
    if (reconfigurer->requests == NULL && !reconfigurer->proposing)
        reconfigurer->leaving = 0;
    if (reconfigurer->requests != NULL && reconfigurer->requests->hands_over &&
        roster_set(&reconfigurer->view->metadata.roster, ROSTER_REMOVED) == 0)
        change_finish(&reconfigurer->requests, 0);
    if (!view_takes_part(reconfigurer->view) || reconfigurer->view->fate != ENGINE_FATE_NONE ||
        reconfigurer->view->applied_epoch != reconfigurer->view->metadata.roster.epoch ||
        reconfigurer->view->applied_epoch == ROSTER_EPOCH_MAX)
        return;
    decree_paxos_status(reconfigurer->log->paxos, &status);
    assert(reconfigurer->view->applied <= status.decided);
    reconfigurer->own = own;
    if (reconfigurer->requests != NULL && !reconfigurer->requests->is_proposed &&
        !reconfigurer->requests->hands_over)
        change_try(reconfigurer, reconfigurer->requests, status.leader != 0);
    if (status.leading && !reconfigurer->proposing && reconfigurer_next_step(reconfigurer))
        (void)change_propose(reconfigurer);
    if (status.leader != 0 && !reconfigurer->proposing)
        reconfigurer_switch(reconfigurer, status.leading);
    if (status.leader != 0 && !reconfigurer->proposing)
        reconfigurer_raise_protocol(reconfigurer);
    reconfigurer->own = NULL;
}

int reconfigurer_request(struct reconfigurer *reconfigurer, const struct roster_change *change,
                         uint64_t timeout_ns, engine_changed *done, void *argument)
{
    struct change_request **link, *request;
    uint32_t count = 0;

    assert(reconfigurer->view->is_started);
    assert(done != NULL);
    for (link = &reconfigurer->requests; *link != NULL; link = &(*link)->next)
        count++;
    if (count == REQUESTS_MAX)
        return DECREE_FULL;
    request = calloc(1, sizeof(*request));
    if (request == NULL)
        return DECREE_NOMEM;
    request->done = done;
    request->argument = argument;
    request->asked_ns = reconfigurer->view->now_ns;
    request->deadline_ns = saturated_sum(reconfigurer->view->now_ns, timeout_ns);
    request->change = *change;
    *link = request;
    reconfigurer->out->wants |= WANT_TURN;
    return 0;
}

void reconfigurer_lose_all(struct reconfigurer *reconfigurer)
{
    while (reconfigurer->requests != NULL)
        change_finish(&reconfigurer->requests, DECREE_LOST);
}
