/* SPDX-License-Identifier: MIT */
/* append.c -- appends the next version of a key, for a set without a version, a compare-and-set or
 * a delete. It has two steps:
 *
 *     hold the key   A prepare quorum promises ballot b for every version, and reports its latest
 *                    votes. Let h be the highest version among them. Unless h is known to be
 *                    chosen, its vote is completed (proposed again) in b.
 *     propose        The operation's value is proposed at h + 1, in b: one round trip. The next
 *                    operations continue from there, until a refusal shows that another proposer
 *                    competes. Sets that wait meanwhile are proposed together, at h + 1, h + 2, ...:
 *                    a run (run.h). A compare-and-set and a delete go alone.
 *
 * An acceptor keeps a promise for ever, even for a key that does not exist. So a request that would
 * fail on an absent key begins with a query instead, unless this node has a vote for the key. If
 * the query finds nothing, the request fails without having stored anything.
 *
 * NO HOLE. Version h + 1 is proposed only when h is known to be chosen, or when the key has no
 * version yet. The later versions of a run are chosen only after the version below, by (R) in run.h.
 *
 * THE LATEST. Let a proposer hold the key in b, with latest version h. No version above h was chosen
 * before the promise, or a member of the prepare quorum would have reported it. If the proposal
 * succeeds, no other proposer has set a version since then either. That proposer would have needed
 * a prepare quorum for a higher ballot. Every vote quorum shares a member with that quorum, and
 * this member would have refused b. (This also covers a set of a given version, because a promise
 * for one of the newest versions counts for the whole key; see cell.h.)
 *
 * So an accepted append was the latest version at some time between request and answer. The
 * versions of a run take effect in their order, each when it is chosen, which is before its set is
 * answered. Therefore sets, gets and compare-and-sets without a version are linearizable.
 *
 * EXACTLY ONCE. Each proposal has a mark (mark.h), which tells equal values apart. Let `tried` be the
 * version at which an operation has proposed its value. After a refusal, the operation does not know
 * whether the value was chosen there. It finds out in a higher ballot, from the version h that the
 * prepare quorum reports:
 *     h < tried   The value was not chosen, and cannot be chosen in the old ballot any more. But a
 *                 member outside the quorum may have the vote, and a later ballot may complete it.
 *                 So the value is proposed at the same version again. That version is h + 1, or a
 *                 later one of the same run. To keep these positions, a set that has timed out
 *                 stays in its run while a later set waits.
 *     h = tried   The vote found there is completed. It is this value, or this value has lost.
 *     h > tried   Some value is chosen at `tried`, unless that version is a hole. A query for the
 *                 version shows which value. If the version is compacted, nobody knows, and the
 *                 answer is LOST. The query does not use the held ballot, because on a busy key
 *                 newer ballots would defeat it every time. The sets of a run mostly need no
 *                 query, because this node's acceptor has heard the decisions.
 * The value is tried at another version only when it is known to have lost.
 *
 * HOLES. A set of a given version can jump over `tried`, so that h > tried although `tried` is empty.
 * A minority may still have the append's vote there, or get it later. A request for that very
 * version could then choose it. To rule that out, the append prepares the version. If it is still
 * empty, a quorum votes for a seal, which is a vote for no value (BLANKS in mark.h). After that, the
 * append's value can never be chosen there. A question for the latest version ignores the seal, and
 * finds h.
 *
 * OVERTAKEN. A set of a given version may jump ahead after this node got its held ballot, but before
 * an append is requested. The held ballot can then no longer choose the append's value. But a later
 * ballot could complete that value, and the append would seem to succeed below the latest version.
 * If a member runs that set, it mostly prevents this (JUMPS in set_version.c). A proposer outside
 * the cluster does not.
 *
 * So if an append's value is chosen in another ballot than the held one, the append waits for the
 * next promise. That promise reports the highest version that a client has given explicitly. If
 * this version is above the append's, the answer is LOST. The answer is also LOST if a proposer
 * outside the cluster has chosen the same bytes at `tried`. Such a proposer drops the mark of a vote
 * that it completes, so nobody can tell whose value it is.
 *
 * The appends that were tried are at the head of the key's list, in the order of their versions. The
 * first one runs the rounds for all of them.
 */
#include <assert.h>

#include "ballot.h"
#include "operation.h"
#include "run.h"

static bool append_is_own(const struct operation *operation, const struct round_vote *vote)
{
    return vote->mark.node == operation->mark.node &&
           mark_at_place(vote->mark, 0).incarnation == operation->mark.incarnation &&
           vote->mark.sequence == operation->mark.sequence;
}

static bool append_was_tried(const struct operation *operation)
{
    return operation != NULL && operation->tried != 0;
}

/* --- questions --- */

static void append_hold_key(struct decree_registers *registers, struct operation *operation)
{
    assert(operation == operation->cell->appends.head);
    operation->cell->holds = false;
    operation->fresh = true;
    operation->step = STEP_FIRST;
    round_prepare(registers, operation->cell, &operation->round, 0);
}

/* Returns how many operations, from `first` on, go into one proposal (a run; see run.h). It
 * includes all that were proposed before, and then as many new SET operations as fit. */
static uint32_t append_count_run(const struct decree_registers *registers,
                                 const struct operation *first)
{
    bool grows = registers->runs_allowed && first->kind == DECREE_REGISTER_SET;
    uint64_t key_bytes = first->cell->name->size, bytes = key_bytes + first->value->size;
    uint32_t count = 1;

    for (const struct operation *next = first->next; next != NULL; next = next->next) {
        bytes += key_bytes + next->value->size;
        if (next->tried == 0 && (!grows || next->kind != DECREE_REGISTER_SET ||
                                 count == RUN_VERSIONS_MAX || bytes > RUN_BYTES_MAX))
            break;
        count++;
    }
    return count;
}

/* Builds an append's proposal, and notes in the operation that it is tried. `place` is the
 * append's position in its run: place 0 gets the version after the latest one. */
static struct round_vote append_try(struct operation *operation, uint32_t place)
{
    const struct cell *cell = operation->cell;
    struct round_vote proposal = {.version = cell->hold_latest + 1 + place,
                                  .ballot = cell->hold,
                                  .mark = mark_at_place(operation->mark, place),
                                  .value = operation->value};

    assert(cell->holds);
    assert(operation->round.phase == ROUND_IDLE);
    operation->tried = proposal.version;
    operation->held = operation->fresh ? (struct decree_ballot){0} : cell->hold;
    return proposal;
}

static void append_propose_run(struct decree_registers *registers, struct operation *first,
                               uint32_t count)
{
    struct cell *cell = first->cell;
    struct run *run = run_new(cell->hold_latest + 1, count);
    struct operation *operation = first;

    if (run == NULL) {
        round_pause(registers, &first->round);
        return;
    }
    for (uint32_t place = 0; place < count; place++, operation = operation->next) {
        struct round_vote proposal = append_try(operation, place);

        round_vote_set(&run->versions[place].vote, &proposal);
        operation->in_run = true;
        operation->round.trips += place > 0;
    }
    round_propose_run(registers, cell, &first->round, run, cell->hold_chosen);
}

static void append_propose(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;
    uint32_t count = append_count_run(registers, operation);
    struct round_vote proposal;

    assert(operation == cell->appends.head);
    operation->step = STEP_PROPOSE;
    if (count > 1) {
        append_propose_run(registers, operation, count);
        return;
    }
    proposal = append_try(operation, 0);
    round_propose(registers, cell, &operation->round, &proposal, cell->hold_chosen);
}

/* Fails a compare-and-set that expected another version, or a delete of an absent key.
 * operation->seen has the latest version. */
static void append_conflict(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *latest = &operation->seen;
    int error = operation_error_of(latest);

    assert(operation->kind == DECREE_REGISTER_CAS || operation->kind == DECREE_REGISTER_DELETE);
    if (operation->kind == DECREE_REGISTER_DELETE)
        operation_finish(registers, operation, DECREE_NOT_FOUND, NULL);
    else if (error == DECREE_CORRUPT)
        operation_finish(registers, operation, error, NULL);
    else
        operation_finish(registers, operation, DECREE_CONFLICT,
                         latest->value == NULL || error != 0 ? NULL : latest);
}

/* Returns true if the append may follow the version `latest`, which is 0 if the key is absent or
 * deleted. */
static bool append_may_follow(const struct operation *operation, uint64_t latest)
{
    if (operation->kind == DECREE_REGISTER_DELETE)
        return latest != 0;
    return operation->kind == DECREE_REGISTER_SET || latest == operation->expected;
}

/* Returns true if this node's acceptor has seen another proposer skip the version that this node
 * would propose next. */
static bool append_is_overtaken(const struct cell *cell)
{
    return cell->latest > cell->hold_latest && ballot_compare(cell->promised, cell->hold) > 0 &&
           !cell_version_is_filled(cell_find(cell, cell->hold_latest + 1));
}

static void append_begin(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;

    assert(operation == cell->appends.head);
    if (cell->holds && !operation->fresh && append_is_overtaken(cell))
        cell->holds = false;
    if (operation->tried != 0 && operation->tried <= cell->hold_latest) {
        operation->step = STEP_LOOK;
        round_query(registers, cell, &operation->round, operation->tried);
    } else if (cell->holds &&
               append_may_follow(operation, cell->hold_deleted ? 0 : cell->hold_latest)) {
        append_propose(registers, operation);
    } else if (cell->holds && operation->fresh) {
        append_conflict(registers, operation);
    } else if (cell->latest == 0 && operation->tried == 0 && !operation->peeked &&
               !append_may_follow(operation, 0)) {
        operation->step = STEP_PEEK;
        round_query(registers, cell, &operation->round, 0);
    } else {
        /* Run phase 1 again. A compare-and-set or a delete must not fail on this node's old
         * knowledge of the latest version, because another node may have set the expected version
         * since. */
        append_hold_key(registers, operation);
    }
}

/* --- outcomes --- */

/* Returns the vote that was chosen at the version where an append has proposed its value. The
 * result is borrowed. Its value is NULL if the outcome is unknown. `best` and `run` are the results
 * of the Paxos round that has just ended. */
static struct round_vote append_find_chosen(const struct operation *operation,
                                            const struct round_vote *best, struct run *run)
{
    const struct run_version *in_round = run_find(run, operation->tried);
    const struct cell_version *known;

    if (round_vote_is_filled(best) && best->version == operation->tried)
        return *best;
    /* A delete accepts only the result of a round for its own version, because only such a round
     * also drops the key's older versions (DELETION in round.h). */
    if (operation->kind == DECREE_REGISTER_DELETE)
        return (struct round_vote){.value = NULL};
    if (in_round != NULL && in_round->vote.decided)
        return in_round->vote;
    known = operation->in_run ? cell_find(operation->cell, operation->tried) : NULL;
    if (known == NULL || !known->decided)
        return (struct round_vote){.value = NULL};
    return (struct round_vote){.version = known->version,
                               .ballot = known->voted,
                               .mark = known->mark,
                               .value = known->value};
}

/* Queues an append again, because its value has lost at the version where it was proposed. It
 * goes ahead of the appends that were not proposed yet. */
static void append_try_elsewhere(struct decree_registers *registers, struct operation *operation,
                                 struct operation *untried)
{
    assert(operation->tried != 0);
    assert(operation->round.phase == ROUND_IDLE);
    assert(!append_was_tried(untried));
    if (operation->step == STEP_PROPOSE)
        operation->cell->holds = false; /* another proposer competes */
    operation->step = STEP_FIRST;
    operation->tried = 0;
    operation->in_run = false;
    /* another append may now become the first in the key's list */
    operation_stop_contending(registers, operation);
    if (operation->askers == NULL)
        operation_finish_in_run(registers, operation, DECREE_LOST, NULL);
    else
        operation_move_before(operation, untried);
}

/* Returns true if nobody can tell whether the append has taken effect as the latest version; see
 * OVERTAKEN at the head of this file. */
static bool append_is_in_doubt(const struct operation *operation, const struct round_vote *chosen)
{
    if (append_is_own(operation, chosen))
        return !ballot_is_bottom(operation->held) &&
               !ballot_equal(chosen->ballot, operation->held) &&
               operation->cell->hold_named > operation->tried;
    return mark_is(chosen->mark, MARK_LOSS) ||
           (chosen->mark.node == 0 && operation_has_bytes(operation, chosen->value));
}

/* Acts on the outcome of an append's proposal. If its value was chosen, the append succeeds. If
 * another value was chosen, it is queued again. If the outcome can never be known, it ends with
 * LOST. Otherwise it keeps waiting. */
static void append_judge(struct decree_registers *registers, struct operation *operation,
                         const struct round_vote *chosen, struct operation *untried)
{
    bool is_lost = chosen->value != NULL
                       ? append_is_in_doubt(operation, chosen)
                       : operation->in_run && operation->tried < operation->cell->first;

    if (is_lost)
        operation_finish_in_run(registers, operation, DECREE_LOST, NULL);
    else if (chosen->value != NULL && append_is_own(operation, chosen))
        operation_finish_in_run(registers, operation, 0, chosen);
    else if (chosen->value != NULL)
        append_try_elsewhere(registers, operation, untried);
}

/* Continues after the round of the key's first append has ended. It handles the outcome of each
 * append that was proposed at or below the latest version. Then it begins the append that is now
 * first in the list. */
static void append_go_on(struct decree_registers *registers, struct operation *first)
{
    struct cell *cell = first->cell;
    struct operation *untried = first, *next;
    struct run *run = first->round.run;
    struct round_vote best = {.value = NULL};

    assert(first == cell->appends.head);
    assert(first->round.phase == ROUND_IDLE);
    round_vote_set(&best, &first->round.best);
    /* Take ownership of the run. Otherwise it would be freed with `first`, which may end before
     * the other appends are handled. */
    first->round.run = NULL;
    while (append_was_tried(untried))
        untried = untried->next;
    for (struct operation *operation = first;
         append_was_tried(operation) && operation->tried <= cell->hold_latest; operation = next) {
        struct round_vote chosen = append_find_chosen(operation, &best, run);

        next = operation->next;
        append_judge(registers, operation, &chosen, untried);
    }
    round_vote_clear(&best);
    run_free(run);
    if (cell->appends.head != NULL)
        operation_begin_in_turn(registers, cell->appends.head);
}

/* Continues after a prepare quorum has promised the ballot for the whole key. If the key has a
 * version, the round has made sure that the latest one is chosen. */
static void append_on_held(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;

    assert(operation->fresh && !cell->holds);
    assert(operation->round.ballot.node == registers->outbox.self);
    round_vote_set(&operation->seen, &operation->round.best);
    cell->hold = operation->round.ballot;
    cell->hold_latest = operation->seen.version;
    cell->hold_chosen = operation->seen.ballot;
    cell->hold_deleted = mark_is(operation->seen.mark, MARK_DELETION);
    cell->hold_named = operation->round.named;
    cell->holds = true;
    append_go_on(registers, operation);
}

static void append_on_peeked(struct decree_registers *registers, struct operation *operation)
{
    assert(operation->tried == 0 && !operation->peeked);
    operation->peeked = true;
    if (operation->round.best.value == NULL)
        append_conflict(registers, operation);
    else
        append_hold_key(registers, operation);
}

static void append_prepare_tried(struct decree_registers *registers, struct operation *operation)
{
    assert(operation->tried != 0);
    operation->step = STEP_SEAL;
    round_prepare(registers, operation->cell, &operation->round, operation->tried);
}

/* Continues after a query or a prepare of the version at which the append's value was proposed. If
 * that version is empty, it is prepared and then gets a placeholder vote (a "seal"), so that the
 * append's value cannot be chosen later. See HOLES at the head of this file. */
static void append_on_looked(struct decree_registers *registers, struct operation *operation)
{
    assert(operation->tried != 0);
    if (round_vote_is_filled(&operation->round.best))
        append_go_on(registers, operation);
    else if (operation->step == STEP_LOOK)
        append_prepare_tried(registers, operation);
    else
        round_propose_mark(registers, operation->cell, &operation->round, operation->tried,
                           mark_of_kind((struct decree_register_mark){0}, MARK_SEAL));
}

static void append_on_sealed(struct decree_registers *registers, struct operation *operation)
{
    struct cell *cell = operation->cell;
    struct operation *untried = operation;

    while (append_was_tried(untried))
        untried = untried->next;
    append_try_elsewhere(registers, operation, untried);
    if (cell->appends.head != NULL)
        operation_begin_in_turn(registers, cell->appends.head);
}

/* Continues after the last proposed version is chosen. It may have the value of a competing
 * proposer. */
static void append_on_proposed(struct decree_registers *registers, struct operation *operation)
{
    const struct round_vote *best = &operation->round.best;
    bool may_be_overtaken = operation->in_run ||
                            (!operation->fresh && append_is_own(operation, best));

    assert(operation->step == STEP_PROPOSE);
    assert(best->decided);
    assert(operation->tried != 0 && operation->tried <= best->version);
    if (may_be_overtaken && !ballot_equal(best->ballot, operation->round.ballot)) {
        operation->cell->holds = false;
        round_pause(registers, &operation->round);
        return;
    }
    operation->cell->hold_latest = operation->round.best.version;
    operation->cell->hold_chosen = operation->round.best.ballot;
    operation->cell->hold_deleted = mark_is(operation->round.best.mark, MARK_DELETION);
    append_go_on(registers, operation);
}

static void append_on_outcome(struct decree_registers *registers, struct operation *operation,
                              enum round_outcome outcome)
{
    bool looks = operation->step == STEP_LOOK || operation->step == STEP_SEAL;

    assert(operation == operation->cell->appends.head);
    switch (outcome) {
    case ROUND_NOTHING:
    case ROUND_CHOSEN:
        if (operation->step == STEP_FIRST)
            append_on_held(registers, operation);
        else if (operation->step == STEP_PEEK)
            append_on_peeked(registers, operation);
        else if (looks)
            append_on_looked(registers, operation);
        else
            append_on_proposed(registers, operation);
        return;
    case ROUND_BLANK:
        append_on_sealed(registers, operation);
        return;
    case ROUND_COMPACTED:
        if (looks) {
            operation_finish(registers, operation, DECREE_LOST, NULL);
            return;
        }
        operation->round.refusals++;
        /* fall through */
    case ROUND_REFUSED:
        operation->cell->holds = false;
        round_pause(registers, &operation->round);
        return;
    case ROUND_RESUMED:
        if (looks)
            append_prepare_tried(registers, operation);
        else if (operation->round.trips == 0)
            /* no round was sent yet: the append has only waited for this node to finish starting */
            append_begin(registers, operation);
        else
            append_hold_key(registers, operation);
        return;
    case ROUND_DONE:
    case ROUND_GOES_ON:
        break;
    }
    assert(false); /* an append's rounds never end this way */
}

/* --- deadlines --- */

/* Ends an append with LOST. Some acceptors may already have its value, and a ballot must never
 * propose two values for one version. So if this append runs the key's Paxos round, this node stops
 * using the ballot that was promised to it for the key. For any other append the round goes on. */
static void append_drop(struct decree_registers *registers, struct operation *operation)
{
    if (operation == operation->cell->appends.head)
        operation->cell->holds = false;
    operation_finish(registers, operation, DECREE_LOST, NULL);
}

/* Gives up an append whose deadline has passed, and for which no request waits. */
static void append_give_up(struct decree_registers *registers, struct operation *operation)
{
    assert(operation->askers == NULL);
    /* No request waits for the append now, but it still counts in registers->open, because it may
     * need a round and a timer. */
    registers->open++;
    if (operation->tried != 0 && append_was_tried(operation->next))
        return;
    while (operation != NULL && operation->askers == NULL) {
        struct operation *previous = operation->tried != 0 ? operation->previous : NULL;

        append_drop(registers, operation);
        operation = previous;
    }
}

const struct operation_rules append_rules = {
    .begin = append_begin, .on_outcome = append_on_outcome, .give_up = append_give_up};
