/* SPDX-License-Identifier: MIT */
/* member_repair.h -- repairs a node that has lost records.
 *
 * Such a node needs repair: it may have forgotten promises and votes, so it gives no new ones. It
 * learns decisions like a learner, under a new incarnation. It is repaired by a survey or by a renewal,
 * whichever is complete first.
 *
 * A SURVEY needs all members, but no leader, so it also works when all are damaged. The node asks all members for
 * their promises and votes, including those in their damaged journals. It adopts the highest promise, and in each slot
 * the vote with the highest ballot. That is safe for these reasons:
 *
 *   - Quorums have at least two members. So each promise or vote that has counted also exists at another member, and
 *     the node ends up with at least what it had.
 *   - Adopting a vote that the node never gave does no harm. A leader has proposed that value, so it is safe in its
 *     ballot, and only a p2b counts towards a decision.
 *
 * If a slot was decided before the survey asked, the adopted vote is the decision. If no member has a vote left for
 * such a slot, the node stays unrepaired.
 *
 * A RENEWAL needs a leader, but not all members. The leader notes the loss in the roster, and begins a change of voters
 * (a "move") in which the voters stay the same. After the move, nothing that the node has forgotten matters any more: all
 * slots of the earlier configurations are decided, and the earlier eras of the side core are fenced off. When the node has
 * applied the end of the move, it promises the ballot in which that end was decided. So it votes for no leader of the past.
 *
 * A RECOVERY makes a new cluster of one node. It is a survey of that node alone, which takes every vote as
 * decided, and then decides a roster with a new identity. That command has no incarnation, and its sequence is the LEAP:
 * how far the machine moves its counters, so that it uses no number of a lost command again (recovery_command in
 * machine_exchange.h). Commit f139f9e3 is the first that writes a leap above 0, and earlier ones ignore it.
 *
 * side_core.h says what the side core does meanwhile.
 */
#ifndef DECREE_MEMBER_REPAIR_H
#define DECREE_MEMBER_REPAIR_H

#include "peers.h"

/* One answer to a damaged member has the votes of at most this many slots. */
#define SURVEY_SLOTS 1024u

struct salvaged_votes { /* what the intact records of a damaged journal show */
    struct decree_pvalue *votes;
    size_t count, capacity;
    struct decree_ballot promised;
    /* All slots up to this one are decided. The deciding votes may be among the lost ones. */
    decree_slot decided;
    decree_slot last;
};

enum survey_state {
    /* The members are asked how far their promises, decisions and votes go. */
    SURVEY_BOUNDS = 1,
    /* The members are asked for their votes, page by page. */
    SURVEY_VOTES,
    SURVEY_COMPLETE
};

/* The progress of asking all members for their votes. It is all zero before that begins. */
struct survey {
    enum survey_state state;
    uint64_t epoch; /* the epoch of the roster whose members are asked */
    struct decree_ballot promised;
    decree_slot decided, last;
    /* For each member that has lost records too, the last slot of its damaged journal. It is 0 for
     * the other members. */
    decree_slot damaged_last[DECREE_MEMBERS_MAX];
    decree_slot next;    /* the first slot that is not repaired yet */
    decree_slot missing; /* a slot in which no member has a vote left, or 0 */

    uint64_t question; /* the number of the open question, or 0 */
    uint32_t waiting;  /* the set of members that have not answered */
    uint32_t sendings;
    uint64_t again_ns;
    /* At least one member has applied the slots up to this one, and so reports no votes for
     * them. */
    decree_slot ahead;
    decree_slot first, end; /* the range of slots that all answers cover */
    struct decree_pvalue votes[SURVEY_SLOTS];
};

struct repair {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    struct log_core *log;
    struct side_core *side;
    struct prng *prng;
    uint64_t leap; /* of a recovery */

    struct salvaged_votes salvaged;
    struct survey survey;
    /* The event that will report the end of the repair, once that is durable. It is 0 while the
     * repair continues. */
    enum engine_event_type end;
    uint64_t reported_ns;
    struct engine_recovery recovery;
    /* The identity of a recovered cluster, once its roster is decided. */
    uint64_t identity;
    /* A recovery has searched the damaged journal for configurations up to this slot. */
    decree_slot searched;
    struct roster next; /* the roster of the recovered cluster */
};

/* Answers a survey, in which a damaged member asks for this member's promise and votes. Healthy
 * members call this too. `votes` must have room for SURVEY_SLOTS entries. The answer points to that
 * array, and takes no references to the values of the votes. */
struct survey_answer repair_answer(const struct repair *repair, struct survey_ask ask,
                                   struct decree_pvalue *votes);

/* Frees the votes that the repair has collected. */
void repair_release(struct repair *repair);

/* ---- while the node is being repaired or recovered ---- */

/* Call repair_begin() before the first record is restored, and repair_finish() when the end of the
 * repair is durable. */
void repair_begin(struct repair *repair);
void repair_finish(struct repair *repair);

/* These take in the intact records of a damaged journal, for engine_salvage() and
 * engine_salvage_end(). */
[[nodiscard]] int repair_salvage(struct repair *repair, const struct decree_record *record);
void repair_salvage_end(struct repair *repair, decree_slot last_slot);

/* Returns true if this node has enough data to make a new cluster of itself. Returns false if it
 * lacks the beginning of the log, or was never up to date. */
bool repair_can_recover(const struct repair *repair);

void repair_on_answer(struct repair *repair, decree_node_id from,
                      const struct survey_answer *answer);
bool repair_wants_renewal(const struct repair *repair);

/* Advances the repair. Call this in each turn until repair->end is set. */
void repair_turn(struct repair *repair);

#endif
