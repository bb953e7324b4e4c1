/* SPDX-License-Identifier: MIT */
/* lead_spread.h -- spreads the leaders of the groups evenly over the processes. It does no I/O. Safety never depends on it.
 *
 * Each process reports how many groups it leads (bundle.h). Once in each election timeout (a "round"), it asks
 * some of its groups to hand over to a member whose process leads at least two groups fewer. Each such move
 * lowers the sum of the squares of all these counts, so the moves come to an end.
 *
 * These rules prevent flapping:
 *
 *  1. Several processes may hand leads to the same process at once. So in a round, each hands over only the
 *     difference of the two counts, divided by the number of processes.
 *  2. A process gets leads only after it has run for three election timeouts. That time doubles whenever it
 *     goes down again.
 *  3. A process asks the same group at most once in 60 election timeouts, whether the hand-over has succeeded or not.
 *  4. If a process gives up a lead for another reason, for example before a planned stop, it takes no leads for
 *     60 election timeouts.
 *
 * Each group says which of its members may take over (group_lead.h). A group whose leader may not move is still
 * included in the counts.
 */
#ifndef DECREE_GROUPS_LEAD_SPREAD_H
#define DECREE_GROUPS_LEAD_SPREAD_H

#include "shared_links.h"

struct lead_spread {
    uint64_t round_ns; /* the time at which leaders are next rebalanced */
    /* The process accepts no leadership of further groups until this time (rule 4 above). */
    uint64_t declines_until_ns;
};

/* Chooses the groups whose leaders should hand over, and sets local->successor for each. Call it
 * once in a heartbeat. is_well says that this process can write to its disk, and is not about to
 * stop. */
void lead_spread_tick(struct lead_spread *spread, struct shared_links *links, bool is_well,
                      uint64_t now_ns);

/* Makes the process decline the leadership of further groups for a while (rule 4). Call it when a
 * group has given up its lead although lead_spread_tick() has not asked for that. */
void lead_spread_decline(struct lead_spread *spread, struct shared_links *links, uint64_t now_ns);

/* Records whether the group's member in this process is the leader, and updates the number of
 * groups that the process leads. */
void lead_spread_count(struct shared_links *links, struct local_group *local, bool leads);

#endif
