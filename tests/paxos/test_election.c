/* SPDX-License-Identifier: MIT */
/* test_election.c -- each rule of the essay in election.h: who names a leader, who follows, who
 * waits, who may scout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "alone.h"
#include "ballot.h"
#include "leadership.h"
#include "receive.h"

#define BEAT \
    (100 * ALONE_MS) /* the default heartbeat_every_ns; the election timeout is ten of them */

static void pass(struct decree_paxos *paxos, uint64_t duration_ns)
{
    paxos->outbox.now_ns += duration_ns;
}

/* A heartbeat from a member that names this ballot, heard so long ago. */
static void beat(struct decree_paxos *paxos, decree_node_id from, struct decree_ballot ballot,
                 uint64_t age_ns)
{
    uint32_t member = membership_index(&paxos->outbox.members, from);
    struct decree_message message = {.type = DECREE_HEARTBEAT,
                                     .from = from,
                                     .to = paxos->config.self,
                                     .round = paxos->election.heard_round[member] + 1,
                                     .ballot = ballot,
                                     .age_ns = age_ns};

    alone_clear(paxos);
    election_on_heartbeat(&paxos->election, &message, alone_ballot(3, 3), &paxos->outbox);
}

static void ack(struct decree_paxos *paxos, decree_node_id from)
{
    struct decree_message message = {.type = DECREE_HEARTBEAT_ACK,
                                     .from = from,
                                     .to = paxos->config.self,
                                     .round = paxos->election.round};

    election_on_heartbeat_ack(&paxos->election, &message, &paxos->outbox);
}

static void send(struct decree_paxos *paxos, struct decree_ballot leading)
{
    alone_clear(paxos);
    election_send_heartbeats(&paxos->election, leading, 7, &paxos->outbox);
}

static bool hears(const struct decree_paxos *paxos)
{
    return election_hears_leader(&paxos->election, &paxos->outbox);
}

static void test_every_heartbeat_is_answered_with_the_promise(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 2, alone_ballot(0, 0), 0);
    assert_int_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT_ACK)->round, 1);
    assert_true(
        ballot_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT_ACK)->ballot, alone_ballot(3, 3)));
    decree_paxos_close(paxos);
}

static void test_a_leader_names_itself_a_follower_what_it_heard_itself(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    send(paxos, alone_ballot(4, 1));
    assert_true(ballot_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT)->ballot, alone_ballot(4, 1)));
    assert_int_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT)->decided, 7);
    beat(paxos, 3, alone_ballot(5, 3), 0);
    pass(paxos, 40 * ALONE_MS);
    send(paxos, alone_ballot(0, 0));
    assert_true(ballot_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT)->ballot, alone_ballot(5, 3)));
    assert_int_equal(alone_sent(paxos, 2, DECREE_HEARTBEAT)->age_ns, 40 * ALONE_MS);
    decree_paxos_close(paxos);
}

/* News go two hops at most, or dead leaders would be kept alive by talk. */
static void test_what_others_told_is_not_told_on(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 2, alone_ballot(5, 3), 10 * ALONE_MS);
    assert_true(hears(paxos));
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 2);
    send(paxos, alone_ballot(0, 0));
    assert_true(ballot_is_bottom(alone_sent(paxos, 2, DECREE_HEARTBEAT)->ballot));
    beat(paxos, 3, alone_ballot(5, 3), 0);
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 3);
    decree_paxos_close(paxos);
}

static void test_silence_counts_from_when_the_leader_spoke(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 2, alone_ballot(5, 3), 9 * BEAT);
    assert_true(hears(paxos));
    pass(paxos, BEAT);
    assert_false(hears(paxos));
    election_forget_silent(&paxos->election, &paxos->outbox);
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 0);
    beat(paxos, 2, alone_ballot(5, 3), 10 * BEAT); /* too old to begin with */
    assert_false(hears(paxos));
    decree_paxos_close(paxos);
}

static void test_a_leader_that_names_nobody_is_given_up_at_once(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 3, alone_ballot(5, 3), 0);
    pass(paxos, BEAT);
    beat(paxos, 2, alone_ballot(0, 0), 0);
    assert_true(hears(paxos)); /* that was another member */
    beat(paxos, 3, alone_ballot(0, 0), 0);
    assert_false(hears(paxos));
    assert_true(paxos->outbox.timers_ns[TIMER_SCOUT] <= paxos->outbox.now_ns + BEAT);
    beat(paxos, 2, alone_ballot(5, 3), 50 * ALONE_MS); /* heard before it gave up */
    assert_false(hears(paxos));
    pass(paxos, BEAT);
    beat(paxos, 2, alone_ballot(5, 3), 50 * ALONE_MS); /* it leads after all */
    assert_true(hears(paxos));
    decree_paxos_close(paxos);
}

static void test_a_leader_whose_process_is_gone_is_given_up_at_once(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 3, alone_ballot(5, 3), 0);
    pass(paxos, 50 * ALONE_MS);
    election_on_unreachable(&paxos->election, 2, &paxos->outbox);
    assert_true(hears(paxos));
    election_on_unreachable(&paxos->election, 9, &paxos->outbox); /* a stranger */
    election_on_unreachable(&paxos->election, 3, &paxos->outbox);
    assert_false(hears(paxos));
    beat(paxos, 2, alone_ballot(5, 3), 60 * ALONE_MS);
    assert_false(hears(paxos));
    decree_paxos_close(paxos);
}

/* A leader that is heard through others is not lost because this node cannot reach it. */
static void test_a_leader_heard_through_others_is_kept(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    beat(paxos, 2, alone_ballot(5, 3), 10 * ALONE_MS);
    election_on_unreachable(&paxos->election, 3, &paxos->outbox);
    assert_true(hears(paxos));
    decree_paxos_close(paxos);
}

static void test_the_highest_ballot_is_followed_while_it_is_heard(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 5, NULL);

    (void)state;
    beat(paxos, 3, alone_ballot(5, 3), 0);
    beat(paxos, 2, alone_ballot(4, 2), 0);
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 3);
    beat(paxos, 4, alone_ballot(6, 4), 0);
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 4);
    pass(paxos, 11 * BEAT);
    beat(paxos, 2, alone_ballot(4, 2), 0); /* lower, but alive */
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 2);
    decree_paxos_close(paxos);
}

static void test_old_heartbeats_and_the_own_name_change_nothing(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    struct decree_message late = {.type = DECREE_HEARTBEAT, .from = 3, .to = 1};

    (void)state;
    paxos->election.heard_round[1] = 10;
    beat(paxos, 2, alone_ballot(7, 1), 5 * ALONE_MS); /* this node's own, of a former life */
    assert_false(hears(paxos));
    paxos->election.heard_round[2] = 10;
    beat(paxos, 3, alone_ballot(5, 3), 0);
    late.round = paxos->election.heard_round[2] - 1; /* names nobody, but was sent before */
    election_on_heartbeat(&paxos->election, &late, alone_ballot(0, 0), &paxos->outbox);
    assert_true(hears(paxos));
    decree_paxos_close(paxos);
}

static void test_reach_is_answers_within_the_timeout(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 5, NULL);

    (void)state;
    assert_int_equal(election_reached(&paxos->election, &paxos->outbox), 0x01);
    send(paxos, alone_ballot(0, 0));
    ack(paxos, 2);
    ack(paxos, 2);
    assert_int_equal(election_reached(&paxos->election, &paxos->outbox), 0x03);
    ack(paxos, 3);
    assert_int_equal(election_reached(&paxos->election, &paxos->outbox), 0x07);
    election_on_unreachable(&paxos->election, 3, &paxos->outbox);
    assert_int_equal(election_reached(&paxos->election, &paxos->outbox), 0x03);
    pass(paxos, 10 * BEAT);
    assert_int_equal(election_reached(&paxos->election, &paxos->outbox), 0x01);
    decree_paxos_close(paxos);
}

static void test_a_node_can_lead_if_it_reaches_both_quorums(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 5, NULL);
    struct membership *members = &paxos->outbox.members;

    (void)state;
    send(paxos, alone_ballot(0, 0));
    ack(paxos, 2);
    ack(paxos, 3);
    assert_true(election_can_lead(&paxos->election, &paxos->outbox));
    assert_true(membership_set_quorums(members, 4, 2));
    assert_false(election_can_lead(&paxos->election, &paxos->outbox));
    assert_true(membership_set_quorums(members, 2, 4));
    assert_false(election_can_lead(&paxos->election, &paxos->outbox));
    ack(paxos, 5);
    assert_true(election_can_lead(&paxos->election, &paxos->outbox));
    decree_paxos_close(paxos);
}

/* The latest round that has been answered by this many members, as a read quorum. */
static uint64_t confirmed_by(struct decree_paxos *paxos, uint32_t count)
{
    struct membership *members = &paxos->outbox.members;

    assert_true(membership_set_quorums(members, members->count - count + 1, members->count));
    return election_confirmed_round(&paxos->election, &paxos->outbox);
}

static void test_a_round_is_confirmed_by_different_members(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 5, NULL);
    struct decree_message future = {.type = DECREE_HEARTBEAT_ACK, .from = 4, .to = 1};
    uint64_t round;

    (void)state;
    send(paxos, alone_ballot(0, 0));
    round = paxos->election.round;
    ack(paxos, 2);
    send(paxos, alone_ballot(0, 0));
    ack(paxos, 2);
    assert_int_equal(confirmed_by(paxos, 3), 0);
    assert_int_equal(confirmed_by(paxos, 2), round + 1);
    future.round = paxos->election.round + 5; /* not sent yet */
    election_on_heartbeat_ack(&paxos->election, &future, &paxos->outbox);
    assert_int_equal(confirmed_by(paxos, 3), 0);
    paxos->election.acked_round[2] = round;
    assert_int_equal(confirmed_by(paxos, 3), round);
    assert_int_equal(confirmed_by(paxos, 1), round + 1);
    decree_paxos_close(paxos);
}

static void test_back_off_grows_until_a_leader_is_heard(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    uint64_t first = paxos->election.backoff_ns;

    (void)state;
    for (int i = 0; i < 10; i++) {
        uint64_t patience_ns = paxos->election.backoff_ns;
        uint64_t wait_ns;

        election_back_off(&paxos->election, alone_ballot(8, 2), &paxos->outbox);
        wait_ns = paxos->outbox.timers_ns[TIMER_SCOUT] - paxos->outbox.now_ns;
        assert_true(wait_ns >= patience_ns);
        assert_true(wait_ns <= 2 * patience_ns + BEAT);
    }
    assert_true(paxos->election.backoff_ns > 4 * first);
    assert_true(paxos->election.backoff_ns <= 2 * paxos->config.suspect_after_ns);
    assert_int_equal(paxos->election.highest_round, 8);
    beat(paxos, 2, alone_ballot(8, 2), 0);
    assert_int_equal(paxos->election.backoff_ns, first);
    decree_paxos_close(paxos);
}

/* Node 2 asks for a promise, and is then silent until this node scouts. Returns the heartbeats between. */
static uint64_t beats_until_it_scouts(struct decree_paxos *paxos)
{
    struct decree_message p1a = {.type = DECREE_P1A,
                                 .from = 2,
                                 .to = 1,
                                 .slot = 1,
                                 .ballot = alone_ballot(paxos->acceptor.promised.round + 1, 2)};
    uint64_t waited_ns;

    alone_clear(paxos);
    outbox_timer(&paxos->outbox, TIMER_SCOUT, paxos->outbox.now_ns);
    receive_message(paxos, &p1a);
    waited_ns = paxos->outbox.timers_ns[TIMER_SCOUT] - paxos->outbox.now_ns;
    pass(paxos, waited_ns);
    leadership_scout(paxos);
    leadership_stop(paxos, p1a.ballot);
    return waited_ns / BEAT;
}

/* Otherwise nodes whose first turn as leader is long would depose each other for ever. */
static void test_a_scout_gets_more_time_until_a_leader_lasts(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    assert_int_equal(beats_until_it_scouts(paxos), 3);
    assert_int_equal(beats_until_it_scouts(paxos), 6);
    for (int i = 0; i < 10; i++) { /* It has won, but leads for less than an election timeout. */
        beat(paxos, 2, alone_ballot(3, 2), 0);
        pass(paxos, BEAT);
    }
    assert_int_equal(beats_until_it_scouts(paxos), 10);
    assert_int_equal(beats_until_it_scouts(paxos), 10);
    for (int i = 0; i <= 10; i++) {
        beat(paxos, 3, alone_ballot(9, 3), 0);
        pass(paxos, BEAT);
    }
    assert_int_equal(beats_until_it_scouts(paxos), 3);
    decree_paxos_close(paxos);
}

static void test_no_two_seeds_wait_alike(void **state)
{
    struct decree_config one = {.seed = 1}, two = {.seed = 2};
    struct decree_paxos *a = alone_open(1, 3, &one), *b = alone_open(2, 3, &two);

    (void)state;
    assert_int_not_equal(a->outbox.timers_ns[TIMER_SCOUT], b->outbox.timers_ns[TIMER_SCOUT]);
    decree_paxos_close(a);
    decree_paxos_close(b);
}

/* Wakes the whole core every heartbeat, so many times or until it scouts; returns whether it
 * does. */
static bool scouts(struct decree_paxos *paxos, int times, bool acked, bool led)
{
    for (int i = 0; i < times && !paxos->scout.running; i++) {
        struct decree_event wake = {.type = DECREE_EVENT_WAKE,
                                    .now_ns = paxos->outbox.now_ns + BEAT};

        assert_int_equal(decree_paxos_step(paxos, &wake), 0);
        if (acked)
            ack(paxos, 2);
        if (led)
            beat(paxos, 3, alone_ballot(2, 3), 0);
        alone_clear(paxos);
    }
    return paxos->scout.running;
}

static void test_only_a_node_with_a_quorum_and_without_a_leader_scouts(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    assert_false(scouts(paxos, 50, false, false));
    assert_false(scouts(paxos, 50, true, true));
    assert_false(scouts(paxos, 50, false,
                        false)); /* its answers are too old by the time that it misses the leader */
    assert_true(scouts(paxos, 20, true, false));
    assert_true(paxos->scout.ballot.round > 2);
    decree_paxos_close(paxos);
}

/* Node 2 answers a new heartbeat, and has promised a ballot. */
static bool may_scout_after_answer(struct decree_paxos *paxos)
{
    struct decree_message answer = {
        .type = DECREE_HEARTBEAT_ACK, .from = 2, .to = 1, .ballot = alone_ballot(3, 3)};

    send(paxos, alone_ballot(0, 0));
    answer.round = paxos->election.round;
    election_on_heartbeat_ack(&paxos->election, &answer, &paxos->outbox);
    return leadership_may_scout(paxos);
}

static void test_a_returning_node_waits_once_for_a_heartbeat(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    assert_false(may_scout_after_answer(paxos));
    beat(paxos, 2, alone_ballot(0, 0), 0);
    assert_true(leadership_may_scout(paxos));

    pass(paxos, 20 * BEAT); /* This time, no heartbeat follows. */
    assert_false(may_scout_after_answer(paxos));
    pass(paxos, BEAT);
    assert_false(may_scout_after_answer(paxos));
    pass(paxos, BEAT);
    assert_true(may_scout_after_answer(paxos));

    pass(paxos, 20 * BEAT); /* This time, the heartbeat comes first. */
    beat(paxos, 2, alone_ballot(0, 0), 0);
    assert_true(may_scout_after_answer(paxos));
    decree_paxos_close(paxos);
}

/* Gives the node a peer's command and a peer's read. Returns how many of the two it passes on. */
static uint64_t relayed(struct decree_paxos *paxos, decree_node_id from)
{
    struct decree_pvalue pvalue = alone_pvalue(alone_ballot(0, 0), 0, 1);
    uint64_t before = paxos->reads.end;

    alone_clear(paxos);
    pvalue.command.origin = from;
    receive_message(
        paxos,
        &(struct decree_message){
            .type = DECREE_PROPOSE, .from = from, .to = 1, .pvalues = &pvalue, .pvalue_count = 1});
    receive_message(
        paxos, &(struct decree_message){.type = DECREE_READ, .from = from, .to = 1, .round = 1});
    return alone_count(paxos, DECREE_PROPOSE) + paxos->reads.end - before;
}

/* This rule keeps requests from going round in a circle. */
static void test_requests_are_relayed_only_straight_to_the_leader_and_never_back(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 5, NULL);

    (void)state;
    log_load(&paxos->log, 7);
    assert_int_equal(relayed(paxos, 4), 0);
    beat(paxos, 3, alone_ballot(4, 2), ALONE_MS);
    assert_int_equal(election_route(&paxos->election, &paxos->outbox), 3);
    assert_int_equal(relayed(paxos, 4), 0);
    beat(paxos, 2, alone_ballot(4, 2), 0);
    assert_int_equal(relayed(paxos, 2), 0);
    assert_int_equal(relayed(paxos, 4), 2);
    assert_int_equal(alone_sent(paxos, 2, DECREE_PROPOSE)->decided, 7);
    decree_paxos_close(paxos);
}

/* A peer may have run for longer than this node's clock. */
static void test_a_report_from_before_the_clock_began_is_ignored(void **state)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)state;
    paxos->outbox.now_ns = BEAT;
    for (uint64_t age_ns = BEAT + 1; age_ns >= BEAT - 1; age_ns--) {
        beat(paxos, 2, alone_ballot(5, 3), age_ns);
        assert_int_equal(hears(paxos), age_ns < BEAT);
    }
    decree_paxos_close(paxos);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_returning_node_waits_once_for_a_heartbeat),
        cmocka_unit_test(test_every_heartbeat_is_answered_with_the_promise),
        cmocka_unit_test(test_a_leader_names_itself_a_follower_what_it_heard_itself),
        cmocka_unit_test(test_what_others_told_is_not_told_on),
        cmocka_unit_test(test_silence_counts_from_when_the_leader_spoke),
        cmocka_unit_test(test_a_leader_that_names_nobody_is_given_up_at_once),
        cmocka_unit_test(test_a_leader_whose_process_is_gone_is_given_up_at_once),
        cmocka_unit_test(test_a_leader_heard_through_others_is_kept),
        cmocka_unit_test(test_the_highest_ballot_is_followed_while_it_is_heard),
        cmocka_unit_test(test_old_heartbeats_and_the_own_name_change_nothing),
        cmocka_unit_test(test_reach_is_answers_within_the_timeout),
        cmocka_unit_test(test_a_node_can_lead_if_it_reaches_both_quorums),
        cmocka_unit_test(test_a_round_is_confirmed_by_different_members),
        cmocka_unit_test(test_back_off_grows_until_a_leader_is_heard),
        cmocka_unit_test(test_a_scout_gets_more_time_until_a_leader_lasts),
        cmocka_unit_test(test_no_two_seeds_wait_alike),
        cmocka_unit_test(test_only_a_node_with_a_quorum_and_without_a_leader_scouts),
        cmocka_unit_test(test_requests_are_relayed_only_straight_to_the_leader_and_never_back),
        cmocka_unit_test(test_a_report_from_before_the_clock_began_is_ignored),
    };

    return cmocka_run_group_tests_name("election", tests, NULL, NULL);
}
