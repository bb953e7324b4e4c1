/* SPDX-License-Identifier: MIT */
/* operation.h -- defines an operation, which serves a client's request by running rounds (round.h),
 * one after the other, until it has an answer.
 *
 * The requests for one key at this node run as follows:
 *
 *     set without version, compare-and-set,  in the order of arrival. Each starts from the state
 *     delete (the "appends")                 that the one before has left. Sets that wait next to
 *                                            each other are proposed together, as a run.
 *     get without version                    all that wait share the next round. That is safe,
 *                                            because the round begins after all of them arrived.
 *     all others                             at once, and independently
 *
 * Operations on different keys are independent. An operation whose deadline has passed is answered
 * with LOST and dropped. A value that it has proposed may still be chosen, if another proposer finds
 * and completes it. If the operation is part of a run, it is answered but kept, as long as a later
 * set of the run needs it.
 *
 * CONTENDERS. Independent operations of one key can defeat each other's ballots: a promise may count
 * for the whole key (cell.h), and the completion of a run prepares all its versions (run.h). Random
 * pauses separate a few proposers, but they are too short to separate dozens. Therefore operations
 * that were refused several times retry one at a time. The one whose turn it is, even while it
 * pauses, is called the key's contender. The others wait without a timer. So other nodes compete
 * with only one operation of this node.
 *
 * The resolutions of a repair have a separate contender, because they need all voters, and may wait
 * long for one of them.
 */
#ifndef DECREE_REGISTER_OPERATION_H
#define DECREE_REGISTER_OPERATION_H

#include "round.h"

struct asker { /* a request that waits for the operation's answer */
    struct timer_node deadline;
    struct operation *operation;
    struct asker *next, *previous;
    uint64_t name;
};

enum operation_step {
    /* The operation's first round. In it, an append asks for a promise for every version. */
    STEP_FIRST = 1,
    STEP_PEEK, /* An append asks whether the key exists. */
    /* The meaning depends on the operation. An append asks whether the value that it has
     * proposed was chosen. A history asks for one version after the other. A set of a given
     * version asks which version is the latest. */
    STEP_LOOK,
    /* The operation proposes a placeholder vote that marks a version as empty (a "blank" in
     * mark.h). An append does so at the version where its own proposal has failed, after a prepare.
     * A set of a given version does so at the first version that it skips. */
    STEP_SEAL,
    STEP_PROPOSE, /* The operation proposes its own value. */
    /* In this step, a compaction (forget.c) asks the acceptors to drop the old versions. An
     * operation that settles a copied version (resolve.c) asks for the latest version. */
    STEP_LAST
};

/* The functions of one kind of operation. */
struct operation_rules {
    /* Begins the operation's first round. */
    void (*begin)(struct decree_registers *registers, struct operation *operation);
    /* Decides what follows from the outcome of its round. */
    void (*on_outcome)(struct decree_registers *registers, struct operation *operation,
                       enum round_outcome outcome);
    /* This is called when the deadline of the last waiting request has passed. If it is NULL, the
     * operation is dropped. */
    void (*give_up)(struct decree_registers *registers, struct operation *operation);
};

struct operation {
    struct round round; /* This must be the first field. */
    const struct operation_rules *rules;
    struct cell *cell;
    struct operation_list *list;
    struct operation *next, *previous;
    struct asker *askers;
    /* This is NULL for a client's request. Otherwise the operation is a step in copying the keys of
     * other members (copy.h). */
    struct copy *copy;
    enum decree_register_operation kind;
    enum operation_step step;
    uint64_t version, expected;
    uint32_t limit;
    struct decree_value *value;
    struct decree_register_mark mark;
    /* The version at which an append has proposed its value, or 0 if it has not proposed it. */
    uint64_t tried;
    /* The ballot in which an append has proposed its value, if this node held that ballot before
     * the request arrived. Otherwise it is all zero. */
    struct decree_ballot held;
    /* A run is one proposal for several consecutive versions (run.h). An append sets this when it
     * is proposed in a run. An operation that finishes Paxos for an undecided version (resolve.c)
     * has it set if a vote for that version was part of a run. */
    bool in_run;
    /* An append has found that the key exists. */
    bool peeked;
    /* The operation's pause before a retry is over, but another operation on this key retries
     * first. */
    bool waits;
    /* For an append: it has run phase 1 for all versions of the key itself, instead of reusing the
     * ballot of an earlier append. */
    bool fresh;
    struct round_vote seen; /* the latest version that was found */
    uint64_t at;            /* the next version to add to a history */
    struct decree_register_version *found;
    uint32_t found_count, found_room;
    uint64_t found_bytes;
};

/* Takes in a request that has been checked. Errors: NOMEM, and then nothing has changed. */
[[nodiscard]] int operation_add(struct decree_registers *registers, struct cell *cell,
                                const struct decree_register_request *request,
                                const struct operation_rules *rules);

/* Adds a get for which no request waits. If `copy` is not NULL, the get resolves a version for
 * that copy. Otherwise it fetches a version for the catch-up. The operation is counted in
 * registers->open, but the caller must still begin it. Returns NULL if memory runs out. */
struct operation *operation_add_resolution(struct decree_registers *registers, struct cell *cell,
                                           uint64_t version, struct copy *copy,
                                           const struct operation_rules *rules);

/* Returns true if a value has the same bytes as the operation's. */
bool operation_has_bytes(const struct operation *operation, const struct decree_value *value);

/* Returns the error for a reader of a chosen vote: 0 if it has a value, COMPACTED if it is a
 * deletion, and CORRUPT if the value is lost. */
int operation_error_of(const struct round_vote *chosen);

/* Passes the outcome of its round to the operation. */
void operation_on_outcome(struct decree_registers *registers, struct operation *operation,
                          enum round_outcome outcome);

/* Returns the key that a timer belongs to. */
struct cell *operation_cell_of_timer(struct timer_node *timer);
/* Handles an expired timer: that of a round, of an announcement, or of a request's deadline. */
void operation_on_timer(struct decree_registers *registers, struct timer_node *timer);

/* Answers all waiting requests and frees the operation. vote is the version to return, or NULL. It
 * may point into the operation. */
void operation_finish(struct decree_registers *registers, struct operation *operation, int error,
                      const struct round_vote *vote);

/* Works like operation_finish() for an append, but does not begin the next one. */
void operation_finish_in_run(struct decree_registers *registers, struct operation *operation,
                             int error, const struct round_vote *vote);

/* Moves an operation in its list before another one, or to the end if `before` is NULL. */
void operation_move_before(struct operation *operation, struct operation *before);

/* If this operation is its key's contender, this passes that role to the next waiting operation.
 * The contender is the only operation of a key that may retry after many refusals. */
void operation_stop_contending(struct decree_registers *registers, struct operation *operation);

/* Begins the operation, unless it is under way or must wait for others. */
void operation_begin_in_turn(struct decree_registers *registers, struct operation *operation);

/* Frees the operation without an answer. */
void operation_free(struct decree_registers *registers, struct operation *operation);

enum { REGISTER_TIMER_ROUND = 1, REGISTER_TIMER_DEADLINE, REGISTER_TIMER_ANNOUNCE };

/* The functions of each kind of operation. They are in append.c, set_version.c and forget.c, and
 * those for get and history in lookup.c. */
extern const struct operation_rules append_rules, set_rules, forget_rules, get_rules, history_rules;

/* Begins a get. It is in lookup.c. */
void get_begin(struct decree_registers *registers, struct operation *operation);

/* resolve.c has these rules and the following functions, for operations that settle an undecided
 * version during a copy. */
extern const struct operation_rules resolve_rules;
/* Passes the chosen value to this node's acceptor. If memory runs out, the version stays undecided. */
void resolve_learn(struct decree_registers *registers, struct operation *operation);
/* Frees an operation from operation_add_resolution(). */
void resolve_end(struct decree_registers *registers, struct operation *operation);

#endif
