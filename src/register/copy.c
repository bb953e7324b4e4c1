/* SPDX-License-Identifier: MIT */
/* copy.c -- copies all keys, for a move to other voters or for the repair of lost records.
 *
 *     pull      Adopts the promises, chosen values and compactions of the sources. That is always safe:
 *               an acceptor may refuse more, and may know any truth. An undecided vote is only noted,
 *               because readers take equal votes of a quorum for a decision.
 *     resolve   Then prepares a ballot of its own for each undecided version that has a noted vote or
 *               a vote of this node (resolve.c). Afterwards the node has the chosen value, or has
 *               compacted the version, or no lower ballot can choose there, in either configuration.
 *
 * MOVE. Paxos needs two facts about the voters in force:
 *     (V) every prepare quorum has a member with each chosen value, or with its compaction;
 *     (P) every vote quorum has a member that has promised each prepared ballot, and that has no vote
 *         in a lower ballot which could choose a value unknown to the prepared one.
 * Rounds during a move have quorums before and now, so they keep both facts for both sets of voters.
 * A round of the earlier era has a quorum before, which shares a member with the max(q1, q2) sources
 * of each copy. That source has answered before its fence rose, and the fence is durable before the
 * stream begins. So the stream has the promise or the vote, even if the round ends much later. The
 * move settles when max(q1, q2) voters have a durable copy, so each quorum of now contains one of them.
 * It has adopted or resolved each value chosen before: (V). It has adopted each promise, and after
 * that has resolved its own votes, which may be in lower ballots: (P). So a held ballot stays valid.
 * But an answer may be older than the copy of its sender, so rounds begin again when the move settles.
 *
 * A decision of this node's own proposer has no record, and needs none for (V): the durable vote is in
 * the choosing ballot or a higher one. A compaction by count gets a record, because the copy skips the
 * dropped versions, and they must not come back empty after a restart.
 *
 * REPAIR. A node in doubt has given answers that it may have forgotten, so it gives no ordinary ones.
 * First every other member begins its rounds again, and confirms that with page 0. From then on no
 * forgotten answer can complete a quorum. Only then do the streams begin, so they have the promises and
 * votes of all earlier quorums, provided that each is whole at some member. Any sources may be in doubt
 * too, and nobody knows which has the whole record. So resolutions need all voters. They do so in both
 * phases, because a voter may lose a higher promise between the two. A vote that a node in doubt gives
 * against a lost promise is like that of a new voter above: it is resolved before the node counts.
 *
 * RUNS. Each version of a run has its own vote, so all this holds for it. A resolution inside a run also
 * completes the versions below it. If it finds an orphan, no lower ballot can choose there (run.h). The
 * orphan stays, but has no support, so it counts in no quorum of any later configuration. The
 * same prepare shows this for the empty versions and orphans directly below, so the search skips them.
 *
 * BLANKS (mark.h) are undecided votes, so they are resolved too. The resolution proposes the blank again in
 * its own ballot, so that the quorums of the new voters have it.
 *
 * LOSS. A damaged journal may have the decision of a version without its value. That fact is copied like
 * a vote. If the resolution then finds no vote, all copies of the value are lost. It proposes a mark of the
 * kind MARK_LOSS instead, before the node counts again. So the version never gets a second value, and its
 * readers get CORRUPT. A loss of which no member has any record left cannot be noticed.
 *
 * ORDER. A prepare above the latest chosen version counts for the whole key (cell.h), and defeats the
 * other resolutions of that key. So a first pass resolves the last version of each key, and a second
 * one all others, downwards. Neither follows new keys or versions, so both end while clients write.
 * A resolution inside a run prepares the versions below it too, and mostly settles them, so the search
 * waits for it. Resolutions may still defeat each other, for example at acceptors that have not heard of
 * the latest chosen version. Then they go on one by one (CONTENDERS in operation.h), and no new one begins.
 */
#include "copy.h"

#include <assert.h>

#include "operation.h"

/* A copy works in slices of at most this many steps, with this pause between them. */
#define SLICE_STEPS 2048u
#define SLICE_PAUSE_NS UINT64_C(100000)

/* --- resolutions --- */

/* Returns true if a new round for another version of the same key would disturb this operation; see
 * ORDER above. */
static bool copy_must_wait_for(const struct operation *resolution)
{
    return resolution->version > resolution->cell->chosen || resolution->in_run ||
           resolution->round.refusals > 0;
}

/* Begins a round that settles an undecided version. Errors: FULL if another one must end first;
 * NOMEM. */
static int copy_resolve(struct decree_registers *registers, struct copy *copy,
                        const struct cell_version *version)
{
    struct operation *operation;

    if (copy->resolution_count == COPY_RESOLUTIONS_MAX)
        return DECREE_FULL;
    for (uint32_t i = 0; i < copy->resolution_count; i++)
        if (copy->resolutions[i]->cell == copy->cell && copy_must_wait_for(copy->resolutions[i]))
            return DECREE_FULL;
    operation = operation_add_resolution(registers, copy->cell, version->version, copy,
                                         &resolve_rules);
    if (operation == NULL)
        return DECREE_NOMEM;
    operation->in_run = version->reported_in_run || mark_follows(version->mark);
    copy->resolutions[copy->resolution_count++] = operation;
    operation->rules->begin(registers, operation);
    return 0;
}

/* --- the search for undecided versions --- */

static void copy_go_to(struct decree_registers *registers, struct copy *copy, struct cell *cell)
{
    registers_move_cursor(registers, &copy->cell, cell);
    copy->below = UINT64_MAX;
}

/* Checks the next version of the present key, and resolves it if it is undecided. Errors: as
 * copy_resolve(). */
static int copy_search_cell(struct decree_registers *registers, struct copy *copy)
{
    const struct cell_version *version;

    if (!register_outbox_reserve(&registers->outbox) ||
        register_acceptor_compact(&registers->acceptor, copy->cell, 0) != 0)
        return DECREE_NOMEM;
    version = cell_below(copy->cell, copy->below);
    if (version != NULL && !version->decided && (version->reported || version->value != NULL)) {
        int error = copy_resolve(registers, copy, version);

        if (error != 0)
            return error;
    }
    if (version == NULL || copy->stage == COPY_RESOLVE_LAST)
        copy_go_to(registers, copy, copy->cell->next);
    else
        copy->below = version->version;
    return 0;
}

/* Begins the second pass, or completes the copy. Errors: FULL if resolutions must end first. */
static int copy_end_pass(struct decree_registers *registers, struct copy *copy)
{
    if (copy->resolution_count > 0)
        return DECREE_FULL;
    if (copy->stage == COPY_RESOLVE_LAST) {
        copy->stage = COPY_RESOLVE_ALL;
        copy_go_to(registers, copy, registers->newest_cell);
    } else {
        copy->stage = COPY_COMPLETE;
        copy->record = registers->outbox.wanted = registers->outbox.appended;
    }
    return 0;
}

static void copy_search(struct decree_registers *registers, struct copy *copy)
{
    int error = register_outbox_has_room(&registers->outbox) ? 0 : DECREE_NOMEM;

    for (uint32_t i = 0; i < SLICE_STEPS && error == 0 && copy->stage != COPY_COMPLETE; i++)
        error = copy->cell != NULL ? copy_search_cell(registers, copy)
                                   : copy_end_pass(registers, copy);
    if (error == DECREE_FULL)
        return;
    registers->outbox.wanted = registers->outbox.appended;
    copy->due_ns = registers->now_ns + (error == 0 ? SLICE_PAUSE_NS : registers->retry_after_ns);
}

/* --- the copy --- */

void copy_init(struct copy *copy, bool repairs)
{
    *copy = (struct copy){.stage = COPY_IDLE, .repairs = repairs};
}

void copy_stop(struct decree_registers *registers, struct copy *copy)
{
    while (copy->resolution_count > 0)
        resolve_end(registers, copy->resolutions[0]);
    copy_go_to(registers, copy, NULL);
    copy_pull_release(copy);
    copy_init(copy, copy->repairs);
}

void copy_begin(struct decree_registers *registers, struct copy *copy)
{
    copy_stop(registers, copy);
    copy->stage = COPY_PULL;
}

bool copy_is_under_way(const struct copy *copy)
{
    return copy->stage != COPY_IDLE && copy->stage != COPY_COMPLETE;
}

bool copy_is_durable(const struct decree_registers *registers, const struct copy *copy)
{
    return copy->stage == COPY_COMPLETE && registers->outbox.persisted >= copy->record;
}

uint64_t copy_wake_at(const struct decree_registers *registers, const struct copy *copy)
{
    if (!copy_is_under_way(copy) || !registers->speaks || !registers_is_member(registers))
        return UINT64_MAX;
    return copy->due_ns > registers->now_ns ? copy->due_ns : registers->now_ns;
}

bool copy_work(struct decree_registers *registers, struct copy *copy)
{
    if (!copy_is_under_way(copy) || copy_wake_at(registers, copy) > registers->now_ns)
        return false;
    copy->due_ns = UINT64_MAX;
    if (copy->stage == COPY_PULL && copy_pull_is_complete(registers, copy)) {
        copy_pull_release(copy);
        copy->stage = COPY_RESOLVE_LAST;
        copy_go_to(registers, copy, registers->newest_cell);
    }
    if (copy->stage == COPY_PULL)
        copy_pull_ask(registers, copy);
    else
        copy_search(registers, copy);
    return true;
}
