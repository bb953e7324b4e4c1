/* SPDX-License-Identifier: MIT */
/* follow.h -- fetches decided slots from peers that the Paxos core cannot ask itself.
 *
 * The core talks only to the members of the configuration at its last applied slot. That is not
 * enough for three kinds of node. A newcomer is not in that configuration yet. A member that was
 * away for long may know none of the present members. And the core of a node that has lost
 * records sends nothing.
 *
 * This module sends the catch_up requests for such a node. The present members know the node,
 * and answer as usual.
 */
#ifndef DECREE_MEMBER_FOLLOW_H
#define DECREE_MEMBER_FOLLOW_H

#include "peers.h"

struct follow {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    struct log_core *log;

    decree_slot asked; /* the first slot of the last request */
    uint32_t turn;     /* the index of the peer that got that request */
    uint32_t doublings;
    uint64_t again_ns;
    bool answered;
};

void follow_on_decision(struct follow *follow, const struct decree_message *message);

/* Asks a peer for the missing slots, if that is due. Do not call this while a checkpoint is
 * arriving. */
void follow_turn(struct follow *follow);

#endif
