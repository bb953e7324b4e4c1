/* SPDX-License-Identifier: MIT */
/* register_acceptor.c -- the Paxos acceptor of the registers; see register_acceptor.h. */
#include "register_acceptor.h"

#include <assert.h>
#include <string.h>

#include "ballot.h"
#include "mark.h"

/* --- answers --- */

/* Builds an answer with the acceptor's state of a version. Version 0 stands for the latest one that
 * has a vote. */
static struct decree_register_message register_report(const struct cell *cell, uint64_t version,
                                                      enum decree_register_message_type type,
                                                      const struct decree_register_message *asked)
{
    uint64_t shown = version != 0 ? version : cell->latest;
    const struct cell_version *found = cell_find(cell, shown);
    struct decree_register_message answer = {.type = type,
                                             .to = asked->from,
                                             .number = asked->number,
                                             .version = shown,
                                             .first = cell->first,
                                             .next = version != 0 ? cell_next(cell, version)
                                                                  : cell->named,
                                             .ballot = cell_promised(cell, version)};

    /* A proposer outside the cluster does not understand placeholder votes ("blanks" in mark.h), so
     * a MARK_SKIP is hidden from it. A MARK_SEAL is shown anyway. Otherwise that proposer could
     * complete a vote of a lower ballot, which the seal is there to prevent. */
    if (found != NULL && found->value != NULL &&
        (asked->from != 0 || !mark_is(found->mark, MARK_SKIP))) {
        answer.voted = found->voted;
        answer.mark = found->mark;
        answer.value = found->value;
        answer.decided = found->decided;
    }
    return answer;
}

static bool register_wants_answer(const struct decree_register_message *asked)
{
    return asked->type != DECREE_REGISTER_ACCEPT || asked->from == 0 || asked->number != 0;
}

/* A refusal promises nothing, so it need not wait for a record. */
static void register_refuse(const struct register_acceptor *acceptor, const struct cell *cell,
                            const struct decree_register_message *asked)
{
    struct decree_register_message answer = register_report(cell, asked->version,
                                                            DECREE_REGISTER_REFUSED, asked);

    answer.version = asked->version;
    answer.next = 0;
    if (register_wants_answer(asked))
        register_outbox_reply(acceptor->outbox, cell->name, &answer, 0);
}

static void register_on_query(const struct register_acceptor *acceptor, const struct cell *cell,
                              const struct decree_register_message *message)
{
    struct decree_register_message answer = register_report(cell, message->version,
                                                            DECREE_REGISTER_STATE, message);

    register_outbox_reply(acceptor->outbox, cell->name, &answer, cell->record);
}

/* --- records --- */

struct register_record register_record_of(const struct cell *cell, enum register_record_kind kind,
                                          uint64_t version, struct decree_ballot ballot)
{
    return (struct register_record){.kind = kind,
                                    .key = {.data = cell->name->data, .size = cell->name->size},
                                    .version = version,
                                    .ballot = ballot};
}

/* Appends a record. Returns its number, or 0 if memory runs out. */
static uint64_t register_append(const struct register_acceptor *acceptor,
                                const struct register_record *record)
{
    struct decree_value *bytes = register_record_encode(record);

    return bytes == NULL ? 0 : register_outbox_record(acceptor->outbox, bytes);
}

/* --- promises and votes --- */

/* Returns true if a promise for this version counts for every version of the key. A promise for an
 * old version does not, so that a proposer that completes the old version does not disturb a
 * proposer that sets new versions; see cell.h. */
static bool register_counts_for_all(const struct cell *cell, uint64_t version)
{
    return version == 0 || version >= cell->chosen;
}

static int register_promise(const struct register_acceptor *acceptor, struct cell *cell,
                            uint64_t version, bool wide, struct decree_ballot ballot)
{
    struct cell_version *alone = wide ? NULL : cell_make(cell, version);
    struct register_record record = register_record_of(cell, REGISTER_PROMISE, wide ? 0 : version,
                                                       ballot);
    uint64_t number;

    assert(ballot_compare(ballot, cell->promised) > 0);
    assert(wide || version != 0);
    if (!wide && alone == NULL)
        return DECREE_NOMEM;
    number = register_append(acceptor, &record);
    if (number == 0)
        return DECREE_NOMEM;
    cell_promise(cell, alone, wide, ballot);
    assert(number > cell->record);
    cell->record = number;
    return 0;
}

static int register_on_prepare(const struct register_acceptor *acceptor, struct cell *cell,
                               const struct decree_register_message *message)
{
    int order = ballot_compare(message->ballot, cell_promised(cell, message->version));
    struct decree_register_message answer;

    if (order < 0 || (message->version != 0 && message->version < cell->first)) {
        register_refuse(acceptor, cell, message);
        return 0;
    }
    if (order > 0) {
        int error = register_promise(acceptor, cell, message->version,
                                     register_counts_for_all(cell, message->version),
                                     message->ballot);

        if (error != 0)
            return error;
    }
    answer = register_report(cell, message->version, DECREE_REGISTER_PROMISE, message);
    answer.ballot = message->ballot;
    register_outbox_reply(acceptor->outbox, cell->name, &answer, cell->record);
    return 0;
}

static int register_vote(const struct register_acceptor *acceptor, struct cell *cell,
                         struct cell_version *version,
                         const struct decree_register_message *message)
{
    bool wide = register_counts_for_all(cell, version->version);
    struct register_record record = register_record_of(
        cell, wide ? REGISTER_VOTE : REGISTER_LATE_VOTE, version->version, message->ballot);
    uint64_t number;

    assert(version->version == message->version);
    assert(!version->decided);
    assert(!ballot_equal(version->voted, message->ballot));
    record.mark = message->mark;
    record.value = message->value->data;
    record.value_size = message->value->size;
    number = register_append(acceptor, &record);
    if (number == 0)
        return DECREE_NOMEM;
    cell_promise(cell, version, wide, message->ballot);
    cell_vote(cell, version, message->ballot, message->mark, message->value);
    assert(number > cell->record);
    cell->record = number;
    if (!mark_is_blank(message->mark))
        changes_add(acceptor->changes, cell, version->version);
    return 0;
}

static bool register_same_bytes(const struct decree_value *a, const struct decree_value *b)
{
    return a->size == b->size && (a->size == 0 || memcmp(a->data, b->data, a->size) == 0);
}

/* Answers an accept for a version that has a vote in this ballot, or is decided. If the version is
 * decided, a member gets the decided value. A proposer outside the cluster understands only
 * "accepted" and "refused". Such a proposer may have sent any value, so it is refused unless its
 * value equals the stored value. */
static void register_confirm(const struct register_acceptor *acceptor, const struct cell *cell,
                             const struct cell_version *version,
                             const struct decree_register_message *message)
{
    struct decree_register_message answer = {.type = DECREE_REGISTER_ACCEPTED,
                                             .to = message->from,
                                             .number = message->number,
                                             .version = message->version,
                                             .ballot = message->ballot};

    assert(version->version == message->version);
    assert(version->decided || ballot_equal(version->voted, message->ballot));
    if (version->decided && message->from != 0) {
        answer.type = DECREE_REGISTER_DECIDED;
        answer.ballot = version->voted;
        answer.mark = version->mark;
        answer.value = version->value;
        register_outbox_reply(acceptor->outbox, cell->name, &answer, 0);
    } else if (register_same_bytes(version->value, message->value)) {
        register_outbox_reply(acceptor->outbox, cell->name, &answer, cell->record);
    } else {
        register_refuse(acceptor, cell, message);
    }
}

/* --- decisions --- */

static void register_keep_few(const struct register_acceptor *acceptor, struct cell *cell)
{
    uint64_t first = cell_keep_from(cell, acceptor->keep_versions);

    if (first > cell->first)
        cell_compact(cell, first);
}

/* Notes that this node's vote is for the chosen value, and appends a record of that. No record
 * is written if this node's own proposer made the decision, because after a restart it can find
 * the decision again with one query. */
static int register_decide_vote(const struct register_acceptor *acceptor, struct cell *cell,
                                struct cell_version *version,
                                const struct decree_register_message *message)
{
    struct register_record record = register_record_of(cell, REGISTER_DECIDED, version->version,
                                                       version->voted);

    assert(!version->decided);
    if (message->from != message->to && register_append(acceptor, &record) == 0)
        return DECREE_NOMEM;
    cell_decide(cell, version);
    return 0;
}

/* Stores a chosen value that is new to this node. It replaces a vote in a lower ballot, if there is
 * one. */
static int register_learn_value(const struct register_acceptor *acceptor, struct cell *cell,
                                const struct decree_register_message *message)
{
    struct register_record record = register_record_of(cell, REGISTER_LEARNED, message->version,
                                                       message->ballot);
    struct cell_version *version = cell_make(cell, message->version);

    record.mark = message->mark;
    record.value = message->value->data;
    record.value_size = message->value->size;
    if (version == NULL || register_append(acceptor, &record) == 0)
        return DECREE_NOMEM;
    assert(!version->decided);
    assert(ballot_compare(version->voted, message->ballot) < 0);
    cell_vote(cell, version, message->ballot, message->mark, message->value);
    cell_decide(cell, version);
    changes_add(acceptor->changes, cell, version->version);
    return 0;
}

/* Handles a message that the version was chosen in the message's ballot. If this node's vote has
 * that ballot or a higher one, the vote is for the chosen value. No reply has to wait for the
 * records that are appended here, so cell->record does not change. */
static int register_on_decided(const struct register_acceptor *acceptor, struct cell *cell,
                               const struct decree_register_message *message)
{
    struct cell_version *version = cell_find(cell, message->version);
    bool is_own_vote = version != NULL && ballot_compare(version->voted, message->ballot) >= 0;
    int error;

    if (message->version < cell->first || (version != NULL && version->decided))
        return 0; /* nothing new */
    if (mark_is_blank(message->mark) || (is_own_vote && mark_is_blank(version->mark)))
        return 0; /* a placeholder vote ("blank" in mark.h) is never decided */
    if (message->value == NULL &&
        (version == NULL || !ballot_equal(version->voted, message->ballot)))
        return 0; /* the message names a ballot only, and this node has no vote in it */
    if (is_own_vote)
        error = register_decide_vote(acceptor, cell, version, message);
    else
        error = register_learn_value(acceptor, cell, message);
    if (error != 0)
        return error;
    assert(message->version <= cell->chosen);
    *acceptor->losses += mark_is(cell_find(cell, message->version)->mark, MARK_LOSS);
    register_keep_few(acceptor, cell);
    return 0;
}

/* An accept also reports the ballot in which the previous version was chosen. This passes that
 * decision to the acceptor. If memory runs out, this node learns the decision later. */
static void register_learn_below(const struct register_acceptor *acceptor, struct cell *cell,
                                 const struct decree_register_message *message)
{
    struct decree_register_message decided = {.type = DECREE_REGISTER_DECIDED,
                                              .from = message->from,
                                              .to = message->to,
                                              .version = message->version - 1,
                                              .ballot = message->voted};

    (void)register_on_decided(acceptor, cell, &decided);
}

/* A DECIDED message may cover a run, which is a series of consecutive versions (run.h). This
 * function learns the decisions of all but the last, which the caller handles. If memory runs out,
 * this node learns of them later. */
static void register_learn_run(const struct register_acceptor *acceptor, struct cell *cell,
                               const struct decree_register_message *message)
{
    struct decree_register_message decided = {.type = DECREE_REGISTER_DECIDED,
                                              .from = message->from,
                                              .to = message->to,
                                              .ballot = message->ballot};

    if (message->first == 0 || message->first >= message->version ||
        message->version - message->first > RUN_VERSIONS_MAX ||
        !register_outbox_reserve_versions(acceptor->outbox,
                                          (uint32_t)(message->version - message->first)))
        return;
    for (decided.version = message->first; decided.version < message->version; decided.version++)
        (void)register_on_decided(acceptor, cell, &decided);
}

/* --- accept --- */

/* Returns false if the accept depends on the version below, for which this acceptor has no fitting
 * vote or decision; see SUPPORT in run.h. */
static bool register_has_support(const struct cell *cell,
                                 const struct decree_register_message *message)
{
    const struct cell_version *below;

    if (!mark_follows(message->mark))
        return true;
    below = cell_below(cell, message->version);
    for (uint64_t version = message->version - 1; below != NULL && below->version == version;
         version--) {
        if (below->decided)
            return ballot_compare(below->voted, message->ballot) <= 0;
        if (!ballot_equal(below->voted, message->ballot))
            return false;
        if (!mark_follows(below->mark))
            return true;
        below = cell_before(cell, below);
    }
    return false;
}

static int register_on_accept(const struct register_acceptor *acceptor, struct cell *cell,
                              const struct decree_register_message *message)
{
    struct cell_version *version;
    int error;

    if (!ballot_is_bottom(message->voted))
        register_learn_below(acceptor, cell, message);
    if (message->version < cell->first) {
        register_refuse(acceptor, cell, message);
        return 0;
    }
    version = cell_find(cell, message->version);
    if ((version == NULL || !version->decided) && !register_has_support(cell, message)) {
        register_refuse(acceptor, cell, message);
        return 0;
    }
    /* If this node has already voted in this ballot, it confirms that vote again, even if it has
     * promised a higher ballot since. Otherwise a reader might never confirm a chosen value on a
     * busy key. */
    if (version == NULL || (!version->decided && !ballot_equal(version->voted, message->ballot))) {
        if (ballot_compare(message->ballot, cell_promised(cell, message->version)) < 0) {
            register_refuse(acceptor, cell, message);
            return 0;
        }
        version = cell_make(cell, message->version);
        if (version == NULL)
            return DECREE_NOMEM;
        error = register_vote(acceptor, cell, version, message);
        if (error != 0)
            return error;
    }
    if (register_wants_answer(message))
        register_confirm(acceptor, cell, version, message);
    return 0;
}

/* --- compact --- */

/* Drops the versions below `first`, and appends a record so that they do not come back after a
 * restart. The decision of the latest chosen version is recorded first, because a compaction is
 * valid only below a chosen version. */
static int register_forget(const struct register_acceptor *acceptor, struct cell *cell,
                           uint64_t first)
{
    const struct cell_version *chosen = cell_find(cell, cell->chosen);
    struct register_record decided = register_record_of(cell, REGISTER_DECIDED, cell->chosen,
                                                        chosen->voted);
    struct register_record compact = register_record_of(cell, REGISTER_COMPACT, first,
                                                        (struct decree_ballot){0});
    uint64_t number = register_append(acceptor, &decided) == 0
                          ? 0
                          : register_append(acceptor, &compact);

    if (number == 0)
        return DECREE_NOMEM;
    assert(chosen->decided);
    assert(first > cell->forgotten);
    assert(number > cell->record);
    cell_compact(cell, first);
    cell->forgotten = first;
    cell->record = number;
    changes_add(acceptor->changes, cell, cell->chosen);
    return 0;
}

static int register_on_compact(const struct register_acceptor *acceptor, struct cell *cell,
                               const struct decree_register_message *message)
{
    uint64_t first = message->version < cell->chosen ? message->version : cell->chosen;
    struct decree_register_message answer;

    if (first > cell->forgotten) {
        int error = register_forget(acceptor, cell, first);

        if (error != 0)
            return error;
    }
    answer = register_report(cell, 0, DECREE_REGISTER_STATE, message);
    register_outbox_reply(acceptor->outbox, cell->name, &answer, cell->record);
    return 0;
}

int register_acceptor_on_message(struct register_acceptor *acceptor, struct cell *cell,
                                 const struct decree_register_message *message)
{
    switch (message->type) {
    case DECREE_REGISTER_QUERY:
        register_on_query(acceptor, cell, message);
        return 0;
    case DECREE_REGISTER_PREPARE:
        return register_on_prepare(acceptor, cell, message);
    case DECREE_REGISTER_ACCEPT:
        return register_on_accept(acceptor, cell, message);
    case DECREE_REGISTER_DECIDED:
        register_learn_run(acceptor, cell, message);
        return register_on_decided(acceptor, cell, message);
    case DECREE_REGISTER_COMPACT:
        return register_on_compact(acceptor, cell, message);
    case DECREE_REGISTER_NONE:
    case DECREE_REGISTER_STATE:
    case DECREE_REGISTER_PROMISE:
    case DECREE_REGISTER_ACCEPTED:
    case DECREE_REGISTER_REFUSED:
    case DECREE_REGISTER_PULL:
    case DECREE_REGISTER_PAGE:
    case DECREE_REGISTER_MESSAGE_TYPES:
        break;
    }
    assert(false); /* these messages go to the proposer */
    return 0;
}

/* --- copies --- */

int register_acceptor_compact(struct register_acceptor *acceptor, struct cell *cell, uint64_t first)
{
    if (first < cell->first || first > cell->chosen)
        first = cell->first;
    if (cell->first_wanted > first && cell->first_wanted <= cell->chosen)
        first = cell->first_wanted;
    return first > 1 && first > cell->forgotten ? register_forget(acceptor, cell, first) : 0;
}

static void register_want_first(struct cell *cell, uint64_t first)
{
    if (first > cell->first_wanted)
        cell->first_wanted = first;
}

static int register_adopt_value(const struct register_acceptor *acceptor, struct cell *cell,
                                const struct register_record *record)
{
    struct decree_register_message decided = {
        .type = DECREE_REGISTER_DECIDED,
        .to = acceptor->outbox->self,
        .version = record->version,
        .ballot = record->ballot,
        .mark = record->mark,
        .value = decree_value_copy(record->value, record->value_size)};
    int error = decided.value == NULL ? DECREE_NOMEM
                                      : register_on_decided(acceptor, cell, &decided);

    decree_value_unref(decided.value);
    return error;
}

static int register_note_vote(struct cell *cell, const struct register_record *record)
{
    struct cell_version *noted = cell_make(cell, record->version);

    if (noted == NULL)
        return DECREE_NOMEM;
    noted->reported = true;
    noted->reported_in_run |= mark_follows(record->mark);
    noted->was_chosen |= record->kind == REGISTER_DECIDED || mark_is(record->mark, MARK_LOSS);
    return 0;
}

int register_acceptor_adopt(struct register_acceptor *acceptor, struct cell *cell,
                            const struct register_record *record)
{
    const struct cell_version *known = cell_find(cell, record->version);
    bool wide = record->version == 0;

    if (record->kind == REGISTER_COMPACT) {
        register_want_first(cell, record->version);
        return register_acceptor_compact(acceptor, cell, record->version);
    }
    if (ballot_is_bottom(record->ballot) || (wide && record->kind != REGISTER_PROMISE))
        return DECREE_CORRUPT;
    if ((!wide && record->version < cell->first) || (known != NULL && known->decided))
        return 0;
    if (record->kind == REGISTER_LEARNED)
        return register_adopt_value(acceptor, cell, record);
    if (record->kind == REGISTER_LATE_VOTE)
        return register_note_vote(cell, record);
    if (record->kind != REGISTER_PROMISE)
        return DECREE_CORRUPT;
    if (ballot_compare(record->ballot, cell_promised(cell, record->version)) <= 0)
        return 0;
    return register_promise(acceptor, cell, record->version, wide, record->ballot);
}

/* --- restore --- */

/* Returns true if the version already has a decision, or a newer vote than the record's. After
 * damage to the journal, a start replays both the intact records of the damaged journal and those
 * of the new one. The two overlap, so an older vote may come after a newer one. */
static bool register_is_outdated(const struct cell_version *version,
                                 const struct register_record *record)
{
    return record->kind != REGISTER_LEARNED &&
           (version->decided || ballot_compare(record->ballot, version->voted) < 0);
}

static int register_restore_vote(struct cell *cell, const struct register_record *record)
{
    struct decree_value *value = decree_value_copy(record->value, record->value_size);
    struct cell_version *version = value == NULL ? NULL : cell_make(cell, record->version);

    if (version == NULL) {
        decree_value_unref(value);
        return DECREE_NOMEM;
    }
    if (record->kind != REGISTER_LEARNED)
        cell_promise(cell, version, record->kind == REGISTER_VOTE, record->ballot);
    if (!register_is_outdated(version, record))
        cell_vote(cell, version, record->ballot, record->mark, value);
    decree_value_unref(value);
    if (record->kind == REGISTER_LEARNED)
        cell_decide(cell, version);
    return 0;
}

static int register_restore_promise(struct cell *cell, const struct register_record *record)
{
    struct cell_version *version = NULL;

    if (record->version != 0) {
        version = cell_make(cell, record->version);
        if (version == NULL)
            return DECREE_NOMEM;
    }
    cell_promise(cell, version, record->version == 0, record->ballot);
    return 0;
}

static bool register_contradicts(const struct cell *cell, const struct register_record *record)
{
    const struct cell_version *version = cell_find(cell, record->version);

    if (record->kind == REGISTER_COMPACT)
        return record->version > cell->chosen;
    if (ballot_is_bottom(record->ballot))
        return true;
    if (record->kind == REGISTER_DECIDED)
        return version == NULL || version->value == NULL ||
               !ballot_equal(version->voted, record->ballot);
    return record->kind != REGISTER_PROMISE && record->version == 0;
}

/* Returns true if the record says that a version was decided, but the vote with its value is
 * missing from the journal; see LOSS in copy.c. */
static bool register_lacks_value(const struct cell *cell, const struct register_record *record)
{
    return record->kind == REGISTER_DECIDED && record->version != 0 &&
           register_contradicts(cell, record);
}

int register_acceptor_restore(struct register_acceptor *acceptor, struct cell *cell,
                              const struct register_record *record)
{
    int error = 0;

    if (record->version != 0 && record->version < cell->first) {
        /* The record's version is already compacted, because the node now keeps fewer versions
         * than when it wrote the record. A vote still counts as a promise for the key. */
        if (record->kind == REGISTER_VOTE)
            cell_promise(cell, NULL, true, record->ballot);
        if (record->kind == REGISTER_COMPACT && record->version > cell->forgotten)
            /* peers that keep more versions learn of the compaction from this node */
            cell->forgotten = record->version;
        return 0;
    }
    if (acceptor->needs_repair && record->kind == REGISTER_COMPACT)
        /* The record of the decision that allowed this compaction may be lost. So remember to
         * compact once such a decision is known. */
        register_want_first(cell, record->version);
    if (acceptor->needs_repair && register_lacks_value(cell, record))
        return register_note_vote(cell, record);
    if (register_contradicts(cell, record))
        return acceptor->was_cut ? 0 : DECREE_CORRUPT;
    switch (record->kind) {
    case REGISTER_PROMISE:
        return register_restore_promise(cell, record);
    case REGISTER_VOTE:
    case REGISTER_LATE_VOTE:
    case REGISTER_LEARNED:
        error = register_restore_vote(cell, record);
        break;
    case REGISTER_DECIDED:
        cell_decide(cell, cell_find(cell, record->version));
        break;
    case REGISTER_COMPACT:
        cell_compact(cell, record->version);
        cell->forgotten = record->version;
        /* A client may have set any of the compacted versions by its explicit number, and the votes
         * that would show this may be gone. So cell->named must cover them all. */
        if (record->version > cell->named + 1)
            cell->named = record->version - 1;
        break;
    case REGISTER_BOOT:
    case REGISTER_FENCE:
    case REGISTER_SALVAGE:
        assert(false); /* these records have no key */
    }
    if (error == 0)
        register_keep_few(acceptor, cell);
    return error;
}
