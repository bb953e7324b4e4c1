/* SPDX-License-Identifier: MIT */
/* abilities.h -- tracks which members can load a checkpoint.
 *
 * To "cut" a journal is to delete the records that a checkpoint replaces. A member that lacks those records can then only
 * catch up by loading a checkpoint. So a node cuts its journal only when every member has said that it can load one.
 * A member cannot if its state machine lacks load_begin.
 *
 * Once the cluster has its identity, a silent member does not delay the cut in two cases:
 *
 *     - It has never started. It has no votes, and will begin with a checkpoint, like an added member.
 *     - Some peer has a checkpoint already. That peer must have heard from the members that this node has missed.
 *
 * Each heartbeat says what its sender can do; see struct peer_extra.
 */
#ifndef DECREE_MEMBER_ABILITIES_H
#define DECREE_MEMBER_ABILITIES_H

#include "peers.h"

/* Each set of members in this struct is a bit mask; see roster_seat_bit(). */
struct abilities {
    const struct view *view;
    struct effects *out;

    uint32_t loading; /* the members that can load a checkpoint, including this one */
    uint32_t unable;  /* the peers that cannot load one */
    bool peer_has_checkpoint;
};

/* Notes what a heartbeat says about its sender's abilities. */
void abilities_on_heartbeat(struct abilities *abilities, decree_node_id from,
                            struct peer_extra extra);

/* Returns true if the journal may delete records that a checkpoint replaces, from now on. The
 * journal remembers this permission. */
bool abilities_permit_cut(const struct abilities *abilities);

/* Returns true if the first checkpoint should wait although abilities_permit_cut() has allowed it,
 * because a member that came later cannot load one. */
bool abilities_delay_cut(const struct abilities *abilities);

#endif
