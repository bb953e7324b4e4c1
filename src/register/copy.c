/* SPDX-License-Identifier: MIT */
/* copy.c -- copies all keys from other members, the sources. That is needed for a change of voters
 * (a "move"), and for the repair of a node that has lost records. A copy has two steps:
 *
 *     pull      Adopts the promises, chosen values and compactions of the sources. That is always
 *               safe: an acceptor may refuse more than it must, and may learn any true fact. An
 *               undecided vote is only noted, not adopted. Otherwise a reader could find equal votes
 *               at a quorum, and mistake them for a decision.
 *     resolve   Prepares a ballot of its own for each undecided version that has a noted vote or a
 *               vote of this node (resolve.c). Afterwards the node has the chosen value, or has
 *               compacted the version, or no lower ballot can choose there, in either configuration.
 *
 * MOVE. Paxos needs two facts about the voters in force:
 *     (V) every prepare quorum has a member with each chosen value, or with its compaction;
 *     (P) every vote quorum has a member that has promised each prepared ballot, and that has no vote
 *         in a lower ballot which could choose a value unknown to the prepared one.
 * A round during a move needs a quorum of the old voters and one of the new voters. So it keeps
 * both facts for both sets.
 *
 * A round from the era before the move has only a quorum of the old voters. Each copy reads from
 * enough old voters to form both a prepare quorum and a vote quorum. So one of its sources is in
 * that round's quorum. Before a source begins its stream, it durably raises its fence: it stops
 * answering members' requests from earlier eras. So the source has answered the round before the
 * stream began, and the stream has that promise or vote, even if the round ends much later.
 *
 * The move settles when the new voters with a durable copy form both a prepare quorum and a vote
 * quorum. So each new quorum contains one of them. That voter has adopted or resolved each value that was chosen before, which gives (V).
 * It has adopted each promise, and then resolved its own votes, which may be in lower ballots. That
 * gives (P). So a ballot that a proposer holds stays valid. But a voter may have answered a round
 * before it had its copy, so all rounds begin again when the move settles.
 *
 * A decision of this node's own proposer has no record. (V) needs none, because the node's durable
 * vote is in the ballot that chose the value, or in a higher one. A compaction due to keep_versions
 * normally has no record either, but the copy appends one. It skips the dropped versions, so they
 * must not come back empty after a restart.
 *
 * REPAIR. A node that needs repair may have forgotten answers that it gave, so it answers only the requests
 * of a repair. First every other member begins its rounds again, and confirms that by sending page 0.
 * From then on, no forgotten answer can complete a quorum. Only then do the streams begin. So they
 * have the promises and votes of all earlier quorums, provided that each is intact at some member.
 *
 * Any of the sources may need repair too, and nobody knows which one has the intact record. So
 * resolutions need answers from all voters. That holds for both phases, because a voter may lose a
 * higher promise between the two. A node that needs repair may vote against a promise that it has lost. Like
 * the old votes of a new voter in a move, that vote is resolved before the node counts in quorums.
 *
 * RUNS (run.h). Each version of a run has its own vote, so all of the above holds for it. A
 * resolution inside a run also completes the versions below it. If it finds an orphan, no lower
 * ballot can choose there. The orphan stays, but has no support, so it counts in no quorum of any
 * later configuration. The same prepare also settles the empty versions and orphans directly below,
 * so the search for undecided versions skips them.
 *
 * BLANKS (mark.h) are undecided votes, so they are resolved too. The resolution proposes the blank
 * again in its own ballot, so that the quorums of the new voters have it.
 *
 * LOSS. A damaged journal may show that a version was decided, but lack its value. That fact is
 * copied like a vote. If the resolution then finds no vote, all copies of the value are lost. It
 * proposes a mark of the kind MARK_LOSS instead, before the node counts again. So the version never
 * gets a second value, and its readers get CORRUPT. A loss cannot be noticed if no member has any
 * record of the version left.
 *
 * ORDER. A prepare above the latest chosen version counts for the whole key (cell.h), and so defeats
 * the other resolutions of that key. Therefore a first pass resolves only the last version of each
 * key, and a second pass resolves all others, downwards. Both passes ignore keys and versions that
 * are added meanwhile, so they end even while clients write. A resolution inside a run prepares the
 * versions below it too, and mostly settles them, so the search waits for it.
 *
 * Resolutions may still defeat each other, for example at acceptors that have not heard of the
 * latest chosen version. They then go on one by one (CONTENDERS in operation.h), and no new one
 * begins.
 */
#include "copy.h"

#include <assert.h>

#include "arithmetic.h"
#include "floor.h"
#include "operation.h"
#include "registers_core.h"

/* ---- pages ----
 *
 * Asks all sources of a copy for pages, and adopts their records; see
 * copy_stream.h.
 *
 * The next page is requested only when the records of the previous one are durable. So pages do
 * not arrive faster than the disk can take them.
 */

/* The time between two sendings of a request doubles at most this many times. */
#define REQUEST_DOUBLINGS_MAX 3u

static uint32_t pull_sources(const struct decree_registers *registers, const struct copy *copy)
{
    uint32_t others = membership_others(&registers->outbox.members);

    return copy->repairs ? others : others & registers->before.voters;
}

/* Returns true if enough sources have sent their last page. */
static bool copy_pull_is_complete(const struct decree_registers *registers, const struct copy *copy)
{
    uint32_t pulled = copy->pulled;

    if (copy->repairs)
        return pulled == pull_sources(registers, copy);
    if (!registers->acceptor.needs_repair)
        pulled |= 1u << registers->outbox.members.self;
    return membership_is_prepare_quorum(&registers->before, pulled) &&
           membership_is_vote_quorum(&registers->before, pulled);
}

static void pull_send(struct decree_registers *registers, struct copy *copy, uint32_t source)
{
    struct copy_pull *pull = &copy->pulls[source];
    struct decree_register_message message = {.type = DECREE_REGISTER_PULL,
                                              .to = registers->outbox.members.ids[source],
                                              .version = pull->page,
                                              .first = registers->era,
                                              .next = copy->repairs ? REGISTER_FOR_REPAIR : 0};

    assert(registers->speaks);
    if (pull->number == 0)
        pull->number = registers_new_number(registers);
    message.number = pull->number;
    copy_stream_send(&registers->outbox, &message);
    pull->due_ns = registers->now_ns + backoff_next_ns(registers->retry_after_ns, &pull->sendings,
                                                       REQUEST_DOUBLINGS_MAX);
}

/* Sends the requests for pages that are due, and lowers due_ns to the time of the next one. */
static void copy_pull_ask(struct decree_registers *registers, struct copy *copy)
{
    uint32_t sources = pull_sources(registers, copy);
    /* A repair requests no data until all other members have sent page 0. With that empty page,
     * each confirms that it has restarted its Paxos rounds; see REPAIR above. */
    bool greets = copy->repairs && copy->greeted != sources;
    uint32_t left = sources & ~(greets ? copy->greeted : copy->pulled);

    for (uint32_t i = 0; i < registers->outbox.members.count; i++) {
        if ((left >> i & 1) == 0)
            continue;
        if (copy->pulls[i].due_ns <= registers->now_ns)
            pull_send(registers, copy, i);
        copy->due_ns = min_u64(copy->due_ns, copy->pulls[i].due_ns);
    }
}

static int pull_adopt_record(struct decree_registers *registers,
                             const struct register_record *record)
{
    struct cell *cell = register_outbox_reserve(&registers->outbox)
                            ? registers_cell(registers, record->key)
                            : NULL;
    int error;

    if (cell == NULL)
        return DECREE_NOMEM;
    error = register_acceptor_adopt(&registers->acceptor, cell, record);
    floor_count(registers, cell);
    registers_tidy_cell(registers, cell);
    return error;
}

/* Adopts the records of a page. Returns false if the page is invalid, or if memory runs out. */
static bool pull_adopt_page(struct decree_registers *registers, struct copy_stream *stream,
                            const struct decree_register_message *page)
{
    struct register_record record;
    int error;

    if (page->value != NULL && !copy_stream_put_bytes(stream, page->value->data, page->value->size))
        return false;
    do {
        error = copy_stream_take_record(stream, COPY_VALUE_BYTES_MAX, &record);
        if (error == 0)
            error = pull_adopt_record(registers, &record);
    } while (error == 0);
    return error == DECREE_NOT_FOUND && (!page->decided || stream->size == 0);
}

/* Forgets the source's stream, so that the next request asks for a new one. The time of that
 * request does not change. */
static void pull_reset(struct copy_pull *pull)
{
    copy_stream_release(&pull->stream);
    *pull = (struct copy_pull){.due_ns = pull->due_ns};
}

void copy_pull_on_page(struct decree_registers *registers, struct copy *copy,
                       const struct decree_register_message *page)
{
    uint32_t source = membership_index(&registers->outbox.members, page->from);
    struct copy_pull *pull;

    assert(source < DECREE_MEMBERS_MAX);
    pull = &copy->pulls[source];
    if (copy->stage != COPY_PULL || page->number != pull->number)
        return;
    if (pull->page == 0)
        pull->name = page->next;
    if (page->next == pull->name && page->version != pull->page)
        return; /* a duplicate */
    if (page->next != pull->name || !pull_adopt_page(registers, &pull->stream, page)) {
        pull_reset(pull);
        return;
    }
    pull->page++;
    pull->sendings = 0;
    pull->due_ns = copy->due_ns = 0;
    copy->greeted |= 1u << source;
    if (page->decided)
        copy->pulled |= 1u << source;
}

static void copy_pull_release(struct copy *copy)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        pull_reset(&copy->pulls[i]);
}

/* ---- the stages ---- */

/* A copy works in slices of at most this many steps, with this pause between them. */
#define SLICE_STEPS 2048u
#define SLICE_PAUSE_NS UINT64_C(100000)

/* --- resolutions --- */

/* Returns true if the copy must wait for this resolution before it resolves another version of
 * the same key. The two could defeat each other's ballots; see ORDER at the head of this file. */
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
