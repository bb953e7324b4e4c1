/* SPDX-License-Identifier: MIT */
/* vote_pause.c -- a damaged member stops voting, so that its peers can go on; see vote_pause.h. */
#include "vote_pause.h"

/* A damaged member waits this many election timeouts before it regards its peers as stuck, and
 * stops voting. Until then, a state or a repair may still arrive. */
#define STUCK_ELECTIONS 2u

void vote_pause_on_lack(struct vote_pause *vote_pause, decree_node_id peer)
{
    struct lacking *lacking = &vote_pause->lacking[roster_seat(peer) - 1];
    decree_slot applied = peers_progress(vote_pause->peers, peer).applied;

    if (lacking->peer != peer || lacking->applied != applied)
        *lacking = (struct lacking){peer, applied, vote_pause->view->now_ns};
}

static bool is_stuck(const struct vote_pause *vote_pause, decree_node_id peer)
{
    const struct lacking *lacking = &vote_pause->lacking[roster_seat(peer) - 1];
    struct engine_progress progress = peers_progress(vote_pause->peers, peer);
    const struct view *view = vote_pause->view;

    return lacking->peer == peer && progress.heard && !progress.needs_repair &&
           progress.applied == lacking->applied && progress.applied < view->applied &&
           view->now_ns - lacking->since_ns >= STUCK_ELECTIONS * view->election_ns;
}

decree_node_id vote_pause_turn(struct vote_pause *vote_pause, bool is_damaged)
{
    const struct membership *members = &vote_pause->view->configured;
    bool was_on = vote_pause->is_on;
    decree_node_id peer = 0;
    uint32_t stuck = 0;

    for (uint32_t i = 0; is_damaged && i < members->count; i++) {
        if (is_stuck(vote_pause, members->ids[i])) {
            stuck |= 1u << i;
            peer = members->ids[i];
        }
    }
    vote_pause->is_on = stuck != 0 && membership_is_prepare_quorum(members, stuck) &&
                        membership_is_vote_quorum(members, stuck);
    return vote_pause->is_on && !was_on ? peer : 0;
}
