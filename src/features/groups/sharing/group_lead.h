/* SPDX-License-Identifier: MIT */
/* group_lead.h -- a group's part in the spreading of leaders (lead_spread.h). It does no I/O.
 *
 * A leader may hand over to a voter that has caught up, has the same priority for leading (`rank`
 * in preference.h), and has not given up the lead recently. A leader does not hand over while the
 * members are changing, or if a user has asked for this very member to lead. */
#ifndef DECREE_GROUPS_GROUP_LEAD_H
#define DECREE_GROUPS_GROUP_LEAD_H

#include "engine.h"
#include "sharing.h"

struct group_lead {
    /* the time at which the group next tells its process whether it leads */
    uint64_t publish_ns;
    /* The process has asked the group to hand its leadership to this member. 0 means that it has
     * not asked. */
    decree_node_id successor;
    /* In the group's present turn, its member hands over the leadership because the local process
     * has asked for that (lead_spread.h). */
    bool hands_over;
};

/* Starts the hand-over of the leadership that the process has asked for, if it is still allowed.
 * Call it at the beginning of each turn in which the group is awake. */
void group_lead_begin_turn(struct group_lead *lead, struct engine *engine,
                           const struct local_group *local);

/* Call this for each message that the engine sends. The caller must not hold sharing_lock(). */
void group_lead_on_send(const struct group_lead *lead, struct sharing *sharing,
                        const struct engine *engine, const struct peer_message *message);

/* Reports to the process whether its member is the group's leader, and who could take over. Call it
 * at the end of each turn in which the group is awake. The caller must not hold sharing_lock(). */
void group_lead_end_turn(struct group_lead *lead, struct sharing *sharing,
                         const struct engine *engine, struct local_group *local, bool falls_asleep,
                         uint64_t now_ns);

#endif
