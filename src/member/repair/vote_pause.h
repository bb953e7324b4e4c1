/* SPDX-License-Identifier: MIT */
/* vote_pause.h -- lets the peers decide slots again that only a damaged member knows.
 *
 * A member may have a checkpoint of slots whose decisions a power cut has taken from all peers. If its journal is cut and its
 * machine is damaged, it can give neither these slots nor its state. Each of its promises says that the slots are decided, so no
 * leader proposes them, and the peers never get the records with which they could repair the machine.
 *
 * But the peers still have their votes. So while a quorum of them is stuck behind it, the member neither promises nor votes nor
 * answers heartbeats. The quorum then elects a leader of its own, which finds the votes. That is safe, because the peers cannot
 * tell it from a loss of messages.
 */
#ifndef DECREE_MEMBER_VOTE_PAUSE_H
#define DECREE_MEMBER_VOTE_PAUSE_H

#include "peers.h"

/* Describes a peer that has asked for slots which this node's journal has deleted. */
struct lacking {
    decree_node_id peer; /* 0: no peer has asked */
    decree_slot applied;
    uint64_t since_ns;
};

struct vote_pause {
    const struct view *view;
    const struct peers *peers;
    struct lacking lacking[DECREE_MEMBERS_MAX]; /* indexed by seat */
    bool is_on;
};

void vote_pause_on_lack(struct vote_pause *vote_pause, decree_node_id peer);

/* Decides whether this member must stop voting. Call it once in each heartbeat. Returns one of the
 * stuck peers if the member stops voting with this call, and otherwise 0. */
decree_node_id vote_pause_turn(struct vote_pause *vote_pause, bool is_damaged);

#endif
