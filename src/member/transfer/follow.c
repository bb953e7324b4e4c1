/* SPDX-License-Identifier: MIT */
/* follow.c -- fetches decided slots from peers that the core cannot ask; see follow.h. */
#include "follow.h"

/* The time between two requests for the same slot doubles at most this many times. */
#define FOLLOW_DOUBLINGS_MAX 4u

void follow_on_decision(struct follow *follow, const struct decree_message *message)
{
    const struct view *view = follow->view;

    if (message->pvalue_count == 0 ||
        view_needs_base(view, view->self, view->lacks_base, view->applied + 1) ||
        !log_core_take_over(follow->log, DECREE_EVENT_LEARN, message->pvalues,
                            message->pvalue_count))
        return;
    follow->answered = true;
    follow->out->wants |= WANT_TURN;
}

static bool follow_can_ask(const struct follow *follow, const struct peer *peer)
{
    return peers_is_partner(follow->peers, peer) && peer->applied > follow->view->applied &&
           (!view_takes_part(follow->view) ||
            !membership_has(&follow->view->configured, peer->id)) &&
           peers_progress(follow->peers, peer->id).heard;
}

/* Chooses the peer to ask for slots. The choice stays the same as long as that peer answers.
 * Returns NULL if no peer is ahead. */
static const struct peer *follow_choose(struct follow *follow, bool repeats)
{
    for (uint32_t i = 0; i < follow->peers->count; i++) {
        uint32_t turn = (follow->turn + i + (repeats ? 1 : 0)) % follow->peers->count;

        if (follow_can_ask(follow, &follow->peers->all[turn])) {
            follow->turn = turn;
            return &follow->peers->all[turn];
        }
    }
    return NULL;
}

void follow_turn(struct follow *follow)
{
    decree_slot first = follow->view->applied + 1;
    bool repeats = first == follow->asked;
    const struct peer *peer;

    if ((repeats || !follow->answered) && follow->view->now_ns < follow->again_ns)
        return;
    peer = follow_choose(follow, repeats);
    if (peer == NULL)
        return;
    if (!repeats)
        follow->doublings = 0;
    else if (follow->doublings < FOLLOW_DOUBLINGS_MAX)
        follow->doublings++;
    follow->asked = first;
    follow->answered = false;
    follow->again_ns = follow->view->now_ns + (follow->view->heartbeat_ns << follow->doublings);
    effects_send(follow->out, (struct peer_letter){.protocol = PEER_PAXOS,
                                                   .u.paxos = {.type = DECREE_CATCH_UP,
                                                               .to = peer->id,
                                                               .slot = first,
                                                               .last = INT64_MAX,
                                                               .decided = first - 1,
                                                               .count = repeats}});
}
