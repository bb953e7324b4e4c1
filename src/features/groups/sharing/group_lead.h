/* SPDX-License-Identifier: MIT */
/* group_lead.h -- a group's part in the spreading of leaders (lead_spread.h). It is pure.
 *
 * A leader may hand over to a voter that has caught up, has the leader's rank, and has not given way lately. It stays if
 * somebody has chosen it, and while the members change.
 */
#ifndef DECREE_GROUPS_GROUP_LEAD_H
#define DECREE_GROUPS_GROUP_LEAD_H

#include "engine.h"
#include "sharing.h"

struct group_lead {
    uint64_t publish_ns;      /* the process learns of the group's lead again at this time */
    decree_node_id successor; /* the process has asked for a hand-over to this member; 0: none */
    bool hands_over;          /* in this turn, and for that reason */
};

/* At the beginning of a turn of a group that is awake: carries out the wish of the process, if it is still right. */
void group_lead_begin_turn(struct group_lead *lead, struct engine *engine,
                           const struct tenant *tenant);

/* The engine sends this message. Without the lock. */
void group_lead_on_send(const struct group_lead *lead, struct sharing *sharing,
                        const struct engine *engine, const struct peer_message *message);

/* At the end of such a turn, without the lock: tells the process whether the group leads, and who could take over. */
void group_lead_end_turn(struct group_lead *lead, struct sharing *sharing,
                         const struct engine *engine, struct tenant *tenant, bool falls_asleep,
                         uint64_t now_ns);

#endif
