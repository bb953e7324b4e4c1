/* SPDX-License-Identifier: MIT */
/* founding.h -- decides whether a founder of a group may take part, although its process may have lost a disk. It is pure.
 *
 * THE PROBLEM. n1 and n2 make a group while n3 is down, and n1 loses its disk. n1 and n3 now have nothing of the group, and
 * are a quorum. They would found it anew, and its commands at n2 would be lost.
 *
 * THE RULES concern a founder until a roster names its directory. That roster was decided with these rules, or by a quorum
 * without this founder. Greetings always pass; the rules are about all other messages.
 *
 *  1. The founder works with a member only after that member's process has durably noted this disk (disk_notes.h). So each
 *     process that has seen a vote of a lost disk can expose the next one.
 *  2. If the process is in doubt, the founder works with nobody until every other member has cleared it, in one of three ways:
 *       - That process has given its census, and the group is in no census.
 *       - It has answered an inquiry: it does not have the group on its disk (group_clerk.h).
 *       - It runs the group, and has recognised this member (peers.h).
 *  3. With the option waits_for_founders, it works with nobody until this disk has met the process of every other member. A
 *     new disk has then met each process that has seen a vote of the lost one.
 *
 * A start of the engine waits half an election timeout for members that do not answer (marks.h). In that time all processes
 * that run have reported what they have noted, whether they have opened the group or not.
 *
 * WITHOUT RULE 3, a new disk looks like that of a new cluster while no process runs that knows of the lost one. The group may
 * then be founded twice. The two have different identities before their first commands, so they never merge (engine_founding.h).
 * A process of release 0.3.0 notes no disks, so only its open groups expose a lost one.
 */
#ifndef DECREE_GROUPS_FOUNDING_H
#define DECREE_GROUPS_FOUNDING_H

#include "shared_links.h"

struct founding {
    /* This member is a founder whose directory no roster names yet, so the rules in the head of
     * this file apply to it. */
    bool is_unproved;
    /* This is a member whose answer the founder still waits for, by rule 2 or 3 above. It is 0 if
     * there is none. */
    decree_node_id waits_for;
};

/* Applies the rules in the head of this file to a group (`tenant`). `roster` is the latest one that its member has. */
struct founding founding_judge(const struct tenant *tenant, const struct roster *roster);

/* Returns true if messages other than greetings may pass on this route, which may be NULL. */
bool founding_admits(struct founding founding, const struct route *route);

#endif
