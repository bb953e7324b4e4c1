/* SPDX-License-Identifier: MIT */
/* lead_spread.h -- spreads the leaders of the groups evenly over the processes. It is pure. Safety never depends on it.
 *
 * Each process reports how many groups it leads (bundle.h). Once in an election timeout, it asks some of its groups to hand over
 * to a member whose process leads at least two fewer. Such a move lowers the sum of the squares of all counts, so the moves end.
 *
 * These rules prevent flapping:
 *
 *  1. Several processes may give to the same one at once. So each gives only its share of the difference in a round.
 *  2. A process gets leads only after it has run for three election timeouts. That time doubles whenever it goes down again.
 *  3. A process asks the same group at most once in 60 election timeouts, whether the hand-over has succeeded or not.
 *  4. A process takes no leads for as long after it has given one up for another reason, as it does before a planned stop.
 *
 * Each group says which of its members may take over (group_lead.h). A lead that may not move still counts.
 */
#ifndef DECREE_GROUPS_LEAD_SPREAD_H
#define DECREE_GROUPS_LEAD_SPREAD_H

#include "shared_links.h"

struct lead_spread {
    uint64_t round_ns; /* the time of the next round */
    /* The process accepts no leadership of further groups until this time (rule 4 above). */
    uint64_t declines_until_ns;
};

/* Chooses the groups whose leaders should hand over, and sets tenant->successor for each. Call it
 * once in a heartbeat. is_well says that this process can write to its disk, and is not about to
 * stop. */
void lead_spread_tick(struct lead_spread *spread, struct shared_links *links, bool is_well,
                      uint64_t now_ns);

/* Makes the process decline leads for a while (rule 4). Call it when a group has given up its lead although
 * lead_spread_tick() has not asked for that. */
void lead_spread_decline(struct lead_spread *spread, struct shared_links *links, uint64_t now_ns);

/* Records whether the group leads, and updates the process's count of leads. */
void lead_spread_count(struct shared_links *links, struct tenant *tenant, bool leads);

#endif
