/* SPDX-License-Identifier: MIT */
/* test_engine_streams.c -- engines whose machines have local checkpoints pass their states, and parts of them, as streams. */
#include "stream_bed.h"

#include "engine_inside.h"
#include "engine_rest.h"
#include "engine_room.h"

static void the_core_follows_only_after_a_local_checkpoint(void **)
{
    struct node *sender = begin_stream();

    assert_int_equal(sender->tail_bytes, STREAM_BYTES);
    assert_false(engine_is_idle(sender->engine) || engine_is_idle(n5->engine));
    RUN_UNTIL(n5->commands == 40);
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_true(n5->has_local);
    assert_int_equal(n5->checkpoints, 1);
    propose(1);
    RUN_UNTIL(has_caught_up(n5) && sender->tail_bytes == 0);
    RUN_UNTIL(engine_is_idle(sender->engine) && engine_is_idle(n5->engine));
}

static void a_stream_continues_after_a_break_or_a_wait(void **)
{
    struct node *sender = begin_stream();

    n5->is_cut_off = true;
    run(20 * SECOND_NS);
    n5->is_cut_off = false;
    offer_to_n5(sender == n4 ? 1 : 4);
    n5->waits = true;
    run(70 * SECOND_NS);
    assert_int_equal(sender->open_gives, 1);
    n5->waits = false;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 1);
}

static void a_long_silence_frees_the_sender(void **)
{
    struct node *sender = begin_stream();

    n5->is_cut_off = true;
    run(32 * SECOND_NS);
    assert_int_equal(sender->open_gives, 0);
    assert_int_equal(sender->tail_bytes, 0);
    n5->is_cut_off = false;
    RUN_UNTIL(has_caught_up(n5));
}

static void another_peer_takes_over_from_a_silent_one(void **)
{
    struct node *sender = begin_stream();

    sender->is_cut_off = true;
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_int_equal(n5->takes, 2);
}

static void two_members_catch_up_at_once(void **)
{
    n4->is_cut_off = n5->is_cut_off = true;
    propose(40);
    n4->is_cut_off = n5->is_cut_off = false;
    n4->waits = n5->waits = true;
    RUN_UNTIL(nodes[0].open_gives + nodes[1].open_gives + nodes[2].open_gives == 2);
    n4->waits = n5->waits = false;
    RUN_UNTIL(has_caught_up(n4) && has_caught_up(n5));
}

static void a_refused_stream_is_followed_by_a_whole_one(void **)
{
    (void)begin_stream();
    n5->refuses = true;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 2);
    assert_int_equal(n5->whole_takes, 1);
}

/* Sends two forged copies before some pieces: one with a flipped bit, and one from another
 * stream with other bytes. */
static void forge_piece(struct letter *letter)
{
    static uint8_t body[PORTION_BYTES];
    struct stream_message piece;
    struct member_message forged = letter->of_member;

    if (!is_stream_message(letter, &piece) || piece.size != PORTION_BYTES)
        return;
    for (unsigned i = 0; i < 2; i++) {
        forged.value = stream_encode(&piece);
        if (i == 0)
            ((uint8_t *)(uintptr_t)forged.value->data)[STREAM_HEAD_BYTES + PORTION_BYTES - 1] ^= 1;
        deliver_of_member(&forged);
        member_message_drop(&forged);
        piece.making += 2;
        piece.body = body;
    }
}

static void damaged_and_foreign_pieces_are_ignored(void **)
{
    (void)begin_stream();
    on_letter = forge_piece;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 1);
}

static unsigned pieces_read(void)
{
    return nodes[0].pieces_read + nodes[1].pieces_read + nodes[2].pieces_read + n4->pieces_read;
}

static void a_late_member_without_the_port_gets_a_whole_checkpoint(void **)
{
    propose(40);
    for (struct node *node = nodes; node < n5; node++) {
        node->wants_checkpoint = true;
        RUN_UNTIL(node->has_local);
    }
    n5->is_cut_off = false;
    RUN_UNTIL(pieces_read() > 0);
}

static void a_machine_that_is_further_keeps_its_state_and_its_slot(void **)
{
    n5->is_cut_off = true;
    propose(40);
    n5->is_cut_off = false;
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_int_equal(nodes[0].gives + nodes[1].gives + nodes[2].gives + n4->gives, 0);
    engine_close(n5->engine);
    n5->machine_slot = 0;
    open_engine(n5);
    assert_int_equal(engine_load(n5->engine, n5->checkpoint, n5->checkpoint_bytes), 0);
    assert_int_equal(engine_load_end(n5->engine), 0);
    assert_int_equal(engine_applied(n5->engine), engine_applied(nodes[0].engine));
    assert_int_equal(engine_machine_slot(n5->engine), 1000);
}

static void commands_wait_for_a_part(void **)
{
    int outcome = 1;

    propose(2);
    n5->is_damaged = true;
    assert_int_equal(propose_at(n5), DECREE_LOST);
    propose(30);
    assert_int_equal(engine_read(n5->engine, on_done, &outcome), 0);
    RUN_UNTIL(outcome != 1);
    assert_int_equal(outcome, DECREE_LOST);
    n5->wants_checkpoint = true;
    run(SECOND_NS);
    assert_int_equal(n5->checkpoints, 0);
    n5->can_repair_part = true;
    RUN_UNTIL(has_caught_up(n5) && n5->checkpoints == 1);
    assert_int_equal(n5->takes, 0);
}

static void a_whole_state_replaces_what_cannot_be_repaired_while_commands_come(void **)
{
    n5->is_damaged = n5->is_failing = true;
    while (n5->is_damaged && nodes[0].commands < 200)
        propose(1);
    assert_false(n5->is_damaged);
    RUN_UNTIL(has_caught_up(n5) && n5->checkpoints == 1);
    assert_in_range(n5->takes, 1, 2);
}

static void the_machine_sees_the_waiting_commands_that_a_state_replaces(void **)
{
    n5->is_damaged = true;
    propose(3);
    run(SECOND_NS);
    n5->is_failing = true;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->spares, 3);
}

static void cut_n5_off_after_its_vote(struct letter *letter)
{
    letter->is_lost = letter->message.type == DECREE_CATCH_UP;
    n5->is_cut_off |= letter->message.type == DECREE_P2B && letter->message.from == 5;
}

/* n5 votes behind a gap, so it cannot apply that command. The vote may have the last good copy of a
 * value that is damaged in the state. */
static void the_machine_sees_the_votes_that_a_state_replaces(void **)
{
    engine_campaign(nodes[0].engine);
    RUN_UNTIL(leader_of(n5) == 1);
    run(SECOND_NS);
    n5->is_cut_off = true;
    propose(1);
    n5->is_cut_off = false;
    on_letter = cut_n5_off_after_its_vote;
    propose(1);
    on_letter = NULL;
    assert_true(n5->is_cut_off && n5->commands == 0);
    (void)begin_stream();
    assert_int_equal(n5->spares, 1);
}

static void a_leader_whose_commands_wait_passes_the_lead_on(void **)
{
    propose(1);
    engine_campaign(n5->engine);
    RUN_UNTIL(leader_of(&nodes[0]) == n5->metadata.self);
    n5->is_damaged = true;
    propose(1);
    run(SECOND_NS);
    assert_int_equal(leader_of(&nodes[0]), n5->metadata.self);
    RUN_UNTIL(leader_of(&nodes[0]) != n5->metadata.self);
}

/* Checks that the cluster serves although the nodes from `first` on are stuck. They miss some
 * commands, and cannot get them, because all stores have damage. */
static void expect_service_beside_stuck_nodes(struct node *first)
{
    for (struct node *node = first; node < nodes + NODES; node++)
        node->is_cut_off = node->waits = true;
    propose(40);
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        node->is_cut_off = false;
        node->has_rot = true;
    }
    run(5 * SECOND_NS);
    assert_false(has_caught_up(first));
    for (struct node *node = nodes; node < nodes + NODES; node++)
        assert_int_equal(node->vote_pauses, 0);
    propose(1);
}

static void a_damaged_member_votes_while_a_minority_is_stuck(void **)
{
    expect_service_beside_stuck_nodes(n4);
}

static void leave_two_voters(void)
{
    struct roster roster = *engine_roster(nodes[0].engine);
    struct decree_members members = {.epoch = ++roster.epoch, .count = NODES};
    struct decree_value *notes, *command;
    int outcome = 1;

    for (uint32_t i = 0; i < NODES; i++) {
        members.ids[i] = roster.members[i].id;
        if (i < 2)
            continue;
        members.learners |= 1u << i;
        roster.members[i].flags &= ~(uint32_t)ROSTER_VOTER;
    }
    notes = roster_encode(&roster);
    members.notes = notes->data;
    members.notes_size = notes->size;
    command = decree_members_encode(&members);
    assert_int_equal(engine_configure(nodes[0].engine, command, on_done, &outcome), 0);
    RUN_UNTIL(outcome == 0);
    assert_int_equal(roster_set(engine_roster(nodes[0].engine), ROSTER_VOTER), 3);
    decree_value_unref(command);
    decree_value_unref(notes);
}

static void a_damaged_member_votes_however_many_learners_are_stuck(void **)
{
    leave_two_voters();
    expect_service_beside_stuck_nodes(&nodes[2]);
}

/* Tells n5 that its journal waits for space, and that a peer's state would fit only if n5
 * deleted its own. Returns true if n5 then decides to give up its state. */
static bool stuck_n5_gives_up(void)
{
    const struct disk_room room = {.instead_bytes = 2 * STREAM_BYTES, .is_stuck = true};

    engine_note_room(n5->engine, &room, 0);
    return engine_disk_pressure(n5->engine).gives_up;
}

static void expect_n5_to_keep_its_state(void)
{
    while (n5->whole_takes < 2 * NODES) {
        unsigned takes = n5->whole_takes;

        RUN_UNTIL(stuck_n5_gives_up() || n5->whole_takes > takes);
        assert_false(stuck_n5_gives_up());
    }
}

static void a_member_without_a_checkpoint_keeps_its_state(void **)
{
    propose(2);
    expect_n5_to_keep_its_state();
    n5->wants_checkpoint = true;
    RUN_UNTIL(stuck_n5_gives_up());
    assert_int_equal(n5->checkpoints, 1);
}

static void a_damaged_state_is_no_proof_for_giving_up(void **)
{
    propose(2);
    n5->wants_checkpoint = n5->accepts_damage = true;
    RUN_UNTIL(n5->checkpoints == 1);
    nodes[0].has_lost_value = nodes[1].has_lost_value = true;
    expect_n5_to_keep_its_state();
    nodes[0].has_lost_value = false;
    RUN_UNTIL(stuck_n5_gives_up());
}

/* n5 may give up its state only if a quorum of its peers can still vote (disk_pressure.h). Here two
 * peers are stuck too, on a full disk. That is hard to see from outside. The cluster is idle, so
 * no vote is overdue. And the peer that gets stuck last is needed for a quorum, so it does not
 * pause. */
static void a_stuck_peer_is_no_proof_for_giving_up(void **)
{
    const struct disk_room stuck = {.is_stuck = true};
    const struct disk_room ample = {.command_bytes = UINT32_MAX, .beside_bytes = UINT32_MAX};

    propose(2);
    n5->wants_checkpoint = true;
    RUN_UNTIL(n5->checkpoints == 1);
    assert_false(stuck_n5_gives_up());
    for (unsigned i = 0; i < 2; i++) {
        run(DISK_PRESSURE_WAIT_NS / 4);
        engine_note_room(nodes[i].engine, &stuck, 0);
    }
    for (uint64_t end_ns = now_ns + 2 * DISK_PRESSURE_PROOF_NS; now_ns < end_ns; run(STEP_NS))
        assert_false(stuck_n5_gives_up());
    engine_note_room(nodes[1].engine, &ample, 0);
    RUN_UNTIL(stuck_n5_gives_up());
}

/* Makes the node pause. Its journal works, but it has no room for commands or a state. */
static void fill_disk(struct node *node)
{
    engine_note_room(node->engine, &(struct disk_room){.is_stuck = true}, 0);
    engine_note_room(node->engine, &(struct disk_room){.is_stuck = false}, 0);
}

/* n5 lags by more than its window, so it cannot vote even when it is needed. If n4 counted on n5,
 * n4 would pause too, and n5 would stay needed for ever. */
static void a_full_member_does_not_count_on_one_that_lags_too_far(void **)
{
    propose(2);
    fill_disk(n5);
    propose(40);
    nodes[2].is_cut_off = true;
    run(3 * SECOND_NS);
    engine_note_room(n4->engine, &(struct disk_room){.is_stuck = true}, 0);
    run(SECOND_NS);
    fill_disk(n4);
    propose(20);
    assert_true(n5->commands <= 2);
}

/* n5 lags by a few slots, so it keeps each further vote in memory until none is left. It must then
 * tell n4 that it cannot vote. */
static void a_full_member_does_not_count_on_one_without_memory_for_votes(void **)
{
    propose(2);
    fill_disk(n5);
    propose(2);
    nodes[2].is_cut_off = true;
    run(3 * SECOND_NS);
    engine_note_room(n4->engine, &(struct disk_room){.is_stuck = true}, 0);
    run(SECOND_NS);
    fill_disk(n4);
    propose(4);
    assert_true(engine_disk_pressure(n5->engine).is_left_behind);
}

/* Sends n5 the leader's p2a for a slot behind a gap, and returns true if n5 votes. The stream
 * replaces that slot, so its command does not matter. */
static bool n5_votes_with_room(decree_slot distance, uint64_t bytes)
{
    struct decree_status status;
    struct decree_pvalue pvalue;

    engine_note_room(n5->engine,
                     &(struct disk_room){.command_bytes = bytes / 2, .beside_bytes = bytes}, 0);
    engine_status(n5->engine, &status);
    pvalue = (struct decree_pvalue){.ballot = status.leader_ballot,
                                    .slot = status.decided + distance};
    deliver(&(struct decree_message){.type = DECREE_P2A,
                                     .from = status.leader,
                                     .to = 5,
                                     .ballot = pvalue.ballot,
                                     .slot = pvalue.slot,
                                     .pvalues = &pvalue,
                                     .pvalue_count = 1});
    engine_status(n5->engine, &status);
    return status.accepted == pvalue.slot;
}

static void votes_do_not_take_the_room_of_a_state_that_is_under_way(void **)
{
    (void)begin_stream();
    assert_false(n5_votes_with_room(2, STREAM_BYTES));
    assert_true(n5_votes_with_room(2, 10 * STREAM_BYTES));
    assert_false(n5_votes_with_room(3, STREAM_BYTES)); /* That vote has not closed the gap. */
}

/* Two peers pause, so the others have no quorum without n5. */
static void a_short_pause_of_peers_forces_no_vote_after_a_gap(void **)
{
    (void)begin_stream();
    n5->waits = true;
    engine_refuse_peers(nodes[2].engine, true);
    engine_refuse_peers(n4->engine, true);
    run(SECOND_NS / 2);
    assert_false(n5_votes_with_room(2, STREAM_BYTES));
    run(SECOND_NS);
    assert_true(n5_votes_with_room(2, STREAM_BYTES));
}

static void a_stalled_member_does_not_take_its_peers_for_lost(void **)
{
    (void)begin_stream();
    now_ns += 2 * SECOND_NS;
    engine_set_now(n5->engine, now_ns);
    assert_false(n5_votes_with_room(2, STREAM_BYTES));
}

static void lose_decisions(struct letter *letter)
{
    letter->is_lost = letter->message.type == DECREE_CATCH_UP;
}

static void a_lagging_leader_without_room_takes_no_proposal(void **)
{
    static struct decree_value value = {.refs = 1, .size = 1, .data = (const uint8_t *)"c"};
    struct decree_pvalue pvalue = {
        .command = {.origin = 1, .incarnation = 9, .sequence = 1, .value = &value}};
    struct decree_status before, after;
    int outcome = 1;

    n5->is_cut_off = true;
    propose(2);
    engine_note_room(n5->engine, &(struct disk_room){.command_bytes = UINT32_MAX, .is_tight = true},
                     0);
    on_letter = lose_decisions;
    n5->is_cut_off = false;
    RUN_UNTIL((engine_campaign(n5->engine), run(5 * STEP_NS), leader_of(n5) == 5));
    engine_status(n5->engine, &before);
    deliver(&(struct decree_message){
        .type = DECREE_PROPOSE, .from = 1, .to = 5, .pvalues = &pvalue, .pvalue_count = 1});
    engine_status(n5->engine, &after);
    assert_int_equal(after.accepted, before.accepted);
    assert_int_equal(engine_propose(n5->engine, &value, on_done, &outcome), DECREE_FULL);
    on_letter = NULL;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(propose_at(n5), 0);
}

static void a_lagging_member_knows_that_it_is_behind(void **)
{
    (void)begin_stream();
    n5->waits = true;
    run(2 * SECOND_NS);
    assert_false(engine_progress(n5->engine, 5).caught_up);
    assert_true(engine_progress(n5->engine, 1).caught_up);
    n5->waits = false;
    RUN_UNTIL(engine_progress(n5->engine, 5).caught_up);
}

static void expect_n5_to_decline_the_lead(void)
{
    decree_node_id leader = leader_of(&nodes[0]);

    engine_hand_over(nodes[leader - 1].engine, 5);
    for (uint64_t end_ns = now_ns + SECOND_NS / 2; now_ns < end_ns; run(STEP_NS))
        assert_int_equal(leader_of(&nodes[0]), leader);
}

static void a_member_does_not_take_the_lead_before_its_state_has_arrived(void **)
{
    (void)begin_stream();
    n5->waits = true;
    expect_n5_to_decline_the_lead();
    n5->waits = false;
    RUN_UNTIL(has_caught_up(n5));
    engine_hand_over(nodes[leader_of(n5) - 1].engine, 5);
    RUN_UNTIL(leader_of(&nodes[0]) == 5);
}

static void fill_disk_of_follower_n5(void)
{
    n5->is_cut_off = true; /* so that another member leads */
    propose(1);
    n5->is_cut_off = false;
    run(2 * SECOND_NS);
    fill_disk(n5);
}

static void a_member_with_a_full_disk_does_not_take_the_lead(void **)
{
    fill_disk_of_follower_n5();
    expect_n5_to_decline_the_lead();
}

static unsigned offers_to_n5;

static void count_offers_to_n5(struct letter *letter)
{
    offers_to_n5 += letter->message.type == DECREE_HAND_OVER && letter->message.to == 5;
}

static void a_leader_that_must_leave_asks_no_member_that_declines(void **)
{
    int outcome = 1;

    fill_disk_of_follower_n5();
    offers_to_n5 = 0;
    on_letter = count_offers_to_n5;
    for (unsigned i = 0; i < 8; i++) {
        struct node *leader = &nodes[leader_of(&nodes[0]) - 1];
        struct decree_value *value = decree_value_copy(&(uint8_t){(uint8_t)leader->commands}, 1);

        leader->is_damaged = true;
        leader->can_repair_part = false;
        assert_int_equal(engine_propose(leader->engine, value, on_done, &outcome), 0);
        decree_value_unref(value);
        RUN_UNTIL(leader_of(n5) != 0 && leader_of(n5) != leader->metadata.self);
        leader->can_repair_part = true;
        RUN_UNTIL(!leader->is_damaged);
        run(SECOND_NS);
    }
    assert_int_equal(offers_to_n5, 0);
}

static void the_lead_returns_to_a_higher_rank_only_when_it_is_not_declined(void **)
{
    const struct disk_room ample = {.command_bytes = UINT32_MAX, .beside_bytes = UINT32_MAX};

    fill_disk_of_follower_n5();
    offers_to_n5 = 0;
    on_letter = count_offers_to_n5;
    run(10 * SECOND_NS);
    assert_int_equal(offers_to_n5, 0);
    engine_note_room(n5->engine, &ample, 0);
    RUN_UNTIL(leader_of(&nodes[0]) == 5);
}

static void a_member_whose_commands_wait_gives_no_state(void **)
{
    nodes[1].is_damaged = nodes[2].is_damaged = n4->is_damaged = n5->is_damaged = true;
    propose(3);
    run(SECOND_NS);
    nodes[0].is_cut_off = n5->is_failing = true;
    run(3 * SECOND_NS);
    assert_true(n5->takes > 0 && n5->is_damaged);
    nodes[0].is_cut_off = false;
    RUN_UNTIL(has_caught_up(n5));
}

static void waiting_commands_keep_their_order_through_many_repairs(void **)
{
    n5->is_damaged = true;
    for (unsigned count = 1; count < 10; count++) {
        propose(6);
        n5->damaged_at += count;
        n5->is_damaged = false;
        RUN_UNTIL(n5->is_damaged);
    }
    n5->can_repair_part = true;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 0);
}

static void a_repair_does_not_wait_for_a_member_without_the_port(void **)
{
    n5->is_cut_off = false;
    run(2 * SECOND_NS);
    for (unsigned i = 0; i < 2 * NODES; i++) {
        n4->is_damaged = n4->can_repair_part = true;
        run(SECOND_NS / 2);
        assert_false(n4->is_damaged);
    }
}

/* The breaks end at different times between two repeated requests. */
static void a_rival_does_not_replace_a_sender_that_answers_again(void **)
{
    decree_node_id rival = begin_stream() == n4 ? 1 : 4;

    n5->waits = true;
    for (unsigned halves = 8; halves < 12; halves++) {
        n5->is_cut_off = true;
        run(halves * SECOND_NS / 2);
        n5->is_cut_off = false;
        for (uint64_t end_ns = now_ns + 2 * SECOND_NS; now_ns < end_ns; run(STEP_NS))
            offer_to_n5(rival);
        assert_int_equal(n5->takes, 1);
    }
}

static void a_late_member_saves_a_state_although_it_has_not_met_all_peers(void **)
{
    n4->is_cut_off = true;
    assert_false(n5->may_cut);
    (void)begin_stream();
    RUN_UNTIL(has_caught_up(n5));
}

static void on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    assert_int_equal(error, 0);
    assert_int_equal(outcome->refusal, ROSTER_ACCEPTED);
    *(bool *)argument = true;
}

/* Returns true if the other voters have copied the member's data before the answer. */
static bool remove_member(decree_node_id id)
{
    const struct roster_change change = {.kind = ROSTER_REMOVE, .target_id = id};
    static bool is_done;

    is_done = false;
    assert_int_equal(engine_change(nodes[0].engine, &change, 20 * SECOND_NS, on_changed, &is_done),
                     0);
    RUN_UNTIL(is_done);
    return roster_find(engine_roster(nodes[0].engine), id) == NULL;
}

static void lose_greetings_of_n2(struct letter *letter)
{
    letter->is_lost = letter->message.from == 2 && member_message_is_note(&letter->of_member);
}

static void a_removal_succeeds_and_is_complete_when_a_quorum_has_copied(void **)
{
    nodes[1].is_cut_off = n4->is_cut_off = true; /* so that neither leads */
    propose(1);
    nodes[1].is_cut_off = false;
    on_letter = lose_greetings_of_n2;
    assert_false(remove_member(5));
    on_letter = NULL;
    RUN_UNTIL(engine_roster(nodes[0].engine)->count == NODES - 1);
}

static void removed_members_do_not_raise_the_quorum_for_giving_up(void **)
{
    assert_true(remove_member(3) && remove_member(4));
    propose(2);
    n5->wants_checkpoint = true;
    RUN_UNTIL(stuck_n5_gives_up());
}

static void a_member_that_has_lost_a_file_begins_no_ballot(void **)
{
    struct node *node = leader_of(n5) == 5 ? n4 : n5;
    const struct journal_sink *sink = engine_journal_sink(node->engine);
    decree_lsn records = node->records;

    sink->trouble(sink->context, JOURNAL_FILE_LOST, "a segment is gone");
    engine_campaign(node->engine);
    propose(1);
    run(3 * SECOND_NS);
    assert_int_equal(node->records, records);
}

/* The owner sends its clients away while a file is lost, and learns of that only after a turn. */
static void the_loss_of_a_file_and_its_end_each_bring_a_turn(void **)
{
    const struct journal_sink *sink = engine_journal_sink(n5->engine);

    while (engine_turn(n5->engine)) {}
    sink->trouble(sink->context, JOURNAL_FILE_LOST, "a segment is gone");
    assert_true(engine_turn(n5->engine));
    assert_false(engine_turn(n5->engine));
    sink->trouble(sink->context, 0, "");
    assert_true(engine_turn(n5->engine));
}

/* Neither has met a peer. But the only member of a cluster needs none to vote. */
static void a_founder_that_runs_alone_is_untouched_unless_it_is_a_quorum(void **)
{
    for (uint32_t count = 1; count <= 3; count += 2) {
        found_cluster(count);
        start_node(&nodes[0]);
        run(3 * SECOND_NS);
        assert_int_equal(engine_is_untouched(nodes[0].engine), count == 3);
        (void)stop_all(NULL);
    }
}

/* Three members start without any record, but the first knows the last slot in which it has voted.
 * Returns true if they complete their repair. */
static bool repair_succeeds_after_a_vote_in(decree_slot slot)
{
    bool is_repaired;

    found_cluster(3);
    nodes[0].last_lost_slot = slot;
    for (struct node *node = nodes; node < n4; node++) {
        metadata_require_repair(&node->metadata);
        node->kept_metadata = node->metadata;
        start_node(node);
    }
    run(10 * SECOND_NS);
    is_repaired = nodes[0].kept_metadata.repair_incarnation == 0;
    (void)stop_all(NULL);
    return is_repaired;
}

/* A member votes at most 8 slots ahead of the decided ones. So its vote in slot 9 proves that slot 1
 * was decided, and nobody has that decision any more. */
static void a_vote_beyond_the_window_proves_that_a_decision_is_lost(void **)
{
    assert_true(repair_succeeds_after_a_vote_in(8));
    assert_false(repair_succeeds_after_a_vote_in(9));
}

/* n5 writes no local checkpoints, so it has nothing to offer before it has saved its state. */
static void a_member_saves_its_state_for_a_peer_that_lacks_the_base(void **)
{
    n5->is_cut_off = false;
    propose(1);
    run(3 * SECOND_NS);
    engine_offer_base(n5->engine, 1);
    assert_int_equal(n5->checkpoint_bytes + n5->pieces_read, 0);
    RUN_UNTIL(n5->checkpoint_bytes > 0);
    run(SECOND_NS);
    engine_offer_base(n5->engine, 1);
    assert_int_equal(n5->piece_reader, 1);
}

/* n3, n4 and n5 each miss one slot, and n1 cannot give them that slot or its state. */
static void a_damaged_member_warns_that_it_abstains_while_a_majority_is_stuck(void **)
{
    engine_campaign(nodes[0].engine);
    RUN_UNTIL(leader_of(n5) == 1);
    on_letter = lose_decisions;
    for (struct node *node = &nodes[2]; node < nodes + NODES; node++) {
        node->is_cut_off = node->waits = true;
        propose(1);
        node->is_cut_off = false;
    }
    run(SECOND_NS);
    nodes[0].has_rot = true;
    for (decree_node_id id = 3; id <= NODES; id++)
        engine_offer_checkpoint(nodes[0].engine, id);
    run(SECOND_NS);
    assert_int_equal(nodes[0].vote_pauses, 0);
    run(5 * SECOND_NS);
    assert_int_equal(nodes[0].vote_pauses, 1);
}

/* Cuts n5 off until another member leads. Returns how long n5 then has to wait for the lead. */
static uint64_t wait_of_n5_after_a_failure_ns(void)
{
    uint64_t back_ns;

    RUN_UNTIL(leader_of(n4) == 5);
    run(SECOND_NS);
    n5->is_cut_off = true;
    run(5 * SECOND_NS);
    assert_in_range(leader_of(n4), 1, 4);
    n5->is_cut_off = false;
    back_ns = now_ns;
    RUN_UNTIL(leader_of(n4) == 5);
    return now_ns - back_ns;
}

static void a_higher_rank_waits_longer_after_each_failure_until_it_is_forgiven(void **)
{
    for (uint64_t seconds = 3; seconds <= 12; seconds *= 2)
        assert_in_range(wait_of_n5_after_a_failure_ns(), seconds * SECOND_NS,
                        (seconds + 2) * SECOND_NS);
    run(301 * SECOND_NS);
    assert_in_range(wait_of_n5_after_a_failure_ns(), 3 * SECOND_NS, 5 * SECOND_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_core_follows_only_after_a_local_checkpoint),
        CASE(a_stream_continues_after_a_break_or_a_wait),
        CASE(a_long_silence_frees_the_sender),
        CASE(another_peer_takes_over_from_a_silent_one),
        CASE(two_members_catch_up_at_once),
        CASE(a_refused_stream_is_followed_by_a_whole_one),
        CASE(damaged_and_foreign_pieces_are_ignored),
        cmocka_unit_test_prestate_setup_teardown(
            a_late_member_without_the_port_gets_a_whole_checkpoint, start_all, stop_all,
            &nodes[4].is_released),
        cmocka_unit_test_prestate_setup_teardown(
            a_machine_that_is_further_keeps_its_state_and_its_slot, start_all, stop_all,
            &nodes[4].machine_slot),
        CASE(commands_wait_for_a_part),
        CASE(a_leader_whose_commands_wait_passes_the_lead_on),
        CASE(a_whole_state_replaces_what_cannot_be_repaired_while_commands_come),
        CASE(the_machine_sees_the_waiting_commands_that_a_state_replaces),
        CASE(the_machine_sees_the_votes_that_a_state_replaces),
        CASE(a_damaged_member_votes_while_a_minority_is_stuck),
        CASE(a_damaged_member_votes_however_many_learners_are_stuck),
        CASE(a_member_without_a_checkpoint_keeps_its_state),
        CASE(a_damaged_state_is_no_proof_for_giving_up),
        CASE(a_stuck_peer_is_no_proof_for_giving_up),
        CASE(votes_do_not_take_the_room_of_a_state_that_is_under_way),
        CASE(a_short_pause_of_peers_forces_no_vote_after_a_gap),
        CASE(a_stalled_member_does_not_take_its_peers_for_lost),
        CASE(a_lagging_leader_without_room_takes_no_proposal),
        CASE(a_lagging_member_knows_that_it_is_behind),
        CASE(a_member_does_not_take_the_lead_before_its_state_has_arrived),
        CASE(a_member_with_a_full_disk_does_not_take_the_lead),
        CASE(a_leader_that_must_leave_asks_no_member_that_declines),
        cmocka_unit_test_prestate_setup_teardown(
            the_lead_returns_to_a_higher_rank_only_when_it_is_not_declined, start_all, stop_all,
            &nodes[4].leads_first),
        CASE(a_full_member_does_not_count_on_one_that_lags_too_far),
        cmocka_unit_test_prestate_setup_teardown(
            a_full_member_does_not_count_on_one_without_memory_for_votes, start_all, stop_all,
            &nodes[4].vote_bytes_max),
        CASE(a_member_whose_commands_wait_gives_no_state),
        CASE(waiting_commands_keep_their_order_through_many_repairs),
        cmocka_unit_test_prestate_setup_teardown(
            a_repair_does_not_wait_for_a_member_without_the_port, start_all, stop_all,
            &nodes[4].is_released),
        CASE(a_rival_does_not_replace_a_sender_that_answers_again),
        cmocka_unit_test_prestate_setup_teardown(
            a_late_member_saves_a_state_although_it_has_not_met_all_peers, start_all, stop_all,
            &nodes[4].is_cut_off),
        CASE(a_removal_succeeds_and_is_complete_when_a_quorum_has_copied),
        CASE(removed_members_do_not_raise_the_quorum_for_giving_up),
        CASE(a_member_that_has_lost_a_file_begins_no_ballot),
        CASE(the_loss_of_a_file_and_its_end_each_bring_a_turn),
        cmocka_unit_test(a_founder_that_runs_alone_is_untouched_unless_it_is_a_quorum),
        cmocka_unit_test(a_vote_beyond_the_window_proves_that_a_decision_is_lost),
        cmocka_unit_test_prestate_setup_teardown(
            a_member_saves_its_state_for_a_peer_that_lacks_the_base, start_all, stop_all,
            &nodes[4].is_released),
        CASE(a_damaged_member_warns_that_it_abstains_while_a_majority_is_stuck),
        cmocka_unit_test_prestate_setup_teardown(
            a_higher_rank_waits_longer_after_each_failure_until_it_is_forgiven, start_all, stop_all,
            &nodes[4].leads_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
