/* SPDX-License-Identifier: MIT */
/* preference.c -- moves the lead to the members that should have it; see preference.h. */
#include "preference.h"

#include "arithmetic.h"
#include "ballot.h"
#include "give_way.h"
#include "repair.h"

/* A voter must be heard and caught up for this many election timeouts before it is offered the
 * lead. */
#define STEADY_ELECTIONS 3u
/* A voter's count of lost leaderships is reset when it has been stable for this many election
 * timeouts. */
#define FORGIVEN_ELECTIONS 300u
/* A leader that has given the lead away does not get it back for this many election timeouts. */
#define REST_ELECTIONS 60u

#define DOUBLINGS_MAX 5u
/* A member waits this many heartbeats, so that members of higher rank can run for leader first.
 * That covers their own wait of two heartbeats (preference_listen_ns()), and then a sync and a
 * round trip. */
#define YIELD_HEARTBEATS 4u

enum engine_rank preference_rank_of(const struct preference *preference, decree_node_id id)
{
    const struct peer *peer = peers_find(preference->peers, id);

    if (id == preference->view->self)
        return preference->rank;
    if (peer == NULL)
        return ENGINE_RANK_NORMAL;
    if (peer->greeting.leads_last)
        return ENGINE_RANK_LAST;
    return peer->greeting.leads_first ? ENGINE_RANK_FIRST : ENGINE_RANK_NORMAL;
}

/* Returns the entry of a peer, or NULL for a node that is no member. The entry keeps its count
 * of lost leaderships when the peer restarts. Otherwise a member that crashes again and again
 * would be made the leader each time. */
static struct candidate *preference_candidate(struct preference *preference, decree_node_id id)
{
    const struct peer *peer = peers_find(preference->peers, id);
    struct candidate *candidate;

    if (peer == NULL || !peer->is_member)
        return NULL;
    candidate = &preference->candidates[roster_seat(id) - 1];
    if (candidate->id != id)
        *candidate = (struct candidate){.id = id};
    if (candidate->run != peer->greeting.position.run)
        candidate->steady_ns = candidate->rests_until_ns = 0;
    candidate->run = peer->greeting.position.run;
    return candidate;
}

static void preference_note_leader(struct preference *preference, decree_node_id leader)
{
    struct candidate *former = preference_candidate(preference, preference->leader);
    struct candidate *present = preference_candidate(preference, leader);

    if (former != NULL &&
        preference_rank_of(preference, former->id) > preference_rank_of(preference, leader)) {
        former->losses += former->losses <= DOUBLINGS_MAX;
        former->steady_ns = 0;
    }
    if (present != NULL)
        present->offers = 0;
    if (leader != preference->view->self)
        preference->handing_until_ns = 0;
    preference->leader = leader;
}

static void preference_watch(const struct preference *preference, struct candidate *candidate)
{
    const struct view *view = preference->view;
    struct engine_progress progress = peers_progress(preference->peers, candidate->id);

    if (!progress.caught_up || progress.declines_lead ||
        paxos_has_given_way(preference->log->paxos, candidate->id))
        candidate->steady_ns = 0;
    else if (candidate->steady_ns == 0)
        candidate->steady_ns = view->now_ns;
    else if (view->now_ns - candidate->steady_ns >= FORGIVEN_ELECTIONS * view->election_ns)
        candidate->losses = 0;
}

/* Returns true if the candidate may be offered the lead now. It must have applied the slot
 * peers->recent[0], which is a stricter test than "caught up" in peers_progress(). The reason is
 * that clients wait while a new leader fetches the slots that it lacks. */
static bool preference_is_ready(const struct preference *preference,
                                const struct candidate *candidate)
{
    const struct view *view = preference->view;
    uint64_t doublings = candidate->offers + (candidate->losses > 0 ? candidate->losses - 1 : 0);
    uint64_t wait_ns = STEADY_ELECTIONS * view->election_ns << min_u64(doublings, DOUBLINGS_MAX);

    return candidate->steady_ns != 0 && view->now_ns - candidate->steady_ns >= wait_ns &&
           view->now_ns >= candidate->rests_until_ns &&
           peers_progress(preference->peers, candidate->id).applied >= preference->peers->recent[0];
}

void preference_hand_over(struct preference *preference, decree_node_id to, bool is_requested)
{
    struct decree_event event = {.type = DECREE_EVENT_HAND_OVER, .u.hand_over = to};

    preference->is_requested = is_requested;
    preference->handing_until_ns = preference->view->now_ns + preference->view->election_ns / 2;
    log_core_step_surely(preference->log, &event);
}

static void preference_offer(struct preference *preference, struct candidate *candidate)
{
    candidate->offers += candidate->offers < DOUBLINGS_MAX;
    candidate->steady_ns = 0;
    preference_hand_over(preference, candidate->id, false);
    effects_report(preference->out, ENGINE_EVENT_LEAD_RETURNS, candidate->id, 0);
}

/* Returns how long this node waits to hear from a leader of lower rank, before it runs for
 * leader itself. When this node's link fails or comes back, it may hear a quorum but not the
 * leader for a heartbeat. Without the wait, it would then take the lead too early. */
static uint64_t preference_listen_ns(const struct preference *preference)
{
    bool is_waiting = preference->leader != 0 &&
                      preference_rank_of(preference, preference->leader) < preference->rank;

    return is_waiting ? 2 * preference->view->heartbeat_ns : 0;
}

void preference_tick(struct preference *preference)
{
    const struct view *view = preference->view;
    const struct roster *roster = &view->metadata.roster;
    uint32_t voters = roster_set(roster, ROSTER_VOTER);
    enum engine_rank best_rank = preference->rank;
    struct candidate *best = NULL;
    struct decree_status status;
    uint64_t yield_ns = 0;

    decree_paxos_status(preference->log->paxos, &status);
    if (status.leader != 0 && status.leader != preference->leader)
        preference_note_leader(preference, status.leader);
    if (status.leader != 0 && status.leader != view->self &&
        ballot_compare(preference->chosen_at, status.leader_ballot) < 0)
        preference->is_chosen = false;
    for (uint32_t i = 0; i < roster->count; i++) {
        struct candidate *candidate = preference_candidate(preference, roster->members[i].id);
        enum engine_rank rank = preference_rank_of(preference, roster->members[i].id);

        if (candidate == NULL || (voters >> i & 1) == 0 || rank <= preference->rank)
            continue;
        preference_watch(preference, candidate);
        if (preference->rank == ENGINE_RANK_LAST)
            yield_ns = 2 * view->election_ns;
        else if (candidate->id != preference->leader && candidate->losses <= 1 &&
                 peers_progress(preference->peers, candidate->id).heard)
            yield_ns = YIELD_HEARTBEATS * view->heartbeat_ns;
        if (rank > best_rank && preference_is_ready(preference, candidate))
            best = candidate, best_rank = rank;
    }
    paxos_set_reluctance(preference->log->paxos, yield_ns + preference_listen_ns(preference));
    if (best != NULL && status.leading && (roster->flags & ROSTER_MOVING) == 0)
        preference_offer(preference, best);
}

static void preference_let_rest(struct preference *preference, decree_node_id id)
{
    struct candidate *candidate = preference_candidate(preference, id);

    if (candidate != NULL && preference_rank_of(preference, id) > preference->rank)
        candidate->rests_until_ns = preference->view->now_ns +
                                    REST_ELECTIONS * preference->view->election_ns;
}

bool preference_choose_own_lead(struct preference *preference)
{
    struct decree_status status;

    decree_paxos_status(preference->log->paxos, &status);
    preference->is_chosen = true;
    preference->chosen_at = ballot_compare(status.promised, status.leader_ballot) < 0
                                ? status.leader_ballot
                                : status.promised;
    return preference->view->now_ns >= preference->handing_until_ns;
}

void preference_keep_lead(struct preference *preference)
{
    (void)preference_choose_own_lead(preference);
    for (uint32_t i = 0; i < preference->peers->count; i++)
        preference_let_rest(preference, preference->peers->all[i].id);
}

void preference_on_hand_over(struct preference *preference, decree_node_id from, bool is_requested)
{
    if (is_requested)
        preference_keep_lead(preference);
    else
        preference_let_rest(preference, from);
}
