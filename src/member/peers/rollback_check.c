/* SPDX-License-Identifier: MIT */
/* rollback_check.c -- detects a member that runs on an old copy of its data directory; see
 * rollback_check.h. */
#include "rollback_check.h"

#include "arithmetic.h"
#include "numbers.h"

/* This node writes to its own journal how far its peers' journals have come (rollback_check.h). It
 * does so at most this many times in a heartbeat interval. */
#define MEMOS_PER_HEARTBEAT 10u
/* That write may be delayed by this multiple of the shortest time between two writes. At 100
 * commands a second, the next command nearly always wakes the node within the delay, so the write
 * needs no wake-up of its own. */
#define LATE_MEMOS 2u
#define PEERS_BYTES_MAX (ROSTER_SEATS * (VARINT_BYTES_MAX + JOURNAL_POSITION_BYTES_MAX + 1))

/* Returns when a node that has just started stops waiting for its peers' answers, or UINT64_MAX if
 * it does not wait. */
static uint64_t rollback_check_wait_ends_ns(const struct rollback_check *check)
{
    if (check->has_heard)
        return UINT64_MAX;
    if (check->wait_ends_ns != 0)
        return check->wait_ends_ns;
    return check->answers ? UINT64_MAX : check->view->started_ns + check->view->election_ns / 2;
}

/* Computes when rollback_check_turn() must run next. Call this after each change that gives it
 * work. */
static void rollback_check_plan(struct rollback_check *check)
{
    uint64_t late_ns = LATE_MEMOS * check->view->heartbeat_ns / MEMOS_PER_HEARTBEAT;

    check->wake_ns = check->latest_ns = check->history_due ? 0 : rollback_check_wait_ends_ns(check);
    if (check->peers_due) {
        check->wake_ns = min_u64(check->wake_ns, check->peers_at_ns);
        check->latest_ns = min_u64(check->latest_ns, check->peers_at_ns + late_ns);
    }
    check->is_waiting = check->read_due || (check->listed_lsn != 0 && !check->gives_positions);
}

/* ---- the journal's records with positions, called memos ---- */

static void rollback_check_write_peers(const struct rollback_check *check, struct writer *writer)
{
    for (uint32_t seat = 0; seat < ROSTER_SEATS; seat++) {
        if (check->peers[seat].id == 0)
            continue;
        write_varint(writer, check->peers[seat].id);
        journal_position_write(check->peers[seat].position, writer);
        write_varint(writer, 1);
    }
}

static void rollback_check_read_peers(struct rollback_check *check, struct reader *reader)
{
    while (!reader->failed && reader_left(reader) > 0) {
        uint64_t id = read_varint(reader);
        struct journal_position position = journal_position_read(reader);

        (void)read_varint(reader);
        if (!reader->failed && id <= INT32_MAX)
            rollback_check_witness(check, (struct peer_position){(decree_node_id)id, position});
    }
}

/* Appends a record with the history of starts or the peers' positions. Returns the record's lsn in the
 * Paxos core's numbering, or 0 if there is no room now. */
static decree_lsn rollback_check_append(struct rollback_check *check, enum memo_kind kind)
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
        start_history_write(&check->history, &writer);
    else
        rollback_check_write_peers(check, &writer);
    assert(!writer.failed);
    if ((value = decree_value_copy(bytes, (uint32_t)(writer.at - bytes))) == NULL)
        return 0;
    is_appended = paxos_append_memo(check->log->paxos, value);
    decree_value_unref(value);
    check->log->stepped = true;
    decree_paxos_status(check->log->paxos, &status);
    return is_appended ? status.appended : 0;
}

static void rollback_check_append_history(struct rollback_check *check)
{
    decree_lsn lsn = rollback_check_append(check, MEMO_START_HISTORY);

    check->history_due = lsn == 0;
    if (lsn != 0 && check->is_listed && check->listed_lsn == 0)
        check->listed_lsn = check->log->sync_wanted = lsn;
}

static void rollback_check_append_peers(struct rollback_check *check)
{
    check->peers_lsn = rollback_check_append(check, MEMO_PEERS);
    check->peers_due = check->peers_lsn == 0;
    check->peers_at_ns = check->view->now_ns + check->view->heartbeat_ns / MEMOS_PER_HEARTBEAT;
}

bool rollback_check_rewrite(struct rollback_check *check)
{
    if (!check->view->has_roster || check->view->is_volatile)
        return true;
    rollback_check_append_history(check);
    rollback_check_append_peers(check);
    rollback_check_plan(check);
    return !check->history_due && !check->peers_due;
}

/* ---- the start ---- */

void rollback_check_restore(struct rollback_check *check, const struct decree_record *record,
                            bool is_salvaged)
{
    const struct decree_command *boot = &record->pvalue.command;
    struct reader reader;
    uint64_t kind;

    if (boot->origin == 0)
        check->has_history = false;
    if (boot->value == NULL)
        return;
    reader_init(&reader, boot->value->data, boot->value->size);
    kind = read_varint(&reader);
    if (kind == MEMO_PEERS)
        rollback_check_read_peers(check, &reader);
    else if (kind == MEMO_START_HISTORY && !is_salvaged)
        check->has_history = start_history_read(&reader, &check->history);
}

/* Earlier releases kept no list of starts (start_history.h), and did not record the random id of a start.
 * If such a release ran last, its start is listed with the id 0, which matches any id. */
void rollback_check_prepare(struct rollback_check *check, const struct engine_numbers *numbers,
                            decree_lsn lsn)
{
    struct decree_status status;

    decree_paxos_status(check->log->paxos, &status);
    if (!check->has_history && status.incarnation > 0) {
        check->history = (struct start_history){.floor = status.incarnation - 1};
        start_history_add(&check->history,
                          (struct journal_position){0, status.incarnation, START_HISTORY_OPEN});
    }
    start_history_close(&check->history, lsn);
    start_history_forget(&check->history, check->view->metadata.repair_incarnation);
    paxos_skip_numbers(check->log->paxos, numbers->sequences, numbers->rounds);
    side_core_skip_numbers(check->side, numbers);
}

static void rollback_check_randomise_ballots(struct rollback_check *check, uint64_t bits)
{
    paxos_leap_ballot(check->log->paxos, bits);
    side_core_mask_ballots(check->side, bits);
}

static void rollback_check_begin_to_answer(struct rollback_check *check)
{
    check->answers = check->log->stepped = true;
    check->out->wants |= WANT_TURN;
    paxos_hold_reads(check->log->paxos, false);
}

static void rollback_check_confirm(struct rollback_check *check)
{
    check->has_heard = check->is_confirmed = true;
    check->read_due = false;
    rollback_check_begin_to_answer(check);
    rollback_check_randomise_ballots(check, 0);
    rollback_check_on_read(check);
}

/* In two cases the node need not wait for its peers to check it. At its first start, its data
 * directory cannot be an old copy. And in a recovery, no peer can know a later state of it. */
void rollback_check_start(struct rollback_check *check, const struct engine_numbers *numbers)
{
    (void)rollback_check_rewrite(check);
    paxos_hold_proposals(check->log->paxos, true);
    paxos_hold_reads(check->log->paxos, true);
    rollback_check_randomise_ballots(check, numbers->ballots);
    if (check->view->incarnation == 1 || check->view->metadata.recovering)
        rollback_check_confirm(check);
    rollback_check_plan(check);
}

/* ---- positions ---- */

/* The peer may even have seen a record of the present start that this node does not have. That
 * happens if a virtual machine was resumed from an earlier image of its memory. */
bool rollback_check_compare(struct rollback_check *check, decree_node_id witness,
                            struct journal_position seen)
{
    if (seen.run == check->view->run ? seen.lsn <= check->view->persisted
                                     : start_history_has(&check->history, seen))
        return true;
    effects_add(
        check->out,
        (struct effect){EFFECT_END, {.end = {ENGINE_FATE_OUTDATED, witness, seen.incarnation}}});
    return false;
}

struct peer_position rollback_check_of_peer(const struct rollback_check *check, decree_node_id id)
{
    const struct peer_position *kept = &check->peers[roster_seat(id)];

    return kept->id == id ? *kept : (struct peer_position){.id = 0};
}

static void rollback_check_note_change(struct rollback_check *check)
{
    if (check->peers_due || check->view->is_volatile)
        return;
    check->peers_due = true;
    rollback_check_plan(check);
}

/* A seat is reused after its member has left. The later member has the higher id, and its position
 * replaces the seat's entry. */
void rollback_check_witness(struct rollback_check *check, struct peer_position seen)
{
    struct peer_position *kept = &check->peers[roster_seat(seen.id)];
    bool is_new_start = seen.id > kept->id ||
                        seen.position.incarnation > kept->position.incarnation;

    if (seen.position.incarnation == 0 || seen.position.incarnation >= GREETING_INCARNATION_MAX ||
        seen.id < kept->id ||
        !(is_new_start ||
          (seen.position.run == kept->position.run && seen.position.lsn > kept->position.lsn)))
        return;
    *kept = seen;
    rollback_check_note_change(check);
}

void rollback_check_on_stamp(struct rollback_check *check, decree_node_id id, struct stamp stamp)
{
    struct peer_position *kept = &check->peers[roster_seat(id)];

    if (stamp.lsn <= kept->position.lsn || kept->id != id ||
        stamp.run != (kept->position.run & STAMP_RUN_MASK))
        return;
    kept->position.lsn = stamp.lsn;
    rollback_check_note_change(check);
}

/* ---- turns ---- */

void rollback_check_hear(struct rollback_check *check, bool any, bool all)
{
    const struct view *view = check->view;

    if (any && !check->is_listed && !view->is_volatile) {
        start_history_add(&check->history, (struct journal_position){view->run, view->incarnation,
                                                                     START_HISTORY_OPEN});
        check->is_listed = check->history_due = true;
    }
    if (any && check->wait_ends_ns == 0)
        check->wait_ends_ns = view->now_ns + view->election_ns / 2;
    if (all && !check->is_confirmed)
        rollback_check_confirm(check);
    rollback_check_plan(check);
}

void rollback_check_on_read(struct rollback_check *check)
{
    paxos_hold_proposals(check->log->paxos, false);
    check->log->stepped = true;
}

void rollback_check_turn(struct rollback_check *check)
{
    if (check->history_due)
        rollback_check_append_history(check);
    if (check->peers_due && check->view->now_ns >= check->peers_at_ns)
        rollback_check_append_peers(check);
    if (!check->gives_positions && check->listed_lsn != 0 &&
        check->listed_lsn <= check->log->persisted) {
        check->gives_positions = true;
        check->out->wants |= WANT_TURN | WANT_GREETINGS;
    }
    if (check->view->now_ns >= rollback_check_wait_ends_ns(check)) {
        check->has_heard = check->wait_ends_ns != 0;
        check->read_due = check->read_due || !check->answers;
        rollback_check_begin_to_answer(check);
    }
    if (check->read_due) {
        struct decree_event event = {.type = DECREE_EVENT_READ, .u.read = ROLLBACK_CHECK_READ};

        check->read_due = log_core_step(check->log, &event) != 0;
    }
    rollback_check_plan(check);
}
