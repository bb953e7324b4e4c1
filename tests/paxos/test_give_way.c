/* SPDX-License-Identifier: MIT */
/* test_give_way.c -- tests when a stuck leader asks another member to lead, and which one; see give_way.h. */
#include "story.h"

static struct peer {
    uint32_t flags;
    decree_slot decided;
    struct decree_ballot leader;
} peers[4];

/* Exchanges one round of heartbeats. */
static void beat(void)
{
    for (decree_node_id id = 2; id <= 3; id++) {
        RECEIVE(id, HEARTBEAT, .ballot = peers[id].leader, .decided = peers[id].decided);
        RECEIVE(id, HEARTBEAT_ACK, .round = core->election.round, .count = peers[id].flags,
                .decided = peers[id].decided);
    }
    wake_after(100);
}

/* Returns the first member that is asked to lead within this time, or 0. */
static decree_node_id asked_within(uint64_t ms)
{
    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        persist();
        beat();
        if (sent(DECREE_HAND_OVER) > 0)
            return alone_sent(core, 2, DECREE_HAND_OVER) != NULL ? 2 : 3;
    }
    return 0;
}

static void expect_request_after(uint64_t ms, decree_node_id to)
{
    assert_int_equal(asked_within(ms - 200), 0);
    assert_int_equal(asked_within(400), to);
}

static uint32_t flags_after(uint64_t ms)
{
    assert_int_equal(asked_within(ms), 0);
    return sent_to(2, DECREE_HEARTBEAT_ACK)->count;
}

static void depose(void)
{
    RECEIVE(2, HEARTBEAT_ACK, .ballot = {status().promised.round + 1, 2});
    assert_false(status().leading);
}

/* Two copies of this command take ten seconds on a slow network. */
static struct decree_pvalue large_command(void)
{
    static const uint8_t bytes[40000];
    struct decree_pvalue pvalue = command_in(1);

    pvalue.command.value = keep(decree_value_copy(bytes, sizeof(bytes)));
    return pvalue;
}

/* This command takes no time on a slow network. */
static void propose_empty(void)
{
    STEP(PROPOSE, .u.propose = keep(decree_value_copy("", 0)));
}

static void expect_request_at(uint64_t ms, decree_node_id to)
{
    assert_int_equal(asked_within(ms - 100), 0);
    assert_int_equal(asked_within(100), to);
}

/* The wait for a slot begins at the first heartbeat after its proposal. */
static void test_it_asks_its_peers_in_turn(void **)
{
    lead();
    propose_empty();
    expect_request_at(5100, 2);
    expect_request_at(2000, 3);
    expect_request_at(2000, 2);
}

static void test_it_avoids_a_peer_that_has_given_way(void **)
{
    lead();
    propose();
    peers[2].flags = ACK_HAS_GIVEN_WAY;
    expect_request_after(5000, 3);
    assert_true(paxos_has_given_way(core, 2));
    assert_false(paxos_has_given_way(core, 9));
}

static void test_it_avoids_a_peer_that_is_behind(void **)
{
    lead();
    propose();
    choose(1);
    peers[3].decided = 1;
    propose();
    expect_request_after(5000, 3);
}

static void test_a_large_command_gets_more_time_unless_the_links_have_failed(void **)
{
    lead();
    receive_proposal(large_command());
    assert_int_equal(asked_within(7000), 0);
    paxos_on_link_failure(core, 2);
    paxos_on_link_failure(core, 9);
    assert_int_equal(asked_within(1000), 0);
    paxos_on_link_failure(core, 3);
    assert_int_equal(asked_within(100), 2);
}

static void test_a_follower_reports_a_command_that_it_relays_in_vain(void **)
{
    peers[2].leader = alone_ballot(1, 2);
    beat();
    receive_proposal(large_command());
    assert_int_equal(flags_after(7000), 0);
    paxos_on_link_failure(core, 2);
    assert_int_equal(flags_after(100), ACK_RELAYS_IN_VAIN);
    learn(change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2})));
    assert_int_equal(flags_after(100), 0);
}

static void test_such_a_report_counts_once_the_follower_has_applied_all_slots(void **)
{
    lead();
    propose();
    choose(1);
    peers[2].decided = 1;
    peers[3].flags = ACK_RELAYS_IN_VAIN;
    assert_int_equal(asked_within(1000), 0);
    peers[3].decided = 1;
    assert_int_equal(asked_within(100), 3);
}

static void test_the_report_of_a_member_that_is_gone_does_not_count(void **)
{
    lead();
    STEP(CONFIGURE,
         .u.configure = MEMBERS(.epoch = 1, .count = 4, .ids = {1, 2, 3, 4}, .learners = 8));
    choose(1);
    take();
    RECEIVE(4, HEARTBEAT_ACK, .round = core->election.round, .count = ACK_RELAYS_IN_VAIN,
            .decided = 1);
    STEP(UNREACHABLE, .u.unreachable = 4);
    assert_int_equal(asked_within(1000), 0);
    RECEIVE(4, HEARTBEAT_ACK, .round = core->election.round, .count = ACK_RELAYS_IN_VAIN,
            .decided = 1);
    assert_int_equal(asked_within(100), 2);
}

static bool rests_after(uint64_t seconds)
{
    wake_after(1000 * seconds);
    return paxos_has_given_way(core, 1);
}

static void test_its_patience_and_its_rest_double_until_it_is_forgiven(void **)
{
    lead();
    receive_proposal(command_in(1));
    expect_request_after(5000, 2);
    depose();
    lead();
    expect_request_after(10000, 2);
    depose();
    assert_true(rests_after(119));
    assert_false(rests_after(1));
    assert_false(rests_after(1200));
    lead();
    expect_request_after(5000, 2);
    depose();
    assert_true(rests_after(59));
    assert_false(rests_after(1));
}

static void test_a_leader_that_is_deposed_while_stuck_rests_until_its_command_is_decided(void **)
{
    lead();
    propose();
    assert_int_equal(asked_within(2500), 0);
    depose();
    assert_true(rests_after(100));
    learn(*paxos_vote(core, 1));
    assert_false(rests_after(0));
}

static bool scouts_within(uint64_t ms)
{
    uint64_t round = status().promised.round;

    assert_int_equal(asked_within(ms), 0);
    return status().promised.round > round;
}

static void test_it_lets_others_try_first_during_its_rest(void **)
{
    lead();
    propose();
    expect_request_after(5000, 2);
    depose();
    assert_false(scouts_within(3000));
    assert_true(scouts_within(700));
}

static void test_a_reluctant_member_waits_unless_it_succeeds_itself(void **)
{
    paxos_set_reluctance(core, 2000 * ALONE_MS);
    assert_false(scouts_within(2000));
    assert_true(scouts_within(700));
    receive_promise(0);
    STEP(CONFIGURE, .u.configure = MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2}));
    choose(1);
    assert_true(scouts_within(100));
}

static void test_a_passive_member_says_so_and_never_scouts(void **)
{
    paxos_set_passive(core, true);
    assert_int_equal(flags_after(100), ACK_CANNOT_VOTE);
    assert_false(scouts_within(3000));
    paxos_set_passive(core, false);
    assert_true(scouts_within(300));
}

static int begin(void **state)
{
    memset(peers, 0, sizeof(peers));
    return story_begin(state);
}

#define WITH_PEERS(name) cmocka_unit_test_setup_teardown(name, begin, story_end)

static void test_an_absent_member_scouts_only_after_its_return(void **)
{
    paxos_set_absent(core, true);
    assert_false(scouts_within(3000));
    paxos_set_absent(core, false);
    assert_true(scouts_within(300));
}

static void test_links_that_failed_before_a_slot_do_not_shorten_its_time(void **)
{
    lead();
    paxos_on_link_failure(core, 2);
    paxos_on_link_failure(core, 3);
    receive_proposal(large_command());
    expect_request_at(15100, 2);
}

/* The large command may still be sent twice more. */
static void test_a_small_command_gets_the_time_of_a_large_one_before_it(void **)
{
    lead();
    receive_proposal(large_command());
    assert_int_equal(asked_within(100), 0);
    choose(1);
    peers[2].decided = 1;
    propose_empty();
    expect_request_at(35000, 2);
}

static void test_an_idle_leader_never_gives_way(void **)
{
    lead();
    propose();
    assert_int_equal(asked_within(100), 0);
    choose(1);
    assert_int_equal(asked_within(6000), 0);
}

static void test_the_wait_stands_still_while_a_peer_cannot_vote(void **)
{
    lead();
    for (decree_slot slot = 1; slot <= 8; slot++) {
        propose();
        choose(slot);
    }
    propose_empty();
    peers[2].decided = 8;
    assert_int_equal(asked_within(6000), 0); /* Member 3 is a whole window behind. */
    peers[3] = (struct peer){.flags = ACK_CANNOT_VOTE, .decided = 1};
    assert_int_equal(asked_within(6000), 0);
    peers[3].flags = 0;
    expect_request_at(5000, 2);
}

static void test_a_pause_of_the_process_counts_as_two_heartbeats(void **)
{
    lead();
    propose_empty();
    assert_int_equal(asked_within(100), 0);
    now_ms += 700;
    expect_request_at(4900, 2);
}

static void test_an_answer_that_was_overtaken_changes_no_flags(void **)
{
    beat();
    RECEIVE(2, HEARTBEAT_ACK, .round = core->election.round, .count = ACK_HAS_GIVEN_WAY);
    RECEIVE(2, HEARTBEAT_ACK, .round = core->election.round - 1);
    assert_true(paxos_has_given_way(core, 2));
}

static void test_a_report_counts_against_the_slots_of_its_first_time(void **)
{
    lead();
    propose();
    choose(1);
    peers[3].flags = ACK_RELAYS_IN_VAIN;
    assert_int_equal(asked_within(100), 0);
    peers[3].flags = 0;
    assert_int_equal(asked_within(100), 0);
    propose();
    choose(2);
    peers[3] = (struct peer){.flags = ACK_RELAYS_IN_VAIN, .decided = 1};
    assert_int_equal(asked_within(100), 0);
    propose();
    choose(3);
    peers[3].decided = 2;
    assert_int_equal(asked_within(100), 3);
    depose();
    take();
}

static void relay_in_vain(struct decree_pvalue pvalue, uint64_t ms)
{
    receive_proposal(pvalue);
    assert_int_equal(flags_after(ms), 0);
    assert_int_equal(flags_after(100), ACK_RELAYS_IN_VAIN);
}

static void test_a_follower_waits_anew_for_each_command_and_each_leader(void **)
{
    struct decree_pvalue second = command_in(2);

    second.command.value = keep(decree_value_copy("", 0));
    peers[2].leader = alone_ballot(1, 2);
    beat();
    paxos_on_link_failure(core, 2);
    relay_in_vain(large_command(), 15000);
    receive_proposal(second);
    assert_int_equal(flags_after(15000), ACK_RELAYS_IN_VAIN);
    assert_int_equal(sent_to(3, DECREE_HEARTBEAT_ACK)->count, 0);
    learn(command_in(1));
    assert_int_equal(flags_after(100), 0);
    relay_in_vain(second, 5000);
    assert_int_equal(sent_to(2, DECREE_HEARTBEAT_ACK)->decided, 1);
    peers[2].leader.round++;
    assert_int_equal(flags_after(100), 0);
}

static void test_a_command_is_not_awaited_once_its_origin_has_restarted_or_gone(void **)
{
    peers[2].leader = alone_ballot(1, 2);
    beat();
    relay_in_vain(command_in(1), 5100);
    STEP(UNREACHABLE, .u.unreachable = 3);
    wake_after(100);
    assert_int_equal(flags_after(200), 0);
    relay_in_vain(command_in(1), 5100);
    RECEIVE(3, HEARTBEAT, .round = UINT64_C(1) << 32);
    assert_int_equal(flags_after(100), 0);
}

static void test_a_member_with_a_stalled_journal_says_so(void **)
{
    vote_for(command_in(1));
    for (int i = 0; i < 2; i++) {
        now_ms += i == 0 ? 1000 : 1;
        follow();
        take();
        assert_int_equal(sent_to(2, DECREE_HEARTBEAT_ACK)->count, i == 0 ? 0 : ACK_CANNOT_VOTE);
    }
}

static void lose_lead_after(uint64_t ms)
{
    lead();
    receive_proposal(command_in(1));
    assert_int_equal(asked_within(100 + ms), 0);
    depose();
}

static void test_a_deposed_leader_rests_if_it_was_stuck_for_two_timeouts(void **)
{
    lose_lead_after(1900);
    assert_false(rests_after(0));
    lose_lead_after(2000);
    assert_true(rests_after(0));
}

static void test_the_rest_doubles_five_times_and_ten_rests_are_not_yet_forgiven(void **)
{
    lose_lead_after(2000);
    wake_after(600000 - 2100);
    for (uint32_t i = 1; i <= 6; i++) {
        lose_lead_after(2000);
        assert_true(rests_after((60u << (i < 5 ? i : 5)) - 1));
        assert_false(rests_after(1));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_PEERS(test_it_asks_its_peers_in_turn),
        WITH_PEERS(test_it_avoids_a_peer_that_has_given_way),
        WITH_PEERS(test_it_avoids_a_peer_that_is_behind),
        WITH_PEERS(test_a_large_command_gets_more_time_unless_the_links_have_failed),
        WITH_PEERS(test_a_follower_reports_a_command_that_it_relays_in_vain),
        WITH_PEERS(test_such_a_report_counts_once_the_follower_has_applied_all_slots),
        WITH_PEERS(test_the_report_of_a_member_that_is_gone_does_not_count),
        WITH_PEERS(test_its_patience_and_its_rest_double_until_it_is_forgiven),
        WITH_PEERS(test_a_leader_that_is_deposed_while_stuck_rests_until_its_command_is_decided),
        WITH_PEERS(test_it_lets_others_try_first_during_its_rest),
        WITH_PEERS(test_a_reluctant_member_waits_unless_it_succeeds_itself),
        WITH_PEERS(test_a_passive_member_says_so_and_never_scouts),
        WITH_PEERS(test_an_absent_member_scouts_only_after_its_return),
        WITH_PEERS(test_links_that_failed_before_a_slot_do_not_shorten_its_time),
        WITH_PEERS(test_a_small_command_gets_the_time_of_a_large_one_before_it),
        WITH_PEERS(test_an_idle_leader_never_gives_way),
        WITH_PEERS(test_the_wait_stands_still_while_a_peer_cannot_vote),
        WITH_PEERS(test_a_pause_of_the_process_counts_as_two_heartbeats),
        WITH_PEERS(test_an_answer_that_was_overtaken_changes_no_flags),
        WITH_PEERS(test_a_report_counts_against_the_slots_of_its_first_time),
        WITH_PEERS(test_a_follower_waits_anew_for_each_command_and_each_leader),
        WITH_PEERS(test_a_command_is_not_awaited_once_its_origin_has_restarted_or_gone),
        WITH_PEERS(test_a_member_with_a_stalled_journal_says_so),
        WITH_PEERS(test_a_deposed_leader_rests_if_it_was_stuck_for_two_timeouts),
        WITH_PEERS(test_the_rest_doubles_five_times_and_ten_rests_are_not_yet_forgiven),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
