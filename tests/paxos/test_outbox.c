/* SPDX-License-Identifier: MIT */
/* test_outbox.c -- tests the replies that wait for the journal, the bounds of the outbox, and what
 * a take asks of its caller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "alone.h"
#include "leadership.h"

static void step(struct decree_paxos *paxos, struct decree_event event)
{
    event.now_ns = paxos->outbox.now_ns;
    assert_int_equal(decree_paxos_step(paxos, &event), 0);
}

static void persist(struct decree_paxos *paxos, decree_lsn lsn)
{
    step(paxos, (struct decree_event){.type = DECREE_EVENT_PERSISTED, .u.persisted = lsn});
}

static struct decree_effects take(struct decree_paxos *paxos)
{
    struct decree_effects effects;

    decree_paxos_take(paxos, &effects);
    return effects;
}

/* Returns a pvalue of member 2's ballot. Its value has one byte. */
static struct decree_pvalue pvalue_of(decree_slot slot)
{
    return alone_pvalue(alone_ballot(2, 2), slot, 1);
}

static void receive(struct decree_paxos *paxos, struct decree_message message)
{
    message.from = 2;
    message.to = 1;
    message.ballot = alone_ballot(2, 2);
    step(paxos, (struct decree_event){.type = DECREE_EVENT_MESSAGE, .u.message = message});
    assert_int_equal(paxos->outbox.dropped_messages, 0);
}

/* Has the core vote in the slot, and returns the lsn of the vote. */
static decree_lsn vote(struct decree_paxos *paxos, decree_slot slot)
{
    struct decree_pvalue pvalue = pvalue_of(slot);

    receive(paxos, (struct decree_message){
                       .type = DECREE_P2A, .slot = slot, .pvalues = &pvalue, .pvalue_count = 1});
    return paxos->outbox.appended;
}

static void learn(struct decree_paxos *paxos)
{
    struct decree_pvalue pvalue = pvalue_of(paxos->log.decided + 1);

    receive(paxos, (struct decree_message){
                       .type = DECREE_DECISION, .pvalues = &pvalue, .pvalue_count = 1});
}

static void propose(struct decree_paxos *paxos)
{
    step(paxos, (struct decree_event){.type = DECREE_EVENT_PROPOSE,
                                      .u.propose = pvalue_of(1).command.value});
}

static struct decree_paxos *follower(const struct decree_config *limits)
{
    struct decree_paxos *paxos = alone_open(1, 3, limits);

    receive(paxos, (struct decree_message){.type = DECREE_HEARTBEAT, .round = 1});
    step(paxos, (struct decree_event){.type = DECREE_EVENT_WAKE});
    assert_true(take(paxos).wake_at_ns > paxos->outbox.now_ns);
    return paxos;
}

static struct decree_paxos *single_leader(void)
{
    struct decree_paxos *paxos = alone_open(1, 1, NULL);

    leadership_scout(paxos);
    persist(paxos, paxos->outbox.appended);
    step(paxos, (struct decree_event){.type = DECREE_EVENT_WAKE});
    assert_true(paxos->leader.active);
    return paxos;
}

static void test_a_new_vote_does_not_leave_with_a_durable_one(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    decree_lsn second;

    persist(paxos, vote(paxos, 1));
    second = vote(paxos, 2);
    assert_int_equal(take(paxos).sync_lsn, second);
    assert_int_equal(alone_sent(paxos, 2, DECREE_P2B)->slot, 1);
    assert_int_equal(alone_sent(paxos, 2, DECREE_P2B)->count, 1);
    persist(paxos, second);
    assert_int_equal(take(paxos).sync_lsn, 0);
    assert_int_equal(alone_sent(paxos, 2, DECREE_P2B)->slot, 2);
    decree_paxos_close(paxos);
}

static void test_a_journal_is_stalled_only_without_progress(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    decree_lsn first = vote(paxos, 1);

    (void)vote(paxos, 2);
    paxos->outbox.now_ns += paxos->config.suspect_after_ns + 1;
    assert_true(outbox_is_stalled(&paxos->outbox));
    persist(paxos, first);
    assert_false(outbox_is_stalled(&paxos->outbox));
    paxos->outbox.now_ns += paxos->config.suspect_after_ns + 1;
    persist(paxos, first);
    assert_true(outbox_is_stalled(&paxos->outbox));
    decree_paxos_close(paxos);
}

static void test_values_are_refused_while_too_many_wait_for_the_journal(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, &(struct decree_config){.proposal_bytes_max = 1});

    for (decree_slot slot = 1; slot <= OUTBOX_WAITING_FACTOR + 1; slot++)
        (void)vote(paxos, slot);
    assert_false(outbox_has_room(&paxos->outbox, 1));
    assert_true(outbox_has_room(&paxos->outbox, 0));
    persist(paxos, paxos->outbox.appended);
    assert_int_equal(outbox_waiting_bytes(&paxos->outbox), 0);
    assert_true(outbox_has_room(&paxos->outbox, 1));
    decree_paxos_close(paxos);
}

static void test_a_journal_that_is_always_one_value_behind_keeps_up(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);

    (void)vote(paxos, 1);
    for (decree_slot slot = 2; slot <= 8; slot++) {
        persist(paxos, vote(paxos, slot) - 1);
        assert_in_range(outbox_waiting_bytes(&paxos->outbox), 1, 2);
    }
    decree_paxos_close(paxos);
}

static void test_learned_values_are_synced_when_they_exceed_either_limit(void **)
{
    static const struct decree_config limits[] = {{.log_bytes_max = 2}, {.proposal_bytes_max = 2}};

    for (size_t i = 0; i < 2; i++) {
        struct decree_paxos *paxos = alone_open(1, 3, &limits[i]);

        for (uint32_t bytes = 0; bytes <= 3; bytes++) {
            decree_lsn lsn = take(paxos).sync_lsn;

            assert_int_equal(lsn, bytes > 2 ? paxos->outbox.appended : 0);
            learn(paxos);
        }
        decree_paxos_close(paxos);
    }
}

static void test_a_decision_is_settled_while_later_ones_are_not_durable(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    decree_lsn first;

    learn(paxos);
    (void)take(paxos);
    first = paxos->outbox.appended;
    learn(paxos);
    (void)take(paxos);
    persist(paxos, first - 1);
    assert_int_equal(paxos->log.settled, 0);
    persist(paxos, first);
    assert_int_equal(paxos->log.settled, 1);
    decree_paxos_close(paxos);
}

static void test_kept_pvalues_are_separate_bounded_and_released(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    struct decree_pvalue first = pvalue_of(1), other = pvalue_of(2);
    uint64_t refs = first.command.value->refs;
    const struct decree_pvalue *kept = outbox_keep(&paxos->outbox, &first, 1);

    for (uint32_t i = 1; i < OUTBOX_SCRATCH_MAX; i++)
        assert_non_null(outbox_keep(&paxos->outbox, &other, 1));
    assert_int_equal(kept->slot, 1);
    assert_null(outbox_keep(&paxos->outbox, &other, 1));
    decree_paxos_close(paxos);
    assert_int_equal(first.command.value->refs, refs);
}

static void test_a_step_needs_room_for_its_records_and_replies(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    struct outbox *outbox = &paxos->outbox;

    assert_true(outbox_has_room(outbox, outbox->records_max - OUTBOX_STEP_RECORDS));
    assert_false(outbox_has_room(outbox, outbox->records_max - OUTBOX_STEP_RECORDS + 1));
    for (uint32_t i = 0; i <= OUTBOX_HELD_MAX - OUTBOX_STEP_HELD; i++) {
        assert_true(outbox_has_room(outbox, 0));
        outbox_hold(outbox, &(struct held){.type = DECREE_P1B, .to = 2});
    }
    assert_false(outbox_has_room(outbox, 0));
    decree_paxos_close(paxos);
}

static void test_decisions_that_do_not_fit_ask_for_another_take(void **)
{
    struct decree_config limits = {.log_slots_max = 4 * OUTBOX_DECISIONS_MAX};
    struct decree_paxos *paxos = follower(&limits);
    struct decree_effects effects;

    for (uint32_t i = 0; i <= OUTBOX_DECISIONS_MAX; i++)
        learn(paxos);
    effects = take(paxos);
    assert_int_equal(effects.decision_count, OUTBOX_DECISIONS_MAX);
    assert_int_equal(effects.wake_at_ns, paxos->outbox.now_ns);
    effects = take(paxos);
    assert_int_equal(effects.decision_count, 1);
    assert_true(effects.wake_at_ns > paxos->outbox.now_ns);
    decree_paxos_close(paxos);
}

static void test_a_leader_without_room_for_messages_asks_for_another_take(void **)
{
    struct decree_paxos *paxos = single_leader();

    propose(paxos);
    (void)take(paxos);
    persist(paxos, paxos->outbox.appended);
    while (outbox_has_messages(&paxos->outbox, 2))
        (void)outbox_message(&paxos->outbox, DECREE_HEARTBEAT, 2);
    assert_int_equal(take(paxos).wake_at_ns, paxos->outbox.now_ns);
    assert_true(take(paxos).wake_at_ns > paxos->outbox.now_ns);
    decree_paxos_close(paxos);
}

static void test_a_single_member_answers_a_read_as_soon_as_reads_are_resumed(void **)
{
    struct decree_paxos *paxos = single_leader();

    paxos_hold_reads(paxos, true);
    step(paxos, (struct decree_event){.type = DECREE_EVENT_READ, .u.read = 7});
    assert_int_equal(take(paxos).read_count, 0);
    paxos_hold_reads(paxos, false);
    assert_int_equal(take(paxos).read_count, 1);
    decree_paxos_close(paxos);
}

static void test_a_read_without_an_answer_is_sent_again(void **)
{
    struct decree_paxos *paxos = follower(NULL);

    step(paxos, (struct decree_event){.type = DECREE_EVENT_READ, .u.read = 7});
    (void)take(paxos);
    assert_int_equal(alone_count(paxos, DECREE_READ), 1);
    paxos->outbox.now_ns += 3 * paxos->config.heartbeat_every_ns;
    receive(paxos, (struct decree_message){.type = DECREE_HEARTBEAT, .round = 2});
    step(paxos, (struct decree_event){.type = DECREE_EVENT_WAKE});
    (void)take(paxos);
    assert_int_equal(alone_count(paxos, DECREE_READ), 1);
    decree_paxos_close(paxos);
}

static void test_proposals_take_the_detour(void **)
{
    struct decree_paxos *paxos = follower(NULL);

    learn(paxos);
    paxos->replica.detour = 3;
    propose(paxos);
    (void)take(paxos);
    assert_null(alone_sent(paxos, 2, DECREE_PROPOSE));
    assert_int_equal(alone_sent(paxos, 3, DECREE_PROPOSE)->decided, 1);
    decree_paxos_close(paxos);
}

static void test_only_a_wrapped_proposal_has_its_flag(void **)
{
    struct decree_paxos *paxos = follower(NULL);
    const struct decree_message *sent;

    propose(paxos);
    step(paxos, (struct decree_event){.type = DECREE_EVENT_PROPOSE_WRAPPED,
                                      .u.propose = pvalue_of(1).command.value});
    (void)take(paxos);
    sent = alone_sent(paxos, 2, DECREE_PROPOSE);
    assert_int_equal(sent->pvalue_count, 2);
    assert_int_equal(sent->pvalues[0].command.incarnation & DECREE_WRAPPED, 0);
    assert_int_equal(sent->pvalues[1].command.incarnation & DECREE_WRAPPED, DECREE_WRAPPED);
    decree_paxos_close(paxos);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_vote_does_not_leave_with_a_durable_one),
        cmocka_unit_test(test_a_journal_is_stalled_only_without_progress),
        cmocka_unit_test(test_values_are_refused_while_too_many_wait_for_the_journal),
        cmocka_unit_test(test_a_journal_that_is_always_one_value_behind_keeps_up),
        cmocka_unit_test(test_learned_values_are_synced_when_they_exceed_either_limit),
        cmocka_unit_test(test_a_decision_is_settled_while_later_ones_are_not_durable),
        cmocka_unit_test(test_kept_pvalues_are_separate_bounded_and_released),
        cmocka_unit_test(test_a_step_needs_room_for_its_records_and_replies),
        cmocka_unit_test(test_decisions_that_do_not_fit_ask_for_another_take),
        cmocka_unit_test(test_a_leader_without_room_for_messages_asks_for_another_take),
        cmocka_unit_test(test_a_single_member_answers_a_read_as_soon_as_reads_are_resumed),
        cmocka_unit_test(test_a_read_without_an_answer_is_sent_again),
        cmocka_unit_test(test_proposals_take_the_detour),
        cmocka_unit_test(test_only_a_wrapped_proposal_has_its_flag),
    };

    return cmocka_run_group_tests_name("outbox", tests, NULL, NULL);
}
