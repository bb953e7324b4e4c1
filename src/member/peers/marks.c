/* SPDX-License-Identifier: MIT */
/* marks.c -- detects a member that runs on an old copy of its data directory; see marks.h. */
#include "marks.h"

#include "arithmetic.h"
#include "numbers.h"

/* This node writes to its own journal how far its peers' journals have come (marks.h). It does so
 * at most this many times in a heartbeat interval. */
#define MEMOS_PER_HEARTBEAT 10u
/* That write may be delayed by this multiple of the shortest time between two writes. At 100
 * commands a second, the next command nearly always wakes the node within the delay, so the write
 * needs no wake-up of its own. */
#define LATE_MEMOS 2u
#define PEERS_BYTES_MAX (ROSTER_SEATS * (VARINT_BYTES_MAX + MARK_BYTES_MAX + 1))

/* Returns when a node that has just started stops waiting for its peers' answers, or UINT64_MAX if
 * it does not wait. */
static uint64_t marks_wait_ends_ns(const struct marks *marks)
{
    if (marks->has_heard)
        return UINT64_MAX;
    if (marks->wait_ends_ns != 0)
        return marks->wait_ends_ns;
    return marks->answers ? UINT64_MAX : marks->view->started_ns + marks->view->election_ns / 2;
}

/* Computes when marks_turn() must run next. Call this after each change that gives it work. */
static void marks_plan(struct marks *marks)
{
    uint64_t late_ns = LATE_MEMOS * marks->view->heartbeat_ns / MEMOS_PER_HEARTBEAT;

    marks->wake_ns = marks->latest_ns = marks->history_due ? 0 : marks_wait_ends_ns(marks);
    if (marks->peers_due) {
        marks->wake_ns = min_u64(marks->wake_ns, marks->peers_at_ns);
        marks->latest_ns = min_u64(marks->latest_ns, marks->peers_at_ns + late_ns);
    }
    marks->is_waiting = marks->read_due || (marks->listed_lsn != 0 && !marks->gives_marks);
}

/* ---- the journal's records with marks, called memos ---- */

static void marks_write_peers(const struct marks *marks, struct writer *writer)
{
    for (uint32_t seat = 0; seat < ROSTER_SEATS; seat++) {
        if (marks->peers[seat].id == 0)
            continue;
        write_varint(writer, marks->peers[seat].id);
        mark_write(marks->peers[seat].mark, writer);
        write_varint(writer, 1);
    }
}

static void marks_read_peers(struct marks *marks, struct reader *reader)
{
    while (!reader->failed && reader_left(reader) > 0) {
        uint64_t id = read_varint(reader);
        struct greeting_mark mark = mark_read(reader);

        (void)read_varint(reader);
        if (!reader->failed && id <= INT32_MAX)
            marks_witness(marks, (struct peer_mark){(decree_node_id)id, mark});
    }
}

/* Appends a record with the history of starts or the peers' marks. Returns the record's lsn in the Paxos
 * core's numbering, or 0 if there is no room now. */
static decree_lsn marks_append(struct marks *marks, enum memo_kind kind)
{
    struct decree_status status;
    struct writer writer;
    uint8_t bytes[1 + START_HISTORY_BYTES_MAX + PEERS_BYTES_MAX];
    /* Allocate no more than the exact size, because the journal may keep the value for long. */
    struct decree_value *value;
    bool is_appended;

    writer_init(&writer, bytes, sizeof(bytes));
    write_varint(&writer, kind);
    if (kind == MEMO_START_HISTORY)
        start_history_write(&marks->history, &writer);
    else
        marks_write_peers(marks, &writer);
    assert(!writer.failed);
    if ((value = decree_value_copy(bytes, (uint32_t)(writer.at - bytes))) == NULL)
        return 0;
    is_appended = paxos_append_memo(marks->log->paxos, value);
    decree_value_unref(value);
    marks->log->stepped = true;
    decree_paxos_status(marks->log->paxos, &status);
    return is_appended ? status.appended : 0;
}

static void marks_append_history(struct marks *marks)
{
    decree_lsn lsn = marks_append(marks, MEMO_START_HISTORY);

    marks->history_due = lsn == 0;
    if (lsn != 0 && marks->is_listed && marks->listed_lsn == 0)
        marks->listed_lsn = marks->log->sync_wanted = lsn;
}

static void marks_append_peers(struct marks *marks)
{
    marks->peers_lsn = marks_append(marks, MEMO_PEERS);
    marks->peers_due = marks->peers_lsn == 0;
    marks->peers_at_ns = marks->view->now_ns + marks->view->heartbeat_ns / MEMOS_PER_HEARTBEAT;
}

bool marks_rewrite(struct marks *marks)
{
    if (!marks->view->has_roster || marks->view->is_volatile)
        return true;
    marks_append_history(marks);
    marks_append_peers(marks);
    marks_plan(marks);
    return !marks->history_due && !marks->peers_due;
}

/* ---- the start ---- */

void marks_restore(struct marks *marks, const struct decree_record *record, bool is_salvaged)
{
    const struct decree_command *boot = &record->pvalue.command;
    struct reader reader;
    uint64_t kind;

    if (boot->origin == 0)
        marks->has_history = false;
    if (boot->value == NULL)
        return;
    reader_init(&reader, boot->value->data, boot->value->size);
    kind = read_varint(&reader);
    if (kind == MEMO_PEERS)
        marks_read_peers(marks, &reader);
    else if (kind == MEMO_START_HISTORY && !is_salvaged)
        marks->has_history = start_history_read(&reader, &marks->history);
}

/* Earlier releases kept no list of starts (start_history.h), and did not record the random id of a start.
 * If such a release ran last, its start is listed with the id 0, which matches any id. */
void marks_prepare(struct marks *marks, const struct engine_numbers *numbers, decree_lsn lsn)
{
    struct decree_status status;

    decree_paxos_status(marks->log->paxos, &status);
    if (!marks->has_history && status.incarnation > 0) {
        marks->history = (struct start_history){.floor = status.incarnation - 1};
        start_history_add(&marks->history,
                          (struct greeting_mark){0, status.incarnation, START_HISTORY_OPEN});
    }
    start_history_close(&marks->history, lsn);
    start_history_forget(&marks->history, marks->view->standing.doubt);
    paxos_skip_numbers(marks->log->paxos, numbers->sequences, numbers->rounds);
    side_core_skip_numbers(marks->side, numbers);
}

static void marks_randomise_ballots(struct marks *marks, uint64_t bits)
{
    paxos_leap_ballot(marks->log->paxos, bits);
    side_core_mask_ballots(marks->side, bits);
}

static void marks_begin_to_answer(struct marks *marks)
{
    marks->answers = marks->log->stepped = true;
    marks->out->wants |= WANT_TURN;
    paxos_hold_reads(marks->log->paxos, false);
}

static void marks_confirm(struct marks *marks)
{
    marks->has_heard = marks->is_confirmed = true;
    marks->read_due = false;
    marks_begin_to_answer(marks);
    marks_randomise_ballots(marks, 0);
    marks_on_read(marks);
}

/* In two cases the node need not wait for its peers to check it. At its first start, its data
 * directory cannot be an old copy. And in a recovery, no peer can know a later state of it. */
void marks_start(struct marks *marks, const struct engine_numbers *numbers)
{
    (void)marks_rewrite(marks);
    paxos_hold_proposals(marks->log->paxos, true);
    paxos_hold_reads(marks->log->paxos, true);
    marks_randomise_ballots(marks, numbers->ballots);
    if (marks->view->incarnation == 1 || marks->view->standing.recovering)
        marks_confirm(marks);
    marks_plan(marks);
}

/* ---- marks ---- */

/* The peer may even have seen a record of the present start that this node does not have. That
 * happens if a virtual machine was resumed from an earlier image of its memory. */
bool marks_compare(struct marks *marks, decree_node_id witness, struct greeting_mark seen)
{
    if (seen.run == marks->view->run ? seen.lsn <= marks->view->persisted
                                     : start_history_has(&marks->history, seen))
        return true;
    effects_add(
        marks->out,
        (struct effect){EFFECT_END, {.end = {ENGINE_FATE_OUTDATED, witness, seen.incarnation}}});
    return false;
}

struct peer_mark marks_of_peer(const struct marks *marks, decree_node_id id)
{
    const struct peer_mark *kept = &marks->peers[roster_seat(id)];

    return kept->id == id ? *kept : (struct peer_mark){.id = 0};
}

static void marks_note_change(struct marks *marks)
{
    if (marks->peers_due || marks->view->is_volatile)
        return;
    marks->peers_due = true;
    marks_plan(marks);
}

/* A seat is reused after its member has left. The later member has the higher id, and its mark
 * replaces the seat's entry. */
void marks_witness(struct marks *marks, struct peer_mark seen)
{
    struct peer_mark *kept = &marks->peers[roster_seat(seen.id)];
    bool is_new_start = seen.id > kept->id || seen.mark.incarnation > kept->mark.incarnation;

    if (seen.mark.incarnation == 0 || seen.mark.incarnation >= GREETING_INCARNATION_MAX ||
        seen.id < kept->id ||
        !(is_new_start || (seen.mark.run == kept->mark.run && seen.mark.lsn > kept->mark.lsn)))
        return;
    *kept = seen;
    marks_note_change(marks);
}

void marks_on_stamp(struct marks *marks, decree_node_id id, struct stamp stamp)
{
    struct peer_mark *kept = &marks->peers[roster_seat(id)];

    if (stamp.lsn <= kept->mark.lsn || kept->id != id ||
        stamp.run != (kept->mark.run & STAMP_RUN_MASK))
        return;
    kept->mark.lsn = stamp.lsn;
    marks_note_change(marks);
}

/* ---- turns ---- */

void marks_hear(struct marks *marks, bool any, bool all)
{
    const struct view *view = marks->view;

    if (any && !marks->is_listed && !view->is_volatile) {
        start_history_add(&marks->history,
                          (struct greeting_mark){view->run, view->incarnation, START_HISTORY_OPEN});
        marks->is_listed = marks->history_due = true;
    }
    if (any && marks->wait_ends_ns == 0)
        marks->wait_ends_ns = view->now_ns + view->election_ns / 2;
    if (all && !marks->is_confirmed)
        marks_confirm(marks);
    marks_plan(marks);
}

void marks_on_read(struct marks *marks)
{
    paxos_hold_proposals(marks->log->paxos, false);
    marks->log->stepped = true;
}

void marks_turn(struct marks *marks)
{
    if (marks->history_due)
        marks_append_history(marks);
    if (marks->peers_due && marks->view->now_ns >= marks->peers_at_ns)
        marks_append_peers(marks);
    if (!marks->gives_marks && marks->listed_lsn != 0 &&
        marks->listed_lsn <= marks->log->persisted) {
        marks->gives_marks = true;
        marks->out->wants |= WANT_TURN | WANT_GREETINGS;
    }
    if (marks->view->now_ns >= marks_wait_ends_ns(marks)) {
        marks->has_heard = marks->wait_ends_ns != 0;
        marks->read_due = marks->read_due || !marks->answers;
        marks_begin_to_answer(marks);
    }
    if (marks->read_due) {
        struct decree_event event = {.type = DECREE_EVENT_READ, .u.read = MARKS_READ};

        marks->read_due = log_core_step(marks->log, &event) != 0;
    }
    marks_plan(marks);
}
