/* SPDX-License-Identifier: MIT */
/* test_engine_stalls.c -- an engine reports a stall while its commands cannot be decided, and only then. */
#include "give_way.h"
#include "stream_bed.h"

static enum decree_message_type lost_type;

static void lose_one_type(struct letter *letter)
{
    letter->is_lost = letter->message.type == lost_type;
}

/* Returns the set of the nodes that report a stall. Bit 0 stands for the first node. */
static unsigned stalled_nodes(void)
{
    unsigned set = 0;

    for (decree_node_id id = 1; id <= NODES; id++)
        set |= (engine_progress(nodes[id - 1].engine, id).is_stalled ? 1u : 0u) << (id - 1);
    return set;
}

static void let_first_node_lead(void)
{
    engine_campaign(nodes[0].engine);
    RUN_UNTIL(leader_of(n5) == 1);
    propose(1);
}

/* The fourth node proposes a command while all messages of this type are lost. Expects that the
 * nodes in the set `expected` report a stall, even if the leader changes meanwhile. */
static void expect_stall(enum decree_message_type type, unsigned expected)
{
    struct decree_value *value = decree_value_copy(&(uint8_t){(uint8_t)nodes[0].commands}, 1);
    int outcome = 1;

    lost_type = type;
    on_letter = lose_one_type;
    assert_int_equal(engine_propose(n4->engine, value, on_done, &outcome), 0);
    decree_value_unref(value);
    run(4 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    run(2 * SECOND_NS);
    assert_int_equal(stalled_nodes(), expected);
    on_letter = NULL;
    RUN_UNTIL(outcome == 0 && has_caught_up(n5));
    assert_int_equal(stalled_nodes(), 0);
}

static void members_whose_commands_cannot_be_decided_are_stalled(void **)
{
    let_first_node_lead();
    run(6 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    expect_stall(DECREE_PROPOSE, 1u << 3);
    expect_stall(DECREE_P2A, 31);
    expect_stall(DECREE_P2B, 31);
}

static void an_idle_leader_is_stalled_if_its_quorum_is_too_far_behind(void **)
{
    let_first_node_lead();
    n5->is_cut_off = n5->waits = true;
    propose(40);
    n5->is_cut_off = false;
    run(6 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    nodes[1].is_cut_off = nodes[2].is_cut_off = true;
    run(7 * SECOND_NS);
    assert_int_equal(stalled_nodes() & 9, 9);
    n5->waits = false;
    RUN_UNTIL(stalled_nodes() == 0);
    propose(1);
}

static void let_n5_refuse_votes(struct letter *letter)
{
    if (letter->message.type == DECREE_HEARTBEAT_ACK && letter->message.from == 5)
        letter->message.count |= ACK_CANNOT_VOTE;
}

static void cut_from_n4_to_n5(struct letter *letter)
{
    letter->is_lost = letter->message.from == 4 && letter->message.to == 5;
}

static void a_peer_cannot_vote_only_while_it_keeps_saying_so(void **)
{
    let_first_node_lead();
    on_letter = let_n5_refuse_votes;
    RUN_UNTIL(engine_progress(n4->engine, 5).cannot_vote);
    for (uint64_t end_ns = now_ns + 3 * SECOND_NS; now_ns < end_ns; run(STEP_NS))
        assert_true(engine_progress(n4->engine, 5).cannot_vote);
    on_letter = cut_from_n4_to_n5;
    RUN_UNTIL(!engine_progress(n4->engine, 5).cannot_vote);
    assert_true(engine_progress(n4->engine, 5).heard);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(members_whose_commands_cannot_be_decided_are_stalled),
        CASE(an_idle_leader_is_stalled_if_its_quorum_is_too_far_behind),
        CASE(a_peer_cannot_vote_only_while_it_keeps_saying_so),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
