/* SPDX-License-Identifier: MIT */
/* test_busy_turn.c -- a turn that has no room for more effects loses nothing: the rest follows later. */
#include "story.h"

/* The last take has none of these messages, and asks for another one, which has them. */
static void expect_in_next_take(enum decree_message_type type, uint32_t count)
{
    assert_int_equal(sent(type), 0);
    assert_true(effects.wake_at_ns <= now_ms * ALONE_MS);
    wake_after(0);
    assert_int_equal(sent(type), count);
}

static void test_a_follower_forwards_later(void **)
{
    follow();
    propose();
    STEP(READ, .u.read = 7);
    fill_messages();
    take();
    expect_in_next_take(DECREE_PROPOSE, 1);
    assert_int_equal(sent(DECREE_READ), 1);
}

static void test_a_leader_proposes_and_repeats_later(void **)
{
    lead();
    receive_proposal(command_in(1));
    fill_messages();
    take();
    expect_in_next_take(DECREE_P2A, 2);
    wake_after(100);
    fill_messages();
    wake_after(100);
    assert_int_equal(sent(DECREE_P2A) + sent(DECREE_HEARTBEAT), 0);
    wake_after(200);
    assert_true(sent_to(2, DECREE_P2A)->again);
    assert_int_equal(sent(DECREE_HEARTBEAT), 2);
}

static void test_a_vote_leaves_later(void **)
{
    vote_for(command_in(1));
    take();
    STEP(PERSISTED, .u.persisted = status().appended);
    fill_messages();
    take();
    assert_false(paxos_is_calm(core));
    expect_in_next_take(DECREE_P2B, 1);
    assert_true(paxos_is_calm(core));
}

static void test_a_confirmed_read_is_answered_later(void **)
{
    lead();
    RECEIVE(3, READ, .round = 7);
    take();
    reach_quorum();
    fill_messages();
    take();
    expect_in_next_take(DECREE_READ_OK, 1);
}

static void test_a_scout_asks_at_its_next_retry(void **)
{
    reach_quorum();
    STEP(CAMPAIGN);
    take();
    fill_messages();
    STEP(PERSISTED, .u.persisted = status().appended);
    take();
    assert_int_equal(sent(DECREE_P1A), 0);
    wake_after(100);
    assert_int_equal(sent(DECREE_P1A), 2);
}

static void test_a_new_leader_inherits_later(void **)
{
    struct decree_pvalue vote = command_in(1);

    RECEIVE(2, P1A, .ballot = vote.ballot, .slot = 1);
    campaign();
    RECEIVE(2, P1B, .ballot = status().promised, .slot = 1, .last = 1, .pvalues = &vote,
            .pvalue_count = 1);
    fill_messages();
    take();
    assert_false(paxos_is_calm(core));
    take();
    assert_ptr_equal(sent_to(3, DECREE_P2A)->pvalues->command.value, vote.command.value);
}

static void test_missing_slots_are_asked_for_and_given_later(void **)
{
    learn(command_in(1));
    RECEIVE(2, HEARTBEAT, .decided = 5);
    RECEIVE(3, CATCH_UP, .slot = 1, .last = 1);
    fill_messages();
    wake_after(50);
    expect_in_next_take(DECREE_CATCH_UP, 1);
    assert_int_equal(sent_to(3, DECREE_DECISION)->pvalue_count, 1);
}

static void test_a_hand_over_needs_room_and_a_member(void **)
{
    lead();
    STEP(HAND_OVER, .u.hand_over = 9);
    fill_messages();
    STEP(HAND_OVER, .u.hand_over = 2);
    take();
    assert_int_equal(sent(DECREE_HAND_OVER), 0);
    STEP(HAND_OVER, .u.hand_over = 2);
    take();
    assert_int_equal(sent(DECREE_HAND_OVER), 1);
}

static void test_a_change_of_members_does_not_wait_for_its_announcement(void **)
{
    lead();
    STEP(CONFIGURE, .u.configure = MEMBERS(.epoch = 1, .count = 3, .ids = {1, 2, 3}));
    choose(1);
    fill_messages();
    take();
    assert_int_equal(members().epoch, 1);
    wake_after(100);
    assert_int_equal(sent_to(3, DECREE_HEARTBEAT)->decided, 1);
}

static void test_fetched_slots_are_refused_without_room(void **)
{
    static struct decree_pvalue many[OUTBOX_SCRATCH_MAX];

    follow();
    fill_messages();
    STEP(FETCHED, .u.fetched = {2, 0, NULL});
    assert_int_equal(TRY(FETCHED, .u.fetched = {2, 1, many}), DECREE_FULL);
    take();
    STEP(FETCHED, .u.fetched = {2, OUTBOX_SCRATCH_MAX, many});
    assert_int_equal(TRY(FETCHED, .u.fetched = {2, 1, many}), DECREE_FULL);
    receive_proposal(command_in(1)); /* Its origin will repeat it. */
    take();
    assert_int_equal(effects.message_count, 1);
    assert_int_equal(sent_to(2, DECREE_DECISION)->pvalue_count, OUTBOX_SCRATCH_MAX);
}

static void test_no_journal_is_cut_before_its_decisions_are_recorded(void **)
{
    learn(command_in(1));
    assert_false(paxos_has_recorded(core));
    assert_int_equal(TRY(REWRITE), DECREE_FULL);
    fill_records();
    take();
    assert_int_equal(effects.decision_count, 1);
    assert_false(paxos_has_recorded(core));
    assert_int_equal(TRY(REWRITE), DECREE_FULL);
    take();
    assert_int_equal(effects.records[0].type, DECREE_RECORD_DECIDE);
    assert_true(paxos_has_recorded(core));
    STEP(WAKE);
    assert_true(paxos_has_recorded(core));
    fill_records();
    assert_int_equal(TRY(REWRITE), DECREE_FULL);
    take();
    STEP(REWRITE);
}

static void test_reads_wait_until_new_numbers_are_durable(void **)
{
    reopen(NULL);
    paxos_skip_numbers(core, 0, UINT32_MAX);
    STEP(START);
    fill_records();
    take();
    assert_int_equal(paxos_last_incarnation(core), 1);
    STEP(PERSISTED, .u.persisted = status().appended);
    follow();
    STEP(READ, .u.read = 7);
    for (int i = 0; i < 2; i++) {
        take();
        assert_int_equal(paxos_last_incarnation(core), 2);
        assert_int_equal(sent(DECREE_READ), 0);
    }
    persist();
    assert_int_equal(sent_to(2, DECREE_READ)->round, UINT64_C(2) << NUMBERS_ROUND_BITS);
}

static void test_a_read_waits_while_too_many_rounds_are_under_way(void **)
{
    lead();
    for (uint64_t i = 0; i <= READ_ROUNDS_MAX; i++) {
        STEP(READ, .u.read = i);
        take();
        assert_int_equal(sent(DECREE_HEARTBEAT), i < READ_ROUNDS_MAX ? 2 : 0);
    }
    reach_quorum();
    take();
    assert_int_equal(effects.read_count, READ_ROUNDS_MAX);
    reach_quorum();
    take();
    assert_int_equal(effects.read_count, 1);
}

static void test_a_ballot_waits_for_room_for_its_promise(void **)
{
    reach_quorum();
    fill_records();
    STEP(CAMPAIGN);
    wake_after(400);
    assert_int_equal(status().promised.round, 0);
    wake_after(400);
    assert_int_equal(status().promised.round, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_follower_forwards_later),
        STORY(test_a_leader_proposes_and_repeats_later),
        STORY(test_a_vote_leaves_later),
        STORY(test_a_confirmed_read_is_answered_later),
        STORY(test_a_scout_asks_at_its_next_retry),
        STORY(test_a_new_leader_inherits_later),
        STORY(test_missing_slots_are_asked_for_and_given_later),
        STORY(test_a_hand_over_needs_room_and_a_member),
        STORY(test_a_change_of_members_does_not_wait_for_its_announcement),
        STORY(test_fetched_slots_are_refused_without_room),
        STORY(test_no_journal_is_cut_before_its_decisions_are_recorded),
        STORY(test_reads_wait_until_new_numbers_are_durable),
        STORY(test_a_read_waits_while_too_many_rounds_are_under_way),
        STORY(test_a_ballot_waits_for_room_for_its_promise),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
