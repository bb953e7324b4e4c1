/* SPDX-License-Identifier: MIT */
/* test_reconfigure.c -- tests which changes of members need a new phase 1, and what a core carries
 * into the next configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "alone.h"
#include "cores.h"
#include "reconfigure.h"

/* Starts members 1 to 3 and the guest 4. Member 1 leads. */
static void start(struct cores *cores)
{
    cores_init(cores, 4,
               &(struct decree_config){
                   .seed = 1, .log_slots_max = 16, .proposals_max = 64, .reads_max = 16});
    cores_found(cores, 3);
    for (decree_node_id id = 1; id <= 4; id++)
        assert_int_equal(cores_start(cores, id), 0);
    assert_int_not_equal(cores_elect(cores, 5000 * CORES_MS), 0);
    assert_int_equal(cores_offer(cores, 1, &(struct decree_event){.type = DECREE_EVENT_CAMPAIGN}),
                     0);
    cores_take(cores, 1);
    cores_run(cores, 200 * CORES_MS);
    assert_int_equal(cores_leader(cores), 1);
}

/* Lets the proposed change and one more command be decided, and releases the cores. Returns true if
 * both were decided in the same ballot. */
static bool finish_in_one_ballot(struct cores *cores)
{
    bool same;

    cores_run(cores, 5000 * CORES_MS);
    assert_int_equal(cores->epoch_count, 2);
    assert_int_equal(cores_propose(cores, 2, "next"), 0);
    cores_drain(cores);
    assert_string_equal(cores->failure, "");
    assert_int_equal(cores->decided_count, 2);
    same = ballot_equal(cores->decided[0].ballot, cores->decided[1].ballot);
    cores_release(cores);
    return same;
}

static bool keeps_ballot(struct decree_members next)
{
    struct cores cores;

    start(&cores);
    assert_int_equal(cores_configure(&cores, 1, &next), 0);
    return finish_in_one_ballot(&cores);
}

/* Lets a core learn that the next slot changes the members. The caller owns the returned value. */
static struct decree_value *learn_change(struct decree_paxos *paxos, struct decree_members next)
{
    struct decree_pvalue pvalue = alone_pvalue(alone_ballot(2, 2), paxos->log.decided + 1, 0);

    next.epoch = paxos->outbox.epoch + 1;
    pvalue.command.incarnation |= DECREE_CONFIGURES;
    pvalue.command.value = decree_members_encode(&next);
    acceptor_learn(&paxos->acceptor, &pvalue, &paxos->outbox);
    return pvalue.command.value;
}

static void test_a_new_learner_needs_no_phase_1(void **)
{
    assert_true(keeps_ballot(
        (struct decree_members){.count = 4, .ids = {1, 2, 3, 4}, .learners = 1u << 3}));
}

static void test_other_voters_need_a_phase_1_even_if_they_are_as_many(void **)
{
    assert_false(keeps_ballot((struct decree_members){.count = 3, .ids = {1, 2, 4}}));
    assert_false(keeps_ballot(
        (struct decree_members){.count = 4, .ids = {1, 2, 3, 4}, .learners = 1u << 2}));
    assert_false(keeps_ballot((struct decree_members){.count = 2, .ids = {1, 2}}));
}

static void test_a_change_of_either_quorum_needs_a_phase_1(void **)
{
    assert_false(keeps_ballot((struct decree_members){
        .count = 3, .ids = {1, 2, 3}, .prepare_quorum = 3, .vote_quorum = 2}));
    assert_false(keeps_ballot((struct decree_members){
        .count = 3, .ids = {1, 2, 3}, .prepare_quorum = 2, .vote_quorum = 3}));
}

/* Makes the guest 4 a voter without whom no phase 1 succeeds. Its messages are lost for deaf_ms. Returns true if
 * member 1 leads as soon as it has the first answer of 4. */
static bool leads_with_new_voter(uint64_t deaf_ms)
{
    struct decree_members next = {
        .count = 3, .ids = {1, 2, 4}, .prepare_quorum = 3, .vote_quorum = 2};
    struct cores cores;
    bool leads;

    start(&cores);
    cores.links[3][0].cut = cores.links[3][1].cut = true;
    assert_int_equal(cores_configure(&cores, 1, &next), 0);
    cores_run(&cores, deaf_ms * CORES_MS);
    cores.links[3][0].cut = false;
    for (int ms = 0; ms < 1000 && cores_node(&cores, 1)->core->election.acked_ns[2] == 0; ms++)
        cores_run(&cores, CORES_MS);
    assert_int_equal(cores.epoch_count, 2);
    leads = cores_leader(&cores) == 1;
    assert_int_not_equal(cores_elect(&cores, 5000 * CORES_MS), 0);
    assert_string_equal(cores.failure, "");
    cores_release(&cores);
    return leads;
}

static void test_phase_1_begins_as_soon_as_a_new_voter_answers(void **)
{
    assert_true(leads_with_new_voter(1));
    /* After an election timeout, another member may lead, and must get time to say so. */
    assert_false(leads_with_new_voter(5000));
}

/* The new leader forgets the votes that it has found above the change. They may be chosen, so it
 * must ask for them again. */
static void test_an_inherited_change_needs_a_phase_1(void **)
{
    struct decree_members next = {.count = 4, .ids = {1, 2, 3, 4}, .learners = 1u << 3};
    struct cores cores;

    start(&cores);
    assert_int_equal(cores_configure(&cores, 1, &next), 0);
    cores_crash(&cores, 1, 0);
    assert_false(finish_in_one_ballot(&cores));
}

static void test_the_members_change_when_the_change_is_delivered(void **)
{
    struct decree_config limits = {.prepare_quorum = 3, .vote_quorum = 1};
    struct decree_paxos *paxos = alone_open(1, 3, &limits);
    struct decree_value *value = learn_change(paxos,
                                              (struct decree_members){.count = 2, .ids = {1, 3}});
    struct decree_members members;
    struct decree_effects effects;

    assert_false(reconfigure_if_due(paxos));
    decree_paxos_members(paxos, &members);
    assert_int_equal(members.count, 3);
    assert_int_equal(members.prepare_quorum, 3);
    assert_int_equal(members.vote_quorum, 1);
    decree_paxos_take(paxos, &effects);
    assert_int_equal(alone_count(paxos, DECREE_DECISION), 0); /* Only a leader announces it. */
    decree_paxos_members(paxos, &members);
    assert_int_equal(members.epoch, 1);
    assert_int_equal(members.count, 2);
    assert_int_equal(paxos->configured, 2);
    decree_value_ref(value); /* The value must outlive a core that drops a reference too many. */
    decree_paxos_close(paxos);
    assert_int_equal(value->refs, 2);
    decree_value_unref(value);
    decree_value_unref(value);
}

static void test_catching_up_follows_a_member_to_its_new_index(void **)
{
    struct decree_paxos *paxos = alone_open(1, 3, NULL);
    struct decree_message message = {.from = 3, .slot = 1, .last = 1, .decided = 9};
    struct decree_effects effects;

    catchup_note(&paxos->catchup, &message, &paxos->outbox);
    catchup_on_catch_up(&paxos->catchup, &message, &paxos->outbox);
    decree_value_unref(learn_change(paxos, (struct decree_members){.count = 3, .ids = {1, 3, 4}}));
    decree_paxos_take(paxos, &effects);
    assert_non_null(alone_sent(paxos, 3, DECREE_DECISION));
    assert_false(alone_sent(paxos, 3, DECREE_DECISION)->again);
    assert_null(alone_sent(paxos, 4, DECREE_DECISION));
    alone_clear(paxos);
    catchup_on_timer(&paxos->catchup, &paxos->outbox);
    assert_non_null(alone_sent(paxos, 3, DECREE_CATCH_UP));
    decree_paxos_close(paxos);
}

static void test_a_guest_asks_for_decisions_once_it_is_a_member(void **)
{
    struct decree_message ahead = {.from = 1, .decided = 9};
    struct decree_effects effects;
    struct decree_paxos *guest;
    struct cores cores;

    start(&cores);
    guest = cores_node(&cores, 4)->core;
    alone_clear(guest);
    catchup_note(&guest->catchup, &ahead, &guest->outbox);
    assert_int_equal(guest->outbox.timers_ns[TIMER_CATCH_UP], UINT64_MAX);
    decree_value_unref(learn_change(guest, (struct decree_members){.count = 2, .ids = {1, 4}}));
    decree_paxos_take(guest, &effects);
    catchup_note(&guest->catchup, &ahead, &guest->outbox);
    assert_int_not_equal(guest->outbox.timers_ns[TIMER_CATCH_UP], UINT64_MAX);
    cores_release(&cores);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_learner_needs_no_phase_1),
        cmocka_unit_test(test_other_voters_need_a_phase_1_even_if_they_are_as_many),
        cmocka_unit_test(test_a_change_of_either_quorum_needs_a_phase_1),
        cmocka_unit_test(test_phase_1_begins_as_soon_as_a_new_voter_answers),
        cmocka_unit_test(test_an_inherited_change_needs_a_phase_1),
        cmocka_unit_test(test_the_members_change_when_the_change_is_delivered),
        cmocka_unit_test(test_catching_up_follows_a_member_to_its_new_index),
        cmocka_unit_test(test_a_guest_asks_for_decisions_once_it_is_a_member),
    };

    return cmocka_run_group_tests_name("reconfigure", tests, NULL, NULL);
}
