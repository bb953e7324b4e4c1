/* SPDX-License-Identifier: MIT */
/* founding.h -- decides whether a founder of a group may take part, although its process may have lost a disk. It does no I/O.
 *
 * THE PROBLEM. n1 and n2 make a group while n3 is down. Then n1 loses its disk. n1 and n3 now have nothing
 * of the group, and are a quorum. They would found the group anew, and the commands at n2 would be lost.
 *
 * THE RULES apply to a founder until a roster records its data directory. Such a roster is safe: it was
 * decided under these rules, or by a quorum without this founder. Greetings are always allowed; the rules
 * restrict all other messages.
 *
 *  1. The founder talks to a member only after that member's process has durably noted the founder's disk
 *     (disk_notes.h). So every process that has seen a vote from a disk will notice if that disk is replaced.
 *  2. If the founder's process is in doubt (disk_notes.h), the founder talks to nobody until every other
 *     member has cleared it. A member does that in one of three ways:
 *       - Its process has sent its census, and the group is in no census.
 *       - Its process has answered an inquiry (group_clerk.h): it does not have the group on its disk.
 *       - It runs the group, and has recognised this founder (peers.h).
 *  3. With the option waits_for_founders, the founder talks to nobody until its process, with the current
 *     disk, has met the process of every other member. Those include all that have seen a vote from a lost disk.
 *
 * When the engine starts, it waits half an election timeout for members that do not answer (marks.h). That
 * is long enough for all running processes to report their notes, even if they have not opened the group.
 *
 * WITHOUT RULE 3, a replaced disk goes unnoticed while all processes that knew the lost disk are down. The
 * group may then be founded twice. The two groups get different identities before their first commands, so
 * they never merge (engine_founding.h).
 *
 * A process of release 0.3.0 notes no disks. It can detect a lost disk only through the groups that it has open.
 */
#ifndef DECREE_GROUPS_FOUNDING_H
#define DECREE_GROUPS_FOUNDING_H

#include "shared_links.h"

struct founding {
    /* This member is a founder, and no roster records its data directory yet. So it must first
     * show that it has not lost the group's data. */
    bool is_unproved;
    /* A member that the founder must still hear from before it may take part, or 0 if there is
     * none. */
    decree_node_id waits_for;
};

/* Finds out whether the member of the group `tenant` is a founder that must still wait, and for
 * whom. `roster` is the latest one that the member has. */
struct founding founding_judge(const struct tenant *tenant, const struct roster *roster);

/* Returns true if the founder may exchange more than greetings with the peer on this route. `route`
 * may be NULL. */
bool founding_admits(struct founding founding, const struct route *route);

#endif
