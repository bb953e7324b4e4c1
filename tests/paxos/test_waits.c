/* SPDX-License-Identifier: MIT */
/* test_waits.c -- tests each wait of the core at its last moment and at its end, and what makes it begin anew.
 *
 * A heartbeat is sent every 100 ms, and the election timeout is 1,000 ms. */
#include "story.h"
#include "timers.h"

/* Lets time pass without firing a timer. */
static void pass(uint64_t ms)
{
    now_ms += ms;
    core->outbox.now_ns = now_ms * ALONE_MS;
}

/* Returns in how many milliseconds the timer fires, rounded down. */
static uint64_t due_in(enum timer timer)
{
    assert_int_not_equal(core->outbox.timers_ns[timer], UINT64_MAX);
    return core->outbox.timers_ns[timer] / ALONE_MS - now_ms;
}

static bool is_off(enum timer timer)
{
    return core->outbox.timers_ns[timer] == UINT64_MAX;
}

static void hear_of_leader(decree_node_id from, uint64_t age_ms)
{
    RECEIVE(from, HEARTBEAT, .ballot = {1, 2}, .age_ns = age_ms * ALONE_MS);
}

static decree_node_id route(void)
{
    return election_route(&core->election, &core->outbox);
}

static void receive_p1a(void)
{
    RECEIVE(3, P1A, .ballot = {status().promised.round + 1, 3}, .slot = 1);
}

/* ---- followers ---- */

static void test_a_leader_is_heard_directly_for_less_than_the_timeout(void **)
{
    follow();
    pass(999);
    hear_of_leader(3, 0);
    assert_int_equal(route(), 2);
    wake_after(1);
    assert_int_equal(route(), 3);
    assert_int_equal(sent_to(3, DECREE_HEARTBEAT)->ballot.node, 0);
    assert_in_range(due_in(TIMER_SCOUT), 999, 1099);
}

static void test_a_follower_does_not_hasten_its_heartbeat(void **)
{
    follow();
    wake_after(100);
    assert_false(paxos_hasten_heartbeat(core));
    assert_int_equal(due_in(TIMER_HEARTBEAT), 100);
}

static void test_a_peer_that_has_connected_need_not_wait_for_the_leader(void **)
{
    lead();
    wake_after(100);
    wake_after(1);
    assert_int_equal(sent(DECREE_HEARTBEAT), 0);
    assert_true(paxos_hasten_heartbeat(core));
    wake_after(0);
    assert_int_equal(sent_to(2, DECREE_HEARTBEAT)->ballot.node, 1);
    assert_int_equal(due_in(TIMER_HEARTBEAT), 100);
}

static void test_only_later_news_of_a_leader_counts(void **)
{
    static const decree_node_id four[] = {1, 2, 3, 4};

    config.member_count = 4;
    config.members = four;
    reopen(NULL);
    boot();
    pass(5000);
    hear_of_leader(3, 1000);
    assert_int_equal(status().leader, 0);
    hear_of_leader(3, 300);
    assert_in_range(due_in(TIMER_SCOUT), 700, 800);
    hear_of_leader(4, 300);
    assert_int_equal(route(), 3);
    hear_of_leader(4, 299);
    assert_int_equal(route(), 4);
}

static void test_news_of_a_new_leader_replaces_all_news_of_the_old_one(void **)
{
    follow();
    RECEIVE(3, HEARTBEAT, .ballot = {2, 2}, .age_ns = 500 * ALONE_MS);
    assert_int_equal(route(), 3);
    pass(500);
    assert_int_equal(route(), 0);
}

static void test_a_lost_leader_returns_only_with_news_from_after_the_loss(void **)
{
    follow();
    STEP(UNREACHABLE, .u.unreachable = 2);
    pass(10);
    hear_of_leader(3, 10);
    assert_int_equal(status().leader, 0);
    hear_of_leader(3, 9);
    assert_int_equal(status().leader, 2);
}

static void test_a_repeated_answer_shows_no_life(void **)
{
    reach_quorum();
    pass(999);
    reach_quorum();
    assert_true(status().quorum_connected);
    pass(1);
    assert_false(status().quorum_connected);
}

static void test_a_heartbeat_spares_the_wait_for_another_for_less_than_the_timeout(void **)
{
    for (uint64_t age_ms = 999; age_ms <= 1000; age_ms++) {
        RECEIVE(2, HEARTBEAT);
        wake_after(age_ms);
        RECEIVE(2, HEARTBEAT_ACK, .round = core->election.round, .ballot = {1, 2});
        assert_int_equal(core->election.awaited_until_ns > now_ms * ALONE_MS, age_ms == 1000);
        pass(1000);
    }
}

static void test_a_detour_needs_a_member_that_has_lately_named_the_leader(void **)
{
    follow();
    RECEIVE(3, HEARTBEAT);
    assert_int_equal(election_detour(&core->election, &core->outbox), 0);
    hear_of_leader(3, 0);
    for (int i = 0; i < 2; i++) {
        pass(i == 0 ? 999 : 1);
        follow();
        assert_int_equal(election_detour(&core->election, &core->outbox), i == 0 ? 3 : 0);
    }
}

static void test_retries_alternate_with_a_detour_and_a_new_leader_is_asked_directly(void **)
{
    propose();
    for (uint32_t i = 0; i < 4; i++) {
        follow();
        hear_of_leader(3, 0);
        wake_after(0);
        assert_int_equal(sent_to(i % 2 == 0 ? 2 : 3, DECREE_PROPOSE)->again, i > 0);
        assert_int_equal(due_in(TIMER_PROPOSE), 300u << i);
        pass(i < 3 ? due_in(TIMER_PROPOSE) : 0);
    }
    RECEIVE(2, HEARTBEAT, .ballot = {2, 2});
    take();
    assert_false(sent_to(2, DECREE_PROPOSE)->again);
    assert_int_equal(due_in(TIMER_PROPOSE), 300);
}

static void test_reads_are_repeated_ever_later_until_one_is_answered(void **)
{
    uint64_t batch = 0;

    STEP(READ, .u.read = 7);
    for (uint32_t i = 0; i <= READS_DOUBLINGS_MAX + 1; i++) {
        uint64_t least_ms = UINT64_C(300) << (i < READS_DOUBLINGS_MAX ? i : READS_DOUBLINGS_MAX);

        pass(i > 0 ? due_in(TIMER_READ) + 1 : 0);
        follow();
        wake_after(0);
        batch = sent_to(2, DECREE_READ)->round;
        assert_in_range(due_in(TIMER_READ), least_ms + (i > 0),
                        i > 0 ? least_ms * 3 / 2 : least_ms);
    }
    RECEIVE(2, READ_OK, .round = batch);
    STEP(READ, .u.read = 8);
    RECEIVE(3, HEARTBEAT, .ballot = {2, 3});
    take();
    assert_int_equal(sent(DECREE_READ), 1);
    assert_int_equal(due_in(TIMER_READ), 300);
}

static void test_a_later_read_has_its_own_time_and_an_idle_core_no_timer(void **)
{
    uint64_t batch;

    follow();
    STEP(READ, .u.read = 7);
    take();
    batch = sent_to(2, DECREE_READ)->round;
    STEP(READ, .u.read = 8);
    wake_after(200);
    assert_int_equal(due_in(TIMER_READ), 100);
    RECEIVE(2, READ_OK, .round = batch);
    wake_after(100);
    assert_int_equal(sent(DECREE_READ), 0);
    assert_int_equal(due_in(TIMER_READ), 300);
    RECEIVE(2, READ_OK, .round = batch + 1);
    wake_after(300);
    assert_true(is_off(TIMER_READ));
}

static void test_questions_for_missing_slots_slow_down_and_recover(void **)
{
    static const uint64_t waits_ms[] = {25, 100, 100, 100, 200, 400, 800, 1600, 3200, 3200};

    RECEIVE(2, HEARTBEAT, .decided = 2);
    for (size_t i = 0; i < sizeof(waits_ms) / sizeof(*waits_ms); i++) {
        assert_int_equal(due_in(TIMER_CATCH_UP), waits_ms[i]);
        wake_after(waits_ms[i]);
        assert_int_equal(sent_to(2, DECREE_CATCH_UP)->count, i > 0);
    }
    learn(command_in(1));
    assert_int_equal(due_in(TIMER_CATCH_UP), 1600);
    learn(command_in(2));
    assert_true(is_off(TIMER_CATCH_UP));
    RECEIVE(2, HEARTBEAT, .decided = 3);
    assert_int_equal(due_in(TIMER_CATCH_UP), 800);
    wake_after(800);
    assert_int_equal(due_in(TIMER_CATCH_UP), 800);
}

static void test_a_slot_that_comes_by_itself_ends_the_question_for_it(void **)
{
    vote_for(command_in(1));
    RECEIVE(3, HEARTBEAT, .decided = 2);
    wake_after(25);
    pass(15);
    RECEIVE(2, DECISION, .ballot = {1, 2}, .decided = 1);
    assert_int_equal(due_in(TIMER_CATCH_UP), 80);
    wake_after(80);
    assert_int_equal(due_in(TIMER_CATCH_UP), 100);
}

/* ---- candidates ---- */

static void test_a_candidate_gets_its_time_and_those_who_wait_keep_their_offsets(void **)
{
    config.suspect_after_ns = 550 * ALONE_MS;
    reopen(NULL);
    boot();
    for (int i = 0; i < 2; i++) {
        outbox_timer(&core->outbox, TIMER_SCOUT, (now_ms + 130) * ALONE_MS);
        receive_p1a();
        assert_int_equal(due_in(TIMER_SCOUT), i == 0 ? 330 : 580);
        pass(330);
        election_scout(&core->election, &core->outbox);
        election_scout(&core->election, &core->outbox);
    }
    outbox_timer(&core->outbox, TIMER_SCOUT, (now_ms + 550) * ALONE_MS);
    receive_p1a();
    assert_int_equal(due_in(TIMER_SCOUT), 550);
}

static void test_only_a_wait_that_has_run_out_makes_the_next_one_longer(void **)
{
    config.suspect_after_ns = 10000 * ALONE_MS;
    reopen(NULL);
    boot();
    receive_p1a();
    pass(299);
    election_scout(&core->election, &core->outbox);
    assert_int_equal(core->election.yield_ns, 300 * ALONE_MS);
    pass(1);
    for (int i = 0; i < 2; i++)
        election_scout(&core->election, &core->outbox);
    assert_int_equal(core->election.yield_ns, 600 * ALONE_MS);
    receive_p1a();
    follow();
    pass(600);
    election_scout(&core->election, &core->outbox);
    assert_int_equal(core->election.yield_ns, 600 * ALONE_MS);
}

static void test_a_follower_that_loses_its_leader_still_waits_for_the_candidate(void **)
{
    follow();
    receive_p1a();
    pass(100);
    RECEIVE(2, HEARTBEAT);
    assert_in_range(due_in(TIMER_SCOUT), 200, 300);
}

static void test_the_back_off_ends_at_the_timeout_and_a_win_resets_it(void **)
{
    config.suspect_after_ns = 800 * ALONE_MS;
    reopen(NULL);
    boot();
    for (uint64_t i = 1; i <= 4; i++) {
        campaign();
        receive_p1a();
        assert_int_equal(core->election.backoff_ns, (100 * ALONE_MS) << (i < 3 ? i : 3));
    }
    lead();
    assert_true(is_off(TIMER_SCOUT));
    receive_p1a();
    assert_in_range(due_in(TIMER_SCOUT), 100, 300);
}

static void test_phase_1_gets_more_time_after_each_defeat_and_each_page(void **)
{
    struct decree_pvalue vote = command_in(1);

    campaign();
    wake_after(1000);
    assert_int_equal(sent_to(2, DECREE_P1A)->count, 1);
    assert_int_equal(due_in(TIMER_PREPARE), 100);
    wake_after(100);
    assert_false(core->scout.running);
    campaign();
    pass(500);
    RECEIVE(2, P1B, .ballot = status().promised, .slot = 1, .last = 2, .pvalues = &vote,
            .pvalue_count = 1);
    wake_after(1400);
    assert_true(core->scout.running);
    wake_after(100);
    assert_false(core->scout.running);
}

static void test_a_slow_disk_delays_the_first_retry_of_phase_1(void **)
{
    reach_quorum();
    STEP(CAMPAIGN);
    assert_true(is_off(TIMER_SCOUT));
    wake_after(130);
    assert_int_equal(due_in(TIMER_PREPARE), 100);
    pass(30);
    persist();
    assert_int_equal(due_in(TIMER_PREPARE), 100);
}

static void test_a_ballot_is_above_every_round_that_was_heard_of(void **)
{
    RECEIVE(3, HEARTBEAT, .ballot = {7, 1});
    campaign();
    assert_int_equal(status().promised.round, 8);
    RECEIVE(3, P1B, .ballot = {17, 3});
    RECEIVE(3, HEARTBEAT_ACK, .ballot = {12, 3});
    campaign();
    assert_int_equal(status().promised.round, 18);
    RECEIVE(3, P1B, .ballot = {19, 3});
    RECEIVE(3, HEARTBEAT_ACK, .ballot = {27, 3});
    campaign();
    assert_int_equal(status().promised.round, 28);
}

static bool scouts_after(uint64_t ms)
{
    pass(ms);
    outbox_timer(&core->outbox, TIMER_SCOUT, 0);
    wake_after(0);
    reach_quorum();
    return core->scout.running;
}

static void test_reluctance_begins_anew_when_the_quorum_or_a_leader_was_lost(void **)
{
    paxos_set_reluctance(core, 500 * ALONE_MS);
    reach_quorum();
    assert_false(scouts_after(100));
    STEP(UNREACHABLE, .u.unreachable = 2);
    assert_false(scouts_after(400));
    assert_false(scouts_after(100));
    follow();
    RECEIVE(2, HEARTBEAT);
    assert_false(scouts_after(400));
    assert_false(scouts_after(499));
    assert_true(scouts_after(1));
}

/* ---- leaders ---- */

static void test_a_leader_behind_a_gap_resigns_a_timeout_after_its_last_progress(void **)
{
    for (int has_progress = 0; has_progress <= 1; has_progress++) {
        reopen(NULL);
        boot();
        follow();
        campaign();
        receive_promise(2);
        if (has_progress) {
            pass(500);
            learn(command_in(1));
        }
        wake_after(1000);
        assert_true(core->leader.active);
        wake_after(100);
        assert_false(core->leader.active);
    }
}

static void test_a_leader_resigns_when_its_journal_is_silent_for_more_than_the_timeout(void **)
{
    lead();
    propose();
    take();
    wake_after(1000);
    assert_true(core->leader.active);
    wake_after(100);
    assert_false(core->leader.active);
}

static void test_a_p2a_announces_the_decisions_and_nothing_repeats_that(void **)
{
    lead();
    for (decree_slot slot = 1; slot <= 3; slot++) {
        propose();
        take();
        assert_int_equal(sent_to(3, DECREE_P2A)->decided, slot - 1);
        assert_int_equal(sent(DECREE_DECISION), 0);
        assert_true(is_off(TIMER_ANNOUNCE));
        choose(slot);
        if (slot == 2)
            take();
    }
}

static void test_only_a_p2a_beyond_the_followers_window_needs_an_announcement_before_it(void **)
{
    for (uint32_t count = 7; count <= 8; count++) {
        reopen(NULL);
        boot();
        lead();
        propose();
        choose(1);
        for (uint32_t i = 0; i < count; i++)
            propose();
        take();
        assert_int_equal(sent_to(3, DECREE_P2A)->pvalue_count, count);
        assert_int_equal(sent(DECREE_DECISION), count == 8 ? 2 : 0);
    }
}

static void test_a_prompt_leader_counts_proposals_as_quick_up_to_its_wait(void **)
{
    config.heartbeat_every_ns = 128 * ALONE_MS; /* An announcement waits for 2 ms. */
    reopen(NULL);
    paxos_announce_promptly(core);
    boot();
    lead();
    for (decree_slot slot = 1; slot <= 7; slot++) {
        pass(slot == 7 ? 3 : 2);
        propose();
        choose(slot);
        take();
        assert_int_equal(sent(DECREE_DECISION), slot == 5 || slot == 6 ? 0 : 2);
    }
}

static void test_a_new_ballot_inherits_no_wait_of_the_commander(void **)
{
    lead();
    receive_proposal(command_in(1));
    persist();
    for (int i = 0; i < 4; i++) {
        wake_after(due_in(TIMER_VOTE));
        reach_quorum();
    }
    assert_int_equal(due_in(TIMER_VOTE), 800);
    lead();
    persist();
    for (uint64_t i = 0; i < 3; i++) {
        assert_int_equal(due_in(TIMER_VOTE), i < 2 ? 100 : 200);
        wake_after(due_in(TIMER_VOTE));
        assert_int_equal(sent(DECREE_P2A), i > 0 ? 2 : 0);
    }
}

/* ---- changes of members ---- */

static void test_what_was_heard_of_a_member_follows_it_to_its_new_index(void **)
{
    uint64_t round = core->election.round;

    follow();
    RECEIVE(3, HEARTBEAT, .ballot = {1, 2}, .round = 9);
    RECEIVE(3, HEARTBEAT_ACK, .round = round, .count = ACK_HAS_GIVEN_WAY);
    learn(change_in(1, MEMBERS(.epoch = 1, .count = 4, .ids = {3, 1, 4, 2})));
    take();
    assert_int_equal(election_reached(&core->election, &core->outbox), 3);
    assert_int_equal(core->election.acked_round[0], round);
    assert_int_equal(core->election.acked_round[2], 0);
    assert_true(paxos_has_given_way(core, 3));
    assert_false(paxos_has_given_way(core, 4));
    RECEIVE(3, HEARTBEAT, .round = 8); /* It is older than the one that has named the leader. */
    for (int i = 0; i < 2; i++)
        assert_int_equal(election_detour(&core->election, &core->outbox), 3);
}

/* Lets a leader's ballot end with a change of members, after which it reaches no quorum. */
static void end_ballot_by_change(void)
{
    struct decree_ballot old;

    reopen(NULL);
    boot();
    lead();
    old = status().promised;
    STEP(CONFIGURE, .u.configure = MEMBERS(.epoch = 1, .count = 3, .ids = {1, 4, 5}));
    choose(1);
    take();
    assert_true(ballot_equal(sent_to(4, DECREE_HEARTBEAT)->ballot, old));
}

static decree_node_id named_after(uint64_t ms)
{
    wake_after(ms);
    return sent_to(4, DECREE_HEARTBEAT)->ballot.node;
}

static void test_a_leader_that_succeeds_itself_claims_its_old_ballot_only_for_a_while(void **)
{
    end_ballot_by_change();
    assert_int_equal(named_after(900), 1);
    assert_int_equal(named_after(100), 0);

    end_ballot_by_change();
    RECEIVE(4, HEARTBEAT_ACK, .round = core->election.round);
    assert_int_equal(named_after(300), 1);
    persist();
    assert_int_equal(named_after(800), 1); /* Its phase 1 is still running. */
    RECEIVE(4, P1B, .ballot = {9, 4}, .round = 1);
    assert_int_equal(named_after(100), 0);

    end_ballot_by_change();
    RECEIVE(4, P1A, .ballot = {9, 4}, .round = 1, .slot = 2);
    assert_int_equal(named_after(100), 0);

    end_ballot_by_change();
    RECEIVE(4, HEARTBEAT, .ballot = {9, 4});
    assert_int_equal(named_after(100), 4);

    end_ballot_by_change();
    RECEIVE(4, DECISION, .pvalues = &(struct decree_pvalue){.ballot = {1, 1}, .slot = 2},
            .pvalue_count = 1);
    assert_int_equal(named_after(100), 0);
}

static void test_a_new_ballot_owes_no_announcement_of_the_old_one(void **)
{
    follow();
    lead();
    receive_proposal(command_in(1));
    choose(1);
    campaign();
    receive_promise(1);
    learn(command_in(2));
    take();
    assert_int_equal(sent(DECREE_DECISION), 0);
    wake_after(2);
    assert_int_equal(sent(DECREE_DECISION), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_leader_is_heard_directly_for_less_than_the_timeout),
        STORY(test_a_follower_does_not_hasten_its_heartbeat),
        STORY(test_a_peer_that_has_connected_need_not_wait_for_the_leader),
        STORY(test_only_later_news_of_a_leader_counts),
        STORY(test_news_of_a_new_leader_replaces_all_news_of_the_old_one),
        STORY(test_a_lost_leader_returns_only_with_news_from_after_the_loss),
        STORY(test_a_repeated_answer_shows_no_life),
        STORY(test_a_heartbeat_spares_the_wait_for_another_for_less_than_the_timeout),
        STORY(test_a_detour_needs_a_member_that_has_lately_named_the_leader),
        STORY(test_retries_alternate_with_a_detour_and_a_new_leader_is_asked_directly),
        STORY(test_reads_are_repeated_ever_later_until_one_is_answered),
        STORY(test_a_later_read_has_its_own_time_and_an_idle_core_no_timer),
        STORY(test_questions_for_missing_slots_slow_down_and_recover),
        STORY(test_a_slot_that_comes_by_itself_ends_the_question_for_it),
        STORY(test_a_candidate_gets_its_time_and_those_who_wait_keep_their_offsets),
        STORY(test_only_a_wait_that_has_run_out_makes_the_next_one_longer),
        STORY(test_a_follower_that_loses_its_leader_still_waits_for_the_candidate),
        STORY(test_the_back_off_ends_at_the_timeout_and_a_win_resets_it),
        STORY(test_phase_1_gets_more_time_after_each_defeat_and_each_page),
        STORY(test_a_slow_disk_delays_the_first_retry_of_phase_1),
        STORY(test_a_ballot_is_above_every_round_that_was_heard_of),
        STORY(test_reluctance_begins_anew_when_the_quorum_or_a_leader_was_lost),
        STORY(test_a_leader_behind_a_gap_resigns_a_timeout_after_its_last_progress),
        STORY(test_a_leader_resigns_when_its_journal_is_silent_for_more_than_the_timeout),
        STORY(test_a_p2a_announces_the_decisions_and_nothing_repeats_that),
        STORY(test_only_a_p2a_beyond_the_followers_window_needs_an_announcement_before_it),
        STORY(test_a_prompt_leader_counts_proposals_as_quick_up_to_its_wait),
        STORY(test_a_new_ballot_inherits_no_wait_of_the_commander),
        STORY(test_what_was_heard_of_a_member_follows_it_to_its_new_index),
        STORY(test_a_leader_that_succeeds_itself_claims_its_old_ballot_only_for_a_while),
        STORY(test_a_new_ballot_owes_no_announcement_of_the_old_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
