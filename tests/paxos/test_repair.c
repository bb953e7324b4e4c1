/* SPDX-License-Identifier: MIT */
/* test_repair.c -- tests how a core gets its state back, from its journal (restore.h) or from peers (repair.h). */
#include "story.h"

#include "message.h"

static int restore(enum decree_record_type type, struct decree_pvalue pvalue)
{
    return TRY(RESTORE, .u.restore = {status().appended + 1, type, pvalue});
}

static int try_learn(struct decree_pvalue pvalue)
{
    return TRY(LEARN, .u.fetched = {0, 1, &pvalue});
}

static int try_adopt(struct decree_pvalue pvalue)
{
    return TRY(ADOPT, .u.fetched = {0, 1, &pvalue});
}

static void test_impossible_records_are_corrupt(void **)
{
    reopen(NULL);
    assert_int_equal(
        restore(DECREE_RECORD_BOOT, (struct decree_pvalue){.command.incarnation = NUMBER_MAX}),
        DECREE_CORRUPT);
    assert_int_equal(
        restore(DECREE_RECORD_PROMISE, (struct decree_pvalue){.ballot = {NUMBER_MAX + 1, 2}}),
        DECREE_CORRUPT);
    assert_int_equal(restore(DECREE_RECORD_PROMISE, command_in(NUMBER_MAX + 1)), DECREE_CORRUPT);
    assert_int_equal(restore(DECREE_RECORD_ACCEPT, command_in(1)), 0);
    assert_int_equal(restore(DECREE_RECORD_DECIDE, command_in(1)), 0);
    assert_int_equal(restore(DECREE_RECORD_ACCEPT, command_in(1)), DECREE_CORRUPT);
    assert_int_equal(status().appended, 2);
}

static void test_a_replay_changes_the_members_before_it_decides_the_next_slot(void **)
{
    reopen(NULL);
    assert_int_equal(
        restore(DECREE_RECORD_ACCEPT, change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2}))),
        0);
    assert_int_equal(restore(DECREE_RECORD_ACCEPT, command_in(2)), 0);
    assert_int_equal(restore(DECREE_RECORD_DECIDE, command_in(2)), DECREE_FULL);
    take();
    assert_int_equal(status().decided, 1);
    assert_int_equal(members().count, 2);
    assert_int_equal(restore(DECREE_RECORD_DECIDE, command_in(2)), 0);
    take();
    assert_int_equal(status().decided, 2);
}

static void test_nothing_happens_before_the_start(void **)
{
    config.member_count = 1;
    reopen(NULL);
    assert_int_equal(try_learn(command_in(1)), DECREE_MISUSE);
    assert_int_equal(try_adopt(command_in(1)), DECREE_MISUSE);
    assert_int_equal(TRY(REWRITE), DECREE_MISUSE);
    STEP(CAMPAIGN);
    wake_after(5000);
    assert_int_equal(effects.record_count, 0);
    assert_int_equal(effects.wake_at_ns, UINT64_MAX);
}

static void test_a_start_is_above_all_incarnations_that_peers_remember(void **)
{
    reopen(NULL);
    paxos_skip_incarnations(core, 7);
    paxos_skip_incarnations(core, 3);
    STEP(START);
    assert_int_equal(status().incarnation, 8);
    assert_false(paxos_has_booted(core));
    persist();
    assert_true(paxos_has_booted(core));
}

static void test_learning_pauses_for_a_full_log_a_change_and_a_full_outbox(void **)
{
    decree_slot slot = 1;

    for (; slot <= paxos_config(core)->log_slots_max / 2; slot++)
        assert_int_equal(try_learn(command_in(slot)), 0);
    assert_int_equal(try_learn(command_in(slot)), DECREE_FULL);
    take();
    assert_int_equal(try_learn(change_in(slot++, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2}))),
                     0);
    assert_int_equal(try_learn(command_in(slot)), DECREE_FULL);
    take();
    fill_records();
    assert_int_equal(try_learn(command_in(slot)), DECREE_FULL);
    take();
    assert_int_equal(try_learn(command_in(slot)), 0);
    take();
    assert_int_equal(status().decided, slot);
}

static void test_an_adopted_vote_is_reported_like_an_own_one(void **)
{
    assert_int_equal(try_adopt(command_in(9)), DECREE_FULL);
    fill_records();
    assert_int_equal(try_adopt(command_in(8)), DECREE_FULL);
    take();
    assert_int_equal(try_adopt(command_in(8)), 0);
    assert_int_equal(paxos_ahead_bytes(core), 1);
    RECEIVE(3, P1A, .ballot = {2, 3}, .slot = 1);
    persist();
    assert_int_equal(sent_to(3, DECREE_P1B)->pvalue_count, 1);
    assert_int_equal(sent_to(3, DECREE_P1B)->pvalues->slot, 8);
}

static uint64_t reported_promise(bool is_passive)
{
    paxos_set_passive(core, is_passive);
    RECEIVE(2, HEARTBEAT);
    take();
    return sent_to(2, DECREE_HEARTBEAT_ACK)->ballot.round;
}

static void test_an_adopted_promise_is_reported_when_the_repair_ends(void **)
{
    assert_int_equal(try_adopt((struct decree_pvalue){.ballot = {7, 2}}), 0);
    assert_int_equal(reported_promise(false), 0);
    assert_int_equal(reported_promise(true), 0);
    assert_int_equal(reported_promise(true), 0);
    persist();
    assert_int_equal(reported_promise(false), 7);
}

static void test_held_proposals_leave_neither_a_follower_nor_a_leader(void **)
{
    paxos_hold_proposals(core, true);
    follow();
    propose();
    take();
    assert_int_equal(sent(DECREE_PROPOSE), 0);
    lead();
    assert_int_equal(status().accepted, 0);
    paxos_hold_proposals(core, false);
    take();
    assert_int_equal(sent(DECREE_P2A), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_impossible_records_are_corrupt),
        STORY(test_a_replay_changes_the_members_before_it_decides_the_next_slot),
        STORY(test_nothing_happens_before_the_start),
        STORY(test_a_start_is_above_all_incarnations_that_peers_remember),
        STORY(test_learning_pauses_for_a_full_log_a_change_and_a_full_outbox),
        STORY(test_an_adopted_vote_is_reported_like_an_own_one),
        STORY(test_an_adopted_promise_is_reported_when_the_repair_ends),
        STORY(test_held_proposals_leave_neither_a_follower_nor_a_leader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
