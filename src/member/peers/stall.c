/* SPDX-License-Identifier: MIT */
/* stall.c -- notices that commands cannot be decided; see stall.h. */
#include "stall.h"

#include "ballot.h"
#include "give_way.h"
#include "repair.h"

#define STALL_NS (STALL_SECONDS * UINT64_C(1000000000))

static void stall_clock_tick(struct stall_clock *clock, bool waits, uint64_t progress,
                             uint64_t now_ns)
{
    if (!waits)
        clock->since_ns = 0;
    else if (clock->since_ns == 0 || progress != clock->progress)
        *clock = (struct stall_clock){progress, now_ns};
}

static bool stall_clock_has_run_out(struct stall_clock clock, uint64_t progress, uint64_t now_ns)
{
    return clock.since_ns != 0 && progress == clock.progress && now_ns - clock.since_ns >= STALL_NS;
}

static uint64_t stall_completed(const struct stall *stall)
{
    return stall->log->proposals_made - stall->log->proposals_open;
}

/* Returns true if this node has voted for the next slot, and waits for its decision. A vote for an
 * earlier leader does not count, because the present leader may have proposed nothing for that
 * slot. */
static bool stall_has_open_vote(const struct stall *stall, const struct decree_status *status)
{
    const struct decree_pvalue *vote = paxos_vote(stall->log->paxos, status->decided + 1);

    return vote != NULL &&
           (status->leader == 0 || ballot_equal(vote->ballot, status->leader_ballot));
}

/* Returns true if too few voters could vote for the next slot. An acceptor votes only within half
 * of its log's capacity beyond the last slot that it has applied. */
static bool stall_lacks_voters(const struct stall *stall)
{
    const struct membership *members = &stall->view->configured;
    uint32_t window = paxos_config(stall->log->paxos)->log_slots_max / 2, able = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        struct engine_progress progress = peers_progress(stall->peers, members->ids[i]);

        if (progress.heard && progress.applied + window > stall->view->applied)
            able |= 1u << i;
    }
    return !membership_is_vote_quorum(members, able);
}

/* Returns true if a stall continues under a new leader. That is, the former leader has resigned
 * for lack of progress, and the new one has decided no slot either. */
static bool stall_is_inherited(const struct stall *stall)
{
    const struct view *view = stall->view;

    return stall->slots.since_ns != 0 && view->applied == stall->applied_at_change &&
           view->now_ns - stall->slots.since_ns >= 2 * view->heartbeat_ns &&
           paxos_has_given_way(stall->log->paxos, stall->former_leader);
}

static bool stall_has_stuck_slots(const struct stall *stall)
{
    return stall_clock_has_run_out(stall->slots, stall->view->applied, stall->view->now_ns) ||
           stall_is_inherited(stall);
}

static void stall_note_leader(struct stall *stall, decree_node_id leader)
{
    if (leader == 0 || leader == stall->leader)
        return;
    stall->former_leader = stall->leader;
    stall->leader = leader;
    stall->applied_at_change = stall->view->applied;
}

void stall_tick(struct stall *stall)
{
    const struct view *view = stall->view;
    bool was_announced = stall->is_announced;
    struct decree_status status;

    decree_paxos_status(stall->log->paxos, &status);
    stall_note_leader(stall, status.leader);
    stall_clock_tick(&stall->proposals, stall->log->proposals_open > 0, stall_completed(stall),
                     view->now_ns);
    stall_clock_tick(&stall->slots,
                     stall_has_open_vote(stall, &status) ||
                         (status.leading && stall_lacks_voters(stall)),
                     view->applied, view->now_ns);
    stall_clock_tick(&stall->syncs, stall->log->sync_asked > stall->log->persisted,
                     stall->log->persisted, view->now_ns);
    stall->is_announced = status.leading && stall_has_stuck_slots(stall);
    if (stall->is_announced != was_announced)
        stall->out->wants |= WANT_GREETINGS;
}

bool stall_is_on(const struct stall *stall)
{
    const struct view *view = stall->view;
    struct decree_status status;
    const struct peer *leader;

    decree_paxos_status(stall->log->paxos, &status);
    leader = peers_find(stall->peers, status.leader);
    return stall_clock_has_run_out(stall->proposals, stall_completed(stall), view->now_ns) ||
           stall_has_stuck_slots(stall) ||
           (leader != NULL && leader->greeting.is_stalled &&
            leader->greeting.applied >= view->applied);
}

struct write_facts stall_facts(const struct stall *stall)
{
    const struct log_core *log = stall->log;
    struct decree_status status;

    decree_paxos_status(log->paxos, &status);
    if (status.leader != 0 && paxos_has_booted(log->paxos) && !stall_is_on(stall))
        return (struct write_facts){};
    return (struct write_facts){
        .is_stalled = true,
        .is_founding = stall->view->lacks_founders,
        .awaits_disk = stall_clock_has_run_out(stall->syncs, log->persisted, stall->view->now_ns),
        .lacks_quorum = stall->view->has_roster && stall_lacks_voters(stall),
        .lacks_leader = status.leader == 0};
}
