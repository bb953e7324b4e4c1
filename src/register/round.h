/* SPDX-License-Identifier: MIT */
/* round.h -- one step of Paxos for a register: a question to all members, which is repeated until a
 * quorum has answered.
 *
 *     query    which votes?       --state-->      nothing | chosen | in doubt: help
 *     prepare  promise a ballot   --promise-->    nothing | chosen | in doubt: accept that vote
 *     accept   vote for a value   --accepted-->   chosen
 *     compact  drop old versions  --state-->      done
 *
 * A value is known to be chosen, without a further round, if a member reports it as decided, or if
 * a vote quorum reports votes in the same ballot. Votes inside a run are an exception (run.h). They
 * count only when an accept confirms them, and a prepare that finds one asks about the whole run.
 *
 * HELP. A query may find a vote that may or may not be chosen. The reader then repeats the accept
 * that caused this vote, in the same ballot, to the members that lack the vote. That is only a
 * duplicate of an earlier message, and duplicates do no harm. So the reader ends the doubt without a
 * ballot of its own, and does not disturb a writer that is still at work. The reader begins a ballot
 * itself only if members refuse the accept because they have promised a higher one.
 *
 * DELETION. A deletion is a version like any other (mark.h). A round that finds a chosen deletion
 * goes on to compact all lower versions. It has its outcome only when a vote quorum has dropped them.
 * So nobody learns of a deletion, or appends after it, while a reader can still get a deleted
 * version. The deletion itself stays as the latest version. So an absent member or an old message
 * can bring back only lower versions, which do not count.
 *
 * Every round has a number, so that answers to earlier rounds are ignored. The number contains the
 * incarnation, so answers from before a restart are ignored too. The question goes again to the
 * members that have not answered, after retry_after_ns and then at growing intervals.
 *
 * A refusal ends the round. The operation then pauses for a random time, and begins another round.
 * The pause grows with each refusal, and with the time that rounds take.
 */
#ifndef DECREE_REGISTER_ROUND_H
#define DECREE_REGISTER_ROUND_H

#include "registers_core.h"

enum round_phase {
    ROUND_IDLE = 1,
    ROUND_QUERY,
    ROUND_PREPARE,
    ROUND_ACCEPT,
    ROUND_COMPACT,
    ROUND_PAUSE
};

enum round_outcome {
    ROUND_GOES_ON = 1,
    /* No vote was found, or only a placeholder ("blank" in mark.h), which is then in `best`. So no
     * value was chosen before the round began, and after a prepare none can be chosen in a lower
     * ballot. */
    ROUND_NOTHING,
    ROUND_BLANK,     /* a vote quorum has accepted a placeholder ("blank" in mark.h) */
    ROUND_CHOSEN,    /* the vote in `best` is chosen */
    ROUND_REFUSED,   /* an acceptor has promised a higher ballot */
    ROUND_COMPACTED, /* an acceptor has dropped the version */
    ROUND_DONE,      /* a vote quorum has dropped the old versions */
    ROUND_RESUMED    /* the pause before a retry is over */
};

struct round_vote {
    uint64_t version;
    struct decree_ballot ballot;
    struct decree_register_mark mark;
    struct decree_value *value; /* a reference; NULL: no vote */
    bool decided;
};

/* Returns true if `vote` is a vote for a value. Returns false if it is empty or a blank
 * (mark.h). */
static inline bool round_vote_is_filled(const struct round_vote *vote)
{
    return vote->value != NULL && !mark_is_blank(vote->mark);
}

static inline void round_vote_clear(struct round_vote *vote)
{
    decree_value_unref(vote->value);
    *vote = (struct round_vote){.version = 0};
}

/* Copies a vote, with a reference on its value. */
static inline void round_vote_set(struct round_vote *vote, const struct round_vote *from)
{
    struct round_vote copy = *from;

    decree_value_ref(copy.value);
    round_vote_clear(vote);
    *vote = copy;
}

struct run;

struct round {
    /* This must be the first field. The table finds a round by its number. */
    struct hash_entry entry;
    struct timer_node timer;
    enum round_phase phase;
    uint64_t number, version;
    struct decree_ballot ballot; /* the ballot of a prepare or an accept */
    /* The best vote found so far. In an accept, this is the proposal. */
    struct round_vote best;
    struct run *run;   /* the versions below `best` that are proposed with it, or NULL */
    uint32_t answered; /* members that have answered, as a set */
    uint32_t agreed;   /* members that have voted for best, or have dropped old versions */
    /* The highest cell->first that a member has reported. That member has compacted the versions
     * below it. */
    uint64_t first;
    uint64_t next; /* the lowest version above the round's that a member has a vote for, or 0 */
    /* In a question for the latest version, this is the highest cell->named that a member has
     * reported. It bounds the versions that clients have set explicitly. */
    uint64_t named;
    /* In an accept, this is the ballot in which the version below was chosen, or all zero. */
    struct decree_ballot below;
    uint64_t began_ns;
    uint32_t sendings, refusals;
    uint32_t trips; /* round trips begun, in all rounds of the operation */
    bool stale; /* All answers to this round are ignored. It begins again when its timer expires. */
    /* A member has refused the accept, because it lacks the vote for the version below (run.h). */
    bool unsupported;
    /* This round compacts the versions below the deletion in `best`, and its outcome will be
     * ROUND_CHOSEN. */
    bool deletes;
    /* The round is part of this member's repair. It needs answers from all voters, not just a
     * quorum. Even voters that may have lost records answer such a round. */
    bool repairs;
};

void round_init(struct round *round);
void round_release(struct decree_registers *registers, struct round *round);

/* Asks the members which votes they have for a version. 0 means the latest one. */
void round_query(struct decree_registers *registers, struct cell *cell, struct round *round,
                 uint64_t version);
/* Asks for promises in a new ballot, for one version or, with 0, for all. */
void round_prepare(struct decree_registers *registers, struct cell *cell, struct round *round,
                   uint64_t version);
/* Asks for a version on behalf of a reader. This is a query, or after some refusals a prepare. */
void round_read(struct decree_registers *registers, struct cell *cell, struct round *round,
                uint64_t version);
/* Asks the members to accept a proposal. No other value may ever be proposed for this version in
 * this ballot. `below` is the ballot in which the version below was chosen, or all zero if it is
 * unknown. */
void round_propose(struct decree_registers *registers, struct cell *cell, struct round *round,
                   const struct round_vote *proposal, struct decree_ballot below);
/* Works like round_propose() for a vote without a value (mark.h), in the ballot that the round has
 * just prepared. */
void round_propose_mark(struct decree_registers *registers, struct cell *cell, struct round *round,
                        uint64_t version, struct decree_register_mark mark);
/* Works like round_propose() for consecutive versions in one ballot (run.h). The round takes
 * ownership of `run`. When the outcome is CHOSEN, the versions that are known to be chosen are
 * marked as decided in round->run. */
void round_propose_run(struct decree_registers *registers, struct cell *cell, struct round *round,
                       struct run *run, struct decree_ballot below);
/* Asks the acceptors to drop the versions below `version`. round->best must be a chosen vote for
 * that version or a later one. */
void round_compact(struct decree_registers *registers, struct cell *cell, struct round *round,
                   uint64_t version);
/* Waits before the next round, longer after each refusal. */
void round_pause(struct decree_registers *registers, struct round *round);

/* Makes all rounds under way begin again at the next wake event. The answers given so far do not
 * count. */
void round_restart_all(struct decree_registers *registers);

/* Handles the round's expired timer. */
enum round_outcome round_wake(struct decree_registers *registers, struct cell *cell,
                              struct round *round);
/* Handles an answer that carries the round's number. */
enum round_outcome round_on_answer(struct decree_registers *registers, struct cell *cell,
                                   struct round *round,
                                   const struct decree_register_message *message);

/* Reports the last chosen version of the key to the other members, unless they know it. */
void round_announce(struct decree_registers *registers, struct cell *cell);

#endif
