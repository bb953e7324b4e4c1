/* SPDX-License-Identifier: MIT */
/* engine_repair.h -- a node that has lost records is in doubt: it may have forgotten promises and votes, so it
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
 * The registers do their part in register/register_members.h. Only the files of the engine include this one.
 */
#ifndef DECREE_NODE_ENGINE_REPAIR_H
#define DECREE_NODE_ENGINE_REPAIR_H

#include "engine_members.h"
#include "repair.h"
#include "salvaged_votes.h"

#define SURVEY_SLOTS 1024u /* in one page */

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

struct engine_repair {
    struct salvaged_votes salvaged;
    struct survey survey;
    uint64_t identity;          /* of a recovered cluster, once its roster is decided */
    enum engine_event_type end; /* how the doubt ends ... */
    decree_lsn end_lsn;         /* ... when this record is durable; 0: not known yet */
    uint64_t reported_ns;
    decree_slot searched; /* recovery: no salvaged configuration below it is still to come */
};

/* Errors: NOMEM. */
int repair_open(struct engine *engine);
void repair_close(struct engine *engine);
void repair_turn(struct engine *engine);
bool repair_wants_renewal(const struct engine *engine);

/* Returns false if the node lacks the beginning of the log, or was never up to date. */
bool repair_can_recover(const struct engine *engine);

/* Recovery: decides a slot that has no vote left. Returns false if there is no room now. */
bool repair_fill_slot(struct engine *engine, decree_slot slot);

/* ---- engine_survey.c ---- */

void survey_on_ask(struct engine *engine, const struct decree_message *message);
void survey_on_answer(struct engine *engine, const struct decree_message *message);
void survey_turn(struct engine *engine);
void survey_release(struct survey *survey);

/* Steps the core with one pvalue: LEARN or ADOPT. Returns false if there is no room now. */
bool survey_step(struct engine *engine, enum decree_event_type type,
                 const struct decree_pvalue *pvalue);

#endif
