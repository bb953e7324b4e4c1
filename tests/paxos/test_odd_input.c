/* SPDX-License-Identifier: MIT */
/* test_odd_input.c -- gives a core input that is malformed, late or rare. */
#include "story.h"

#include "configuration.h"
#include "receive.h"

static void test_malformed_commands_are_dropped(void **)
{
    static const uint8_t bytes[CONFIGURATION_BYTES_MAX + 1];
    struct decree_pvalue many[65], pvalue = command_in(1);

    lead();
    pvalue.command.origin = 0;
    learn(pvalue);
    pvalue.command = (struct decree_command){.incarnation = DECREE_CONFIGURES};
    learn(pvalue);
    learn(change_in(1, keep(decree_value_copy(bytes, sizeof(bytes)))));
    receive_proposal(change_in(1, NULL));
    for (uint32_t i = 0; i < 65; i++)
        many[i] = command_in(i + 1);
    RECEIVE(3, PROPOSE, .pvalues = many, .pvalue_count = 65);
    assert_int_equal(status().dropped_messages, 5);
    assert_int_equal(status().accepted, 0);
}

static void test_malformed_configurations_are_refused(void **)
{
    struct decree_value *whole = MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2});
    const uint8_t crowd[256] = {1, 0, 0, 0, DECREE_MEMBERS_MAX + 1};

    assert_int_equal(TRY(CONFIGURE), DECREE_MISUSE);
    for (struct decree_value part = *whole; part.size-- > 0;)
        assert_int_equal(TRY(CONFIGURE, .u.configure = &part), DECREE_INVALID);
    assert_int_equal(TRY(CONFIGURE, .u.configure = keep(decree_value_copy(crowd, sizeof(crowd)))),
                     DECREE_INVALID);
    assert_int_equal(status().proposals, 0);
}

static void test_a_decided_change_that_is_invalid_has_no_effect(void **)
{
    learn(change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2}, .learners = 4)));
    take();
    assert_int_equal(status().decided, 1);
    assert_int_equal(members().epoch, 0);
}

static void test_a_valid_change_counts_although_its_origin_has_restarted(void **)
{
    struct decree_pvalue later = command_in(1);

    later.command.incarnation = 2;
    learn(later);
    learn(change_in(2, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2})));
    take();
    assert_int_equal(members().epoch, 1);
    assert_non_null(effects.decisions[1].command.value);
}

static void test_one_take_delivers_the_slots_on_both_sides_of_a_change(void **)
{
    vote_for(change_in(1, MEMBERS(.epoch = 1, .count = 3, .ids = {3, 2, 1})));
    vote_for(command_in(2));
    RECEIVE(2, DECISION, .ballot = {1, 2}, .decided = 2);
    RECEIVE(3, CATCH_UP, .slot = 1, .last = 2, .count = 1);
    reach_quorum();
    STEP(CAMPAIGN); /* No ballot begins among members that are about to change. */
    take();
    assert_int_equal(effects.decision_count, 2);
    assert_int_equal(status().promised.node, 2);
    assert_true(sent_to(3, DECREE_DECISION)->again);
}

static void test_a_member_that_has_left_still_gets_the_slots_that_were_fetched_for_it(void **)
{
    struct decree_pvalue change = change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2}));

    learn(change);
    take();
    STEP(FETCHED, .u.fetched = {3, 1, &change});
    take();
    assert_false(sent_to(3, DECREE_DECISION)->again);
}

static void test_a_leader_that_learns_of_a_change_proposes_nothing_after_it(void **)
{
    follow();
    lead();
    learn(change_in(1, MEMBERS(.epoch = 1, .count = 3, .ids = {1, 2, 3})));
    receive_proposal(command_in(2));
    take();
    assert_int_equal(status().accepted, 1);
    assert_false(status().leading);
}

static void test_an_old_vote_is_not_decided_before_the_new_leader_has_proposed_it(void **)
{
    vote_for(command_in(1));
    campaign();
    receive_promise(0);
    for (decree_node_id id = 2; id <= 3; id++)
        RECEIVE(id, P2B, .ballot = status().promised, .slot = 1, .count = 1);
    persist();
    assert_int_equal(status().decided, 0);
    choose(1);
    take();
    assert_int_equal(status().decided, 1);
}

static void test_an_own_promise_of_an_earlier_ballot_claims_nothing(void **)
{
    follow();
    reach_quorum();
    STEP(CAMPAIGN);
    receive_own(core, &(struct decree_message){
                          .type = DECREE_P1B, .from = 1, .to = 1, .ballot = {1, 1}, .slot = 1});
    take();
    assert_int_equal(sent(DECREE_P1A), 0);
    persist();
    assert_int_equal(sent(DECREE_P1A), 2);
}

static void test_a_late_answer_brings_no_second_request_for_missing_slots(void **)
{
    struct decree_pvalue first = command_in(1);

    RECEIVE(2, HEARTBEAT, .decided = 5);
    STEP(LEARN, .u.fetched = {0, 1, &first});
    wake_after(50);
    assert_int_equal(sent_to(2, DECREE_CATCH_UP)->slot, 2);
    learn(first);
    take();
    assert_int_equal(sent(DECREE_CATCH_UP), 0);
}

static void test_an_unanswered_read_is_repeated_at_least_every_two_minutes(void **)
{
    STEP(READ, .u.read = 7);
    for (uint32_t i = 0; i < 2 * READS_DOUBLINGS_MAX; i++) {
        now_ms += 120000;
        follow();
        wake_after(0);
        assert_int_equal(sent(DECREE_READ), 1);
    }
}

static void hear_interval(decree_node_id from, uint64_t ms)
{
    struct decree_config other = config;

    other.heartbeat_every_ns = ms * ALONE_MS;
    RECEIVE(from, HEARTBEAT, .slot = peer_settings_pack(&other));
}

static uint32_t heartbeats_in_100_ms(void)
{
    uint32_t count = 0;

    for (int i = 0; i < 100; i++) {
        wake_after(1);
        count += alone_sent(core, 2, DECREE_HEARTBEAT) != NULL;
    }
    return count;
}

static void test_heartbeats_follow_the_fastest_member_until_it_leaves(void **)
{
    hear_interval(2, (UINT64_C(1) << 32) + 5);
    assert_int_equal(heartbeats_in_100_ms(), 1);
    hear_interval(3, 10);
    assert_int_equal(heartbeats_in_100_ms(), 10);
    learn(change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2})));
    assert_int_equal(heartbeats_in_100_ms(), 1);
    hear_interval(2, 100);
    assert_int_equal(core->peer_settings.count, 0);
}

static void test_a_fast_peer_brings_no_heartbeat_before_the_start_is_durable(void **)
{
    reopen(NULL);
    STEP(START);
    hear_interval(2, 10);
    assert_int_equal(heartbeats_in_100_ms(), 0);
    persist();
    assert_int_equal(heartbeats_in_100_ms(), 10);
}

/* The lab lets its user fire timers. */
static void test_a_leader_ignores_the_timer_of_elections(void **)
{
    lead();
    outbox_timer(&core->outbox, TIMER_SCOUT, 0);
    wake_after(0);
    assert_true(status().leading);
    assert_true(effects.wake_at_ns > now_ms * ALONE_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_malformed_commands_are_dropped),
        STORY(test_malformed_configurations_are_refused),
        STORY(test_a_decided_change_that_is_invalid_has_no_effect),
        STORY(test_a_valid_change_counts_although_its_origin_has_restarted),
        STORY(test_one_take_delivers_the_slots_on_both_sides_of_a_change),
        STORY(test_a_member_that_has_left_still_gets_the_slots_that_were_fetched_for_it),
        STORY(test_a_leader_that_learns_of_a_change_proposes_nothing_after_it),
        STORY(test_an_old_vote_is_not_decided_before_the_new_leader_has_proposed_it),
        STORY(test_an_own_promise_of_an_earlier_ballot_claims_nothing),
        STORY(test_a_late_answer_brings_no_second_request_for_missing_slots),
        STORY(test_an_unanswered_read_is_repeated_at_least_every_two_minutes),
        STORY(test_heartbeats_follow_the_fastest_member_until_it_leaves),
        STORY(test_a_fast_peer_brings_no_heartbeat_before_the_start_is_durable),
        STORY(test_a_leader_ignores_the_timer_of_elections),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
