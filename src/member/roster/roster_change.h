/* SPDX-License-Identifier: MIT */
/* roster_change.h -- computes the next roster, either for a change that an operator asks for, or
 * for a later step of such a change. A "move" is the period in which the new voters copy the
 * side core's data from the former voters. REPLACE and SET take three steps:
 *
 *     roster_change_apply()  adds the new members as joining learners, and marks old voters as leaving
 *     roster_advance()       when the learners have caught up, swaps the voters in one step: a move begins
 *     roster_settle()        when the voters have their copies, drops the removed members
 *
 * ADD of a voter, REMOVE of a voter and PROMOTE begin their move at once. All functions edit a
 * copy of the present roster, in which the caller has already raised the epoch.
 */
#ifndef DECREE_MEMBER_ROSTER_CHANGE_H
#define DECREE_MEMBER_ROSTER_CHANGE_H

#include "prng.h"
#include "roster.h"

enum roster_change_kind {
    ROSTER_ADD = 1, /* adds contacts[0] */
    /* Removes the target. Removing a joining learner also cancels the removal of all leaving
     * voters. */
    ROSTER_REMOVE,
    ROSTER_UPDATE,  /* target gets the address of contacts[0] */
    ROSTER_PROMOTE, /* gives the target a vote */
    /* This replaces the target by contacts[0]. If no contact is given, the new member gets the
     * target's name and address. */
    ROSTER_REPLACE,
    /* The members listed in `contacts` become the voters. A name alone is enough for a present
     * member. */
    ROSTER_SET,
    /* This ends a change of voters although the former voters are lost. Data of the side core that only
     * they had are lost too. */
    ROSTER_SETTLE
};

struct roster_change {
    enum roster_change_kind kind;
    uint64_t target;            /* the public id of the member to change */
    decree_node_id target_id;   /* if not 0, this names the target instead */
    bool learner, auto_promote; /* These apply to ADD. auto_promote implies learner. */
    bool strict;                /* refuse a change that leaves too few running voters */
    /* An ADD is refused if the cluster would then have more learners than this. Learners that
     * will be promoted automatically do not count. 0 means no limit. */
    uint32_t learners_max;
    bool sets_quorums;             /* A SET changes the quorums too. */
    struct roster_quorums quorums; /* the new quorums of a SET */
    uint32_t count;
    struct roster_contact contacts[DECREE_MEMBERS_MAX];
};

/* The reasons to refuse a change. Each row is X(name, text). */
#define ROSTER_REFUSAL_TABLE(X)                                                         \
    X(INVALID, "a name or an address is missing or invalid")                            \
    X(NOT_FOUND, "there is no such member")                                             \
    X(NAME_EXISTS, "another member has this name")                                      \
    X(ADDRESS_EXISTS, "another member has this address")                                \
    X(NO_ADDRESS, "the only member has no address for peers; restart it with one")      \
    X(TOO_MANY, "a cluster has at most 31 members, those that join and leave included") \
    X(TOO_MANY_LEARNERS, "the cluster has as many learners as it may have")             \
    X(NOT_A_LEARNER, "the member is not a learner")                                     \
    X(BEHIND, "the learner has not caught up yet")                                      \
    X(LAST_VOTER, "the last voter cannot be removed")                                   \
    X(NOT_STARTED, "too few of the voters would have been started")                     \
    X(UNHEALTHY, "too few of the voters would be running")                              \
    X(QUORUMS, "the sizes of the quorums do not fit the number of voters")              \
    X(NOT_STUCK, "no change waits for members that do not run")                         \
    X(BUSY, "an earlier change is not complete yet")

enum roster_refusal {
    ROSTER_ACCEPTED = 0,
#define ROSTER_REFUSAL_ENUM(name, text) ROSTER_REFUSED_##name,
    ROSTER_REFUSAL_TABLE(ROSTER_REFUSAL_ENUM)
#undef ROSTER_REFUSAL_ENUM
};

#define ROSTER_TEXT_BYTES 256u

struct roster_outcome {
    enum roster_refusal refusal;
    char text[ROSTER_TEXT_BYTES]; /* explains a refusal to people */
    struct roster_member added;   /* the member that an ADD or a REPLACE has added */
};

/* The health of the members, as one member sees it. In these sets, bit i stands for seat i. */
struct roster_health {
    uint32_t running;   /* These members were heard from lately, and are able to vote. */
    uint32_t caught_up; /* These members run, and have nearly all decisions. */
};

/* Applies an operator's change to the roster `next`. Returns false, with the reason in `outcome`,
 * if the change is refused; `next` is undefined then. */
bool roster_change_apply(struct roster *next, const struct roster_change *change,
                         struct roster_health health, struct prng *prng,
                         struct roster_outcome *outcome);

/* Writes a refusal into `outcome`, and returns false. */
bool roster_refuse(struct roster_outcome *outcome, enum roster_refusal refusal);

/* ---- moves, in which new voters copy from the former ones ---- */

/* Begins a change of voters by recording the present voters and quorums as the former ones. The
 * caller then sets the new ones. No other change of voters may be under way. */
void roster_begin_move(struct roster *next);

/* Makes the joining members voters once they have caught up, and sets the next quorums. Returns
 * false, and changes nothing, if no such step is due. */
bool roster_advance(struct roster *next, struct roster_health health);

/* Returns true if a change of voters cannot end, because too few of the former voters run. */
bool roster_is_stuck(const struct roster *roster, struct roster_health health);

/* Returns the set of former voters that a stuck change waits for, or 0 if it is not stuck. */
uint32_t roster_awaited(const struct roster *roster, struct roster_health health);

void roster_settle(struct roster *next);

/* Converts a set of roster_seat_bit() to a set in which bit i stands for members[i]. */
uint32_t roster_set_of_seats(const struct roster *roster, uint32_t seats);

#endif
