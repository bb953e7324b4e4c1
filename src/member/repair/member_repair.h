/* SPDX-License-Identifier: MIT */
/* member_repair.h -- a node that has lost records is in doubt: it may have forgotten promises and votes, so it
 * gives no new ones. It learns decisions like a learner, under a new incarnation. Its doubt ends in one of two
 * ways, whichever comes first.
 *
 * SURVEY needs all members, but no leader, so it also works when all are damaged. Every promise and vote that
 * has counted is at a second member, because quorums have at least two. The node asks all members for theirs,
 * also for those in their damaged journals. It takes over the highest promise, and in each slot the vote in
 * the highest ballot. So it has at least what it had. A vote that it never gave does no harm: a leader has
 * proposed it, so it is safe in its ballot, and only a p2b counts towards a decision. In a slot that was
 * decided before the question, that vote is the decision. If such a slot has no vote left, the doubt stays.
 *
 * RENEWAL needs a leader, but not all members. The leader notes the doubt in the roster and begins a move among
 * the same voters. Whatever the node has forgotten belongs to earlier configurations, whose slots are all
 * decided then, and to earlier eras of the registers, which are fenced. When it has applied the end of the
 * move, it promises the ballot that has decided it, so that it votes for no leader of the past.
 *
 * RECOVERY makes a new cluster of one node. It is a survey of that node alone, which takes every vote as
 * decided, and then decides a roster with a new identity.
 *
 * The registers do their part in register/register_members.h.
 */
#ifndef DECREE_MEMBER_REPAIR_H
#define DECREE_MEMBER_REPAIR_H

#include "peers.h"

#define SURVEY_SLOTS 1024u /* in one page */

struct salvaged_votes { /* what the whole records of a damaged journal show of the log */
    struct decree_pvalue *votes;
    size_t count, room;
    struct decree_ballot promised;
    decree_slot decided; /* all slots up to it are; the deciding votes may be among the lost ones */
    decree_slot last;
};

enum survey_state {
    SURVEY_BOUNDS = 1, /* the first question: how far do promises, decisions and votes go? */
    SURVEY_VOTES,      /* page by page */
    SURVEY_COMPLETE
};

struct survey { /* all zero: not begun */
    enum survey_state state;
    uint64_t epoch; /* of the roster whose members are asked */
    struct decree_ballot promised;
    decree_slot decided, last;
    decree_slot damaged_last[DECREE_MEMBERS_MAX]; /* of each member in doubt; else 0 */
    decree_slot next;                             /* the first slot that is not taken over yet */
    decree_slot missing;                          /* it has no vote left; 0: none */

    uint64_t question; /* its number; 0: none is open */
    uint32_t waiting;  /* members that have not answered, as a set */
    uint32_t sendings;
    uint64_t again_ns;
    decree_slot ahead;      /* a member has applied up to here, and reports no votes there */
    decree_slot first, end; /* of the slots that all answers cover */
    struct decree_pvalue votes[SURVEY_SLOTS];
};

struct repair {
    const struct view *view;
    struct effects *out;
    const struct peers *peers;
    struct log_core *log;
    struct register_core *registers;
    struct prng *prng;

    struct salvaged_votes salvaged;
    struct survey survey;
    bool repairs_registers;
    enum engine_event_type
        end; /* reports how the doubt ends, once that is durable; 0: it stays for now */
    uint64_t reported_ns;
    struct engine_recovery recovery;
    uint64_t identity;    /* of a recovered cluster, once its roster is decided */
    decree_slot searched; /* recovery: no salvaged configuration below it is still to come */
    struct roster next;   /* of that cluster */
};

/* Any member answers a survey. votes has room for SURVEY_SLOTS; the answer borrows it, and the values. */
struct survey_answer repair_answer(const struct repair *repair, struct survey_ask ask,
                                   struct decree_pvalue *votes);

/* Frees the votes. */
void repair_release(struct repair *repair);

/* ---- while the node is in doubt or recovering ---- */

/* Before the first record, and when the end is durable. */
void repair_begin(struct repair *repair);
void repair_finish(struct repair *repair);

/* As engine_salvage() and engine_salvage_end(). */
int repair_salvage(struct repair *repair, const struct decree_record *record);
void repair_salvage_end(struct repair *repair, decree_slot last_slot);

/* Returns false if the node lacks the beginning of the log, or was never up to date. */
bool repair_can_recover(const struct repair *repair);

void repair_on_answer(struct repair *repair, decree_node_id from,
                      const struct survey_answer *answer);
bool repair_wants_renewal(const struct repair *repair);

/* Until the end is known. */
void repair_turn(struct repair *repair);

#endif
