/* SPDX-License-Identifier: MIT */
/* membership.h -- the members that vote, and how many of them are enough.
 *
 * A member's index is its place in the array of ids, from 0. A set of members is a bit mask by index,
 * so a repeated vote counts once:
 *
 *     ids      [ 7 | 3 | 9 ]
 *     a set      1   0   1       the members 7 and 9
 *
 * A learner is a member without a vote, and counts in no quorum. With n voters, the quorums are:
 *
 *     prepare quorum   q1 voters: their promises complete phase 1
 *     vote quorum      q2 voters: their votes choose a value
 *     read quorum      n - q1 + 1 voters: while none of them has promised a higher ballot, no
 *                      higher ballot can be adopted
 *
 * q1 + q2 > n, so every vote quorum shares a member with every prepare quorum (Howard, Malkhi,
 * Spiegelman: Flexible Paxos, 2016). Every read quorum also shares one with every prepare quorum.
 *
 * A protocol never uses these sizes directly: it collects a set, and asks the functions below whether
 * that is a quorum. The struct has no pointers, so a protocol can keep copies for several configurations.
 */
#ifndef DECREE_BASE_MEMBERSHIP_H
#define DECREE_BASE_MEMBERSHIP_H

#include <decree/paxos.h>

struct membership {
    decree_node_id ids[DECREE_MEMBERS_MAX];
    uint32_t count;
    uint32_t self; /* index of this node; DECREE_MEMBERS_MAX if it is no member */
    uint32_t voters;
    uint32_t prepare_quorum, vote_quorum;
};

/* Returns false unless there are 1 to DECREE_MEMBERS_MAX ids, none of them 0 or repeated, and self
 * is one of them. */
bool membership_init(struct membership *members, const decree_node_id *ids, uint32_t count,
                     decree_node_id self);

/* Makes the members in the bit mask `learners` learners, and all other members voters. */
static inline void membership_set_learners(struct membership *members, uint32_t learners)
{
    members->voters = ((1u << members->count) - 1) & ~learners;
}

/* Sets the sizes of the quorums; 0 stands for a majority. Returns false if a vote quorum might miss
 * a prepare quorum, or if a size exceeds the number of voters. */
bool membership_set_quorums(struct membership *members, uint32_t prepare_quorum,
                            uint32_t vote_quorum);

bool membership_is_prepare_quorum(const struct membership *members, uint32_t set);
bool membership_is_read_quorum(const struct membership *members, uint32_t set);

static inline uint32_t membership_size(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

static inline bool membership_is_vote_quorum(const struct membership *members, uint32_t set)
{
    return membership_size(set & members->voters) >= members->vote_quorum;
}

/* Returns true if this node has a vote. */
static inline bool membership_votes(const struct membership *members)
{
    return (members->voters & (1u << members->self)) != 0;
}

/* Returns the index of a member, or DECREE_MEMBERS_MAX if the node is not one. */
static inline uint32_t membership_index(const struct membership *members, decree_node_id node)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (members->ids[i] == node)
            return i;
    return DECREE_MEMBERS_MAX;
}

static inline bool membership_has(const struct membership *members, decree_node_id node)
{
    return membership_index(members, node) != DECREE_MEMBERS_MAX;
}

static inline decree_node_id membership_self(const struct membership *members)
{
    return members->ids[members->self];
}

/* These two return bit masks by member index: of all members, and of all members but this node. */
static inline uint32_t membership_all(const struct membership *members)
{
    return (1u << members->count) - 1;
}

static inline uint32_t membership_others(const struct membership *members)
{
    return membership_all(members) & ~(1u << members->self);
}

#endif
