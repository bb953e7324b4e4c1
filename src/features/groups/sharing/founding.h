/* SPDX-License-Identifier: MIT */
/* founding.h -- decides whether a founder of a group may take part, although its process may have lost a disk. It does no I/O.
 *
 * THE PROBLEM. n1 and n2 make a group while n3 is down. Then n1 loses its disk. n1 and n3 now have nothing
 * of the group, and are a quorum. They would found the group anew, and the commands at n2 would be lost.
 *
 * THE RULES apply to a founder until the group's agreed list of members (the roster) has the id of
 * the founder's data directory. Such a roster is safe: it was decided under these rules, or by a
 * quorum without this founder. The rules restrict all messages except greetings, in which two
 * members check each other's cluster and data directory (peers.h).
 *
 *  1. The founder talks to a member only after that member's process has durably noted the random
 *     number that identifies the founder's disk (disk_notes.h). So every process that has seen a
 *     vote from a disk will notice if that disk is replaced.
 *  2. If the founder's process may have lost a disk, the founder talks to nobody
 *     until every other member has cleared it. A member does that in one of three ways:
 *       - Its process has sent a census, a Bloom filter of the groups on its disk, and none of the
 *         filters received so far has this group.
 *       - Its process has answered an inquiry (housekeeping.h): the group is not on its disk.
 *       - It runs the group, and has accepted this founder's greeting.
 *  3. The founder talks to nobody until its process, with the current disk, has met the process of
 *     every other member. Those include all that have seen a vote from a lost disk.
 *
 * When the engine starts, it waits half an election timeout for members that do not answer
 * (rollback_check.h). That is long enough for all running processes to report which disks they have noted,
 * even if they have not opened the group.
 *
 * These rules take the place of the engine's own wait for all founders, so a process that has met the
 * others makes further groups while one of them is down. An old copy of a whole disk has the right number,
 * and escapes them. Two groups that arise so get different identities before their first commands, and
 * never merge (engine_founding.h).
 */
#ifndef DECREE_GROUPS_FOUNDING_H
#define DECREE_GROUPS_FOUNDING_H

#include "shared_links.h"

struct founding {
    /* This member is a founder, and the agreed list of members does not have the id of its data
     * directory yet. So that list cannot show whether the founder has had an earlier directory. The
     * founder must first show in another way that it has not lost the group's data. */
    bool is_unproved;
    /* The founder may send and receive only greetings until it has heard from this member. It is 0
     * if the founder waits for nobody. */
    decree_node_id waits_for;
};

/* Finds out whether this process's member of the group `local` is a founder that must still wait
 * before it exchanges votes, and for whom it waits. `roster` is the latest list of members that it
 * has. */
struct founding founding_judge(const struct local_group *local, const struct roster *roster);

/* Returns true if the founder may exchange more than greetings with the peer on this route. `route`
 * may be NULL. */
bool founding_admits(struct founding founding, const struct route *route);

#endif
