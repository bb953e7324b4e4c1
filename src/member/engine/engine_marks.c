/* SPDX-License-Identifier: MIT */
/* engine_marks.c -- see engine_marks.h. */
#include "engine_marks.h"

#include "engine_inside.h"
#include "numbers.h"

#define MEMOS_PER_HEARTBEAT 10u /* of the peers, at most */
#define RUN_STAMP_MASK ((UINT64_C(1) << 28) - 1)
#define PEERS_BYTES_MAX (ROSTER_SEATS * (VARINT_BYTES_MAX + MARK_BYTES_MAX + 1))

enum memo_kind { MEMO_LINEAGE = 1, MEMO_PEERS };

/* ---- memos ---- */

static void marks_write_peers(const struct engine_marks *marks, struct writer *writer)
{
    for (uint32_t seat = 0; seat < ROSTER_SEATS; seat++) {
        if (marks->peers[seat].id == 0)
            continue;
        write_varint(writer, marks->peers[seat].id);
        mark_write(marks->peers[seat].mark, writer);
        write_varint(writer, marks->peers[seat].has_release_3);
    }
}

static void marks_read_peers(struct engine *engine, struct reader *reader)
{
    while (!reader->failed && reader_left(reader) > 0) {
        uint64_t id = read_varint(reader);
        struct greeting_mark mark = mark_read(reader);
        bool has_release_3 = read_varint(reader) == 1;

        if (!reader->failed && id <= INT32_MAX)
            marks_witness(engine, (decree_node_id)id, mark, has_release_3);
    }
}

/* Returns the core's lsn of the memo; 0: there is no room now. */
static decree_lsn marks_append(struct engine *engine, enum memo_kind kind)
{
    const struct engine_marks *marks = &engine->members->marks;
    struct decree_status status;
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        1 + (kind == MEMO_LINEAGE ? LINEAGE_BYTES_MAX : PEERS_BYTES_MAX), &writer);
    bool is_appended;

    if (value == NULL)
        return 0;
    write_varint(&writer, kind);
    if (kind == MEMO_LINEAGE)
        lineage_write(&marks->lineage, &writer);
    else
        marks_write_peers(marks, &writer);
    is_appended = paxos_append_memo(engine->paxos, roster_value_end(value, &writer));
    decree_value_unref(value);
    engine->stepped = true;
    decree_paxos_status(engine->paxos, &status);
    return is_appended ? status.appended : 0;
}

static void marks_append_lineage(struct engine *engine)
{
    struct engine_marks *marks = &engine->members->marks;
    decree_lsn lsn = marks_append(engine, MEMO_LINEAGE);

    marks->lineage_due = lsn == 0;
    if (lsn != 0 && marks->is_listed && marks->listed_lsn == 0)
        marks->listed_lsn = engine->sync_wanted = lsn;
}

static void marks_append_peers(struct engine *engine)
{
    struct engine_marks *marks = &engine->members->marks;

    marks->peers_lsn = marks_append(engine, MEMO_PEERS);
    marks->peers_due = marks->peers_lsn == 0;
    marks->peers_at_ns = engine->now_ns + engine->members->heartbeat_ns / MEMOS_PER_HEARTBEAT;
}

bool marks_rewrite(struct engine *engine)
{
    if (engine->members == NULL || engine->members->config.is_volatile)
        return true;
    marks_append_lineage(engine);
    marks_append_peers(engine);
    return !engine->members->marks.lineage_due && !engine->members->marks.peers_due;
}

/* ---- the start ---- */

void marks_restore(struct engine *engine, const struct decree_record *record, bool is_salvaged)
{
    const struct decree_command *boot = &record->pvalue.command;
    struct engine_marks *marks = &engine->members->marks;
    struct reader reader;
    uint64_t kind;

    if (boot->origin == 0)
        marks->has_lineage = false;
    if (boot->value == NULL)
        return;
    reader_init(&reader, boot->value->data, boot->value->size);
    kind = read_varint(&reader);
    if (kind == MEMO_PEERS)
        marks_read_peers(engine, &reader);
    else if (kind == MEMO_LINEAGE && !is_salvaged)
        marks->has_lineage = lineage_read(&reader, &marks->lineage);
}

/* An earlier release has not recorded the name of its start, so any name counts for that one. */
static void marks_close_lineage(struct engine *engine, uint64_t last_incarnation)
{
    struct engine_marks *marks = &engine->members->marks;

    if (!marks->has_lineage && last_incarnation > 0) {
        marks->lineage = (struct lineage){.floor = last_incarnation - 1};
        lineage_add(&marks->lineage, (struct greeting_mark){0, last_incarnation, LINEAGE_OPEN});
    }
    lineage_close(&marks->lineage, engine->lsns.appended);
    lineage_forget(&marks->lineage, engine->members->standing.doubt);
}

void marks_prepare(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct engine_numbers *numbers = &members->config.numbers;
    struct decree_status status;

    decree_paxos_status(engine->paxos, &status);
    marks_close_lineage(engine, status.incarnation);
    paxos_skip_numbers(engine->paxos, numbers->sequences, numbers->rounds);
    engine_registers_skip_numbers(engine, numbers->sequences, numbers->requests);
}

static void marks_begin_to_answer(struct engine *engine)
{
    struct engine_members *members = engine->members;

    members->marks.answers = members->due = engine->stepped = true;
    paxos_hold_reads(engine->paxos, false);
}

static void marks_confirm(struct engine *engine)
{
    struct engine_marks *marks = &engine->members->marks;

    marks->has_heard = marks->is_confirmed = true;
    marks->read_due = false;
    marks_begin_to_answer(engine);
    paxos_leap_ballot(engine->paxos, 0);
    engine_registers_mask_ballots(engine, 0);
    marks_on_read(engine);
}

/* A folder at its first start is no copy of a used one, and a recovery makes a cluster without witnesses. */
void marks_start(struct engine *engine)
{
    const struct engine_numbers *numbers = &engine->members->config.numbers;

    (void)marks_rewrite(engine);
    paxos_hold_proposals(engine->paxos, true);
    paxos_hold_reads(engine->paxos, true);
    paxos_leap_ballot(engine->paxos, numbers->ballots);
    engine_registers_mask_ballots(engine, numbers->ballots);
    if (engine->incarnation == 1 || engine->members->standing.recovering)
        marks_confirm(engine);
    marks_hear(engine);
}

/* ---- this node's marks ---- */

/* Records that nobody waits for do not count, or the memos of two members would cause each other for ever. */
struct greeting_mark marks_own(const struct engine *engine)
{
    const struct engine_members *members = engine->members;
    decree_lsn lsn = engine->persisted < engine->awaited ? engine->persisted : engine->awaited;

    return (struct greeting_mark){members->run,
                                  members->marks.gives_marks ? engine->incarnation : 0, lsn};
}

/* incarnation: the highest that a twin is known to have. witness: 0 for the log. */
static void marks_expose(struct engine *engine, uint64_t incarnation, decree_node_id witness)
{
    struct engine_members *members = engine->members;

    if (members->fate != ENGINE_FATE_NONE)
        return;
    if (members->standing.start_bound < incarnation + STANDING_STARTS)
        members->standing.start_bound = incarnation + STANDING_STARTS;
    standing_doubt(&members->standing);
    members->unsaved = true;
    members_end(engine, ENGINE_FATE_OUTDATED, witness);
}

/* A later mark of this very start comes from a machine that was resumed with its memory. */
bool marks_compare(struct engine *engine, const struct engine_peer *peer)
{
    const struct engine_members *members = engine->members;
    struct greeting_mark seen = peer->greeting.your_mark;

    if (seen.run == members->run ? seen.lsn <= engine->persisted
                                 : lineage_has(&members->marks.lineage, seen))
        return true;
    marks_expose(engine, seen.incarnation, peer->id);
    return false;
}

void marks_check_twin(struct engine *engine)
{
    uint64_t twin = paxos_twin(engine->paxos);

    if (twin == 0 || engine->members == NULL || engine->members->standing.recovering)
        return;
    engine->machine_slot = UINT64_MAX; /* the machine gets no further command */
    if (engine->members->config.is_volatile)
        members_end(engine, ENGINE_FATE_EMPTIED, 0);
    else
        marks_expose(engine, twin < GREETING_INCARNATION_MAX ? twin : 0, 0);
}

void marks_stamp(const struct engine *engine, uint64_t *lsn, uint64_t *run)
{
    if (engine->members == NULL || !engine->members->marks.gives_marks)
        return;
    *lsn = marks_own(engine).lsn;
    *run = engine->members->run & RUN_STAMP_MASK;
}

/* ---- the marks of peers ---- */

struct greeting_mark marks_of_peer(const struct engine *engine, decree_node_id id)
{
    const struct peer_mark *kept = &engine->members->marks.peers[roster_seat(id)];

    return kept->id == id ? kept->mark : (struct greeting_mark){0, 0, 0};
}

bool marks_saw_release_3(const struct engine *engine, decree_node_id id)
{
    const struct peer_mark *kept = &engine->members->marks.peers[roster_seat(id)];

    return kept->id == id && kept->has_release_3;
}

/* A later member at the same seat has a higher id. */
void marks_witness(struct engine *engine, decree_node_id id, struct greeting_mark mark,
                   bool has_release_3)
{
    struct engine_marks *marks = &engine->members->marks;
    struct peer_mark *kept = &marks->peers[roster_seat(id)];
    bool is_new_start = id > kept->id || mark.incarnation > kept->mark.incarnation;

    if (mark.incarnation == 0 || mark.incarnation >= GREETING_INCARNATION_MAX || id < kept->id ||
        !(is_new_start || (mark.run == kept->mark.run && mark.lsn > kept->mark.lsn)))
        return;
    *kept = (struct peer_mark){id, mark, has_release_3};
    marks->peers_due = !engine->members->config.is_volatile;
}

void marks_on_vote(struct engine *engine, const struct engine_peer *peer, uint64_t lsn,
                   uint64_t run)
{
    struct greeting_mark mark = marks_of_peer(engine, peer->id);

    mark.lsn = lsn;
    if (run == (mark.run & RUN_STAMP_MASK))
        marks_witness(engine, peer->id, mark, true);
}

struct engine_witness engine_witness(const struct engine *engine, decree_node_id member)
{
    const struct engine_marks *marks = &engine->members->marks;
    struct greeting_mark mark = marks_of_peer(engine, member);

    return (struct engine_witness){.incarnation = mark.incarnation,
                                   .lsn = mark.lsn,
                                   .is_durable = !marks->peers_due &&
                                                 marks->peers_lsn <= engine->persisted_stepped};
}

/* ---- turns ---- */

static void marks_list_start(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct engine_marks *marks = &members->marks;

    if (marks->is_listed || members->config.is_volatile)
        return;
    lineage_add(&marks->lineage,
                (struct greeting_mark){members->run, engine->incarnation, LINEAGE_OPEN});
    marks->is_listed = marks->lineage_due = true;
}

void marks_hear(struct engine *engine)
{
    struct engine_members *members = engine->members;
    bool all = true, any = false;

    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];

        all = all && !(peer->is_member && peer->state == PEER_UNKNOWN);
        any = any || peer->state == PEER_RECOGNISED || peer->state == PEER_OLD_RELEASE;
    }
    if (any)
        marks_list_start(engine);
    if (any && members->marks.hearing_ends_ns == 0)
        members->marks.hearing_ends_ns = engine->now_ns + members->election_ns / 2;
    if (all && !members->marks.is_confirmed)
        marks_confirm(engine);
}

void marks_on_read(struct engine *engine)
{
    paxos_hold_proposals(engine->paxos, false);
    engine->stepped = true;
}

/* When the present wait for the peers ends; UINT64_MAX: there is none. */
static uint64_t marks_wait_ends_ns(const struct engine_members *members)
{
    const struct engine_marks *marks = &members->marks;

    if (marks->has_heard)
        return UINT64_MAX;
    if (marks->hearing_ends_ns != 0)
        return marks->hearing_ends_ns;
    return marks->answers ? UINT64_MAX : members->started_ns + members->election_ns / 2;
}

uint64_t marks_wake_at(const struct engine *engine)
{
    const struct engine_marks *marks = &engine->members->marks;
    uint64_t memo_ns = marks->peers_due ? marks->peers_at_ns : UINT64_MAX;
    uint64_t wait_ns = marks_wait_ends_ns(engine->members);

    if (marks->lineage_due)
        return engine->now_ns;
    return wait_ns < memo_ns ? wait_ns : memo_ns;
}

static void marks_end_wait(struct engine *engine)
{
    struct engine_marks *marks = &engine->members->marks;

    marks->has_heard = marks->hearing_ends_ns != 0;
    marks->read_due = marks->read_due || !marks->answers;
    marks_begin_to_answer(engine);
}

void marks_turn(struct engine *engine)
{
    struct engine_members *members = engine->members;
    struct engine_marks *marks = &members->marks;

    if (marks->lineage_due)
        marks_append_lineage(engine);
    if (marks->peers_due && engine->now_ns >= marks->peers_at_ns)
        marks_append_peers(engine);
    if (!marks->gives_marks && marks->listed_lsn != 0 &&
        marks->listed_lsn <= engine->persisted_stepped)
        marks->gives_marks = members->has_news = members->due = true;
    if (engine->now_ns >= marks_wait_ends_ns(members))
        marks_end_wait(engine);
    if (marks->read_due) {
        struct decree_event event = {.type = DECREE_EVENT_READ, .u.read = MARKS_READ};

        marks->read_due = engine_step(engine, &event) != 0;
    }
}

struct engine_numbers engine_numbers_draw(uint64_t seed)
{
    struct engine_numbers numbers;
    struct prng prng;

    prng_init(&prng, seed);
    numbers.sequences = prng_next(&prng) >> 16;
    numbers.rounds = prng_next(&prng) >> 33;
    numbers.requests = prng_next(&prng) >> 25;
    numbers.ballots = 1 + prng_below(&prng, UINT16_MAX);
    return numbers;
}
