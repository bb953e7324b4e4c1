/* SPDX-License-Identifier: MIT */
/* abstention.c -- a damaged member stops voting, so that its peers can go on; see abstention.h. */
#include "abstention.h"

/* A damaged member waits this many election timeouts before it regards its peers as stuck, and
 * stops voting. Until then, a state or a repair may still arrive. */
#define STUCK_ELECTIONS 2u

void abstention_on_lack(struct abstention *abstention, decree_node_id peer)
{
    struct lacking *lacking = &abstention->lacking[roster_seat(peer) - 1];
    decree_slot applied = peers_progress(abstention->peers, peer).applied;

    if (lacking->peer != peer || lacking->applied != applied)
        *lacking = (struct lacking){peer, applied, abstention->view->now_ns};
}

static bool is_stuck(const struct abstention *abstention, decree_node_id peer)
{
    const struct lacking *lacking = &abstention->lacking[roster_seat(peer) - 1];
    struct engine_progress progress = peers_progress(abstention->peers, peer);
    const struct view *view = abstention->view;

    return lacking->peer == peer && progress.heard && !progress.in_doubt &&
           progress.applied == lacking->applied && progress.applied < view->applied &&
           view->now_ns - lacking->since_ns >= STUCK_ELECTIONS * view->election_ns;
}

decree_node_id abstention_turn(struct abstention *abstention, bool is_damaged)
{
    const struct membership *members = &abstention->view->configured;
    bool was_on = abstention->is_on;
    decree_node_id peer = 0;
    uint32_t stuck = 0;

    for (uint32_t i = 0; is_damaged && i < members->count; i++) {
        if (is_stuck(abstention, members->ids[i])) {
            stuck |= 1u << i;
            peer = members->ids[i];
        }
    }
    abstention->is_on = stuck != 0 && membership_is_prepare_quorum(members, stuck) &&
                        membership_is_vote_quorum(members, stuck);
    return abstention->is_on && !was_on ? peer : 0;
}
