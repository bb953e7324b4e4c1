/* SPDX-License-Identifier: MIT */
/* test_numbers.c -- tests a core that uses up its range of rounds, and one that meets the
 * commands and answers of another process with its id. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "alone.h"
#include "leadership.h"

#define RANGE (UINT64_C(1) << NUMBERS_ROUND_BITS)
#define SKIPPED 1000000u

static void step(struct decree_paxos *paxos, struct decree_event event)
{
    event.now_ns = paxos->outbox.now_ns;
    assert_int_equal(decree_paxos_step(paxos, &event), 0);
}

static void persist(struct decree_paxos *paxos)
{
    step(paxos, (struct decree_event){.type = DECREE_EVENT_PERSISTED,
                                      .u.persisted = paxos->outbox.appended});
}

static struct decree_effects take(struct decree_paxos *paxos)
{
    struct decree_effects effects;

    decree_paxos_take(paxos, &effects);
    return effects;
}

/* Starts member 1 of 3 in its first incarnation, and skips this many sequence numbers and
 * rounds. */
static struct decree_paxos *start(uint64_t sequences, uint64_t rounds)
{
    static const decree_node_id members[] = {1, 2, 3};
    struct decree_config config = {
        .self = 1, .members = members, .member_count = 3, .proposals_max = 64};
    struct decree_paxos *paxos;

    assert_int_equal(decree_paxos_open(&paxos, &config), 0);
    paxos_skip_numbers(paxos, sequences, rounds);
    paxos->outbox.now_ns = 1000 * ALONE_MS;
    step(paxos, (struct decree_event){.type = DECREE_EVENT_START});
    persist(paxos);
    return paxos;
}

static uint64_t heartbeat(struct decree_paxos *paxos)
{
    const struct decree_message *sent;

    alone_clear(paxos);
    leadership_heartbeat(paxos);
    sent = alone_sent(paxos, 2, DECREE_HEARTBEAT);
    return sent == NULL ? 0 : sent->round;
}

static void learn(struct decree_paxos *paxos, uint64_t incarnation, uint64_t sequence)
{
    struct decree_pvalue pvalue = alone_pvalue(alone_ballot(2, 2), paxos->log.decided + 1, 1);

    pvalue.command.incarnation = incarnation;
    pvalue.command.sequence = sequence;
    step(paxos, (struct decree_event){.type = DECREE_EVENT_LEARN,
                                      .u.fetched = {.count = 1, .pvalues = &pvalue}});
    assert_int_equal(take(paxos).decision_count, 1);
}

static struct decree_paxos *start_and_propose(void)
{
    struct decree_paxos *paxos = start(SKIPPED, 0);

    step(paxos,
         (struct decree_event){.type = DECREE_EVENT_PROPOSE,
                               .u.propose = alone_pvalue(alone_ballot(1, 1), 1, 1).command.value});
    assert_int_equal(decree_paxos_last_sequence(paxos), SKIPPED + 1);
    return paxos;
}

static void rounds_enter_the_next_range_when_its_incarnation_is_durable(void **)
{
    struct decree_paxos *paxos = start(0, RANGE - 2);
    struct decree_effects effects = take(paxos);

    assert_int_equal(effects.records[effects.record_count - 1].pvalue.command.incarnation, 2);
    assert_int_equal(effects.sync_lsn, paxos->outbox.appended);
    assert_int_equal(heartbeat(paxos), 2 * RANGE - 1);
    assert_int_equal(heartbeat(paxos), 0);
    persist(paxos);
    (void)take(paxos);
    assert_int_equal(heartbeat(paxos), 2 * RANGE);
    assert_int_equal(paxos->replica.incarnation, 1);
    step(paxos, (struct decree_event){.type = DECREE_EVENT_REWRITE});
    assert_int_equal(take(paxos).records[0].pvalue.command.incarnation, 2);
    decree_paxos_close(paxos);
}

static void heartbeats_with_lower_rounds_count_after_a_silence(void **)
{
    struct decree_paxos *paxos = start(0, 0);
    struct decree_event event = {
        .type = DECREE_EVENT_MESSAGE,
        .u.message = {.type = DECREE_HEARTBEAT, .from = 2, .to = 1, .round = 5 * RANGE}};

    step(paxos, event);
    event.u.message.round = 2 * RANGE;
    event.u.message.ballot = alone_ballot(7, 2);
    step(paxos, event);
    assert_int_equal(paxos->election.leader.node, 0);
    paxos->outbox.now_ns += paxos->config.suspect_after_ns;
    step(paxos, event);
    assert_int_equal(paxos->election.leader.node, 2);
    decree_paxos_close(paxos);
}

static void a_command_of_a_twin_completes_no_proposal(void **)
{
    static const uint64_t twins[][2] = {{1, 1}, {1, SKIPPED}, {1, SKIPPED + 2}, {2, SKIPPED + 1}};

    for (size_t i = 0; i < sizeof(twins) / sizeof(twins[0]); i++) {
        struct decree_paxos *paxos = start_and_propose();

        learn(paxos, twins[i][0], twins[i][1]);
        assert_true(decree_paxos_is_open(paxos, SKIPPED + 1));
        assert_int_equal(paxos_twin(paxos), twins[i][0]);
        decree_paxos_close(paxos);
    }
}

static void a_saved_state_shows_a_twin_but_not_the_start_itself(void **)
{
    struct decree_paxos *paxos = start_and_propose(), *copy = start(2 * (uint64_t)SKIPPED, 0);
    size_t size = decree_paxos_save_size(paxos);
    uint8_t *saved = malloc(size);

    learn(paxos, 1, SKIPPED + 1);
    assert_false(decree_paxos_is_open(paxos, SKIPPED + 1));
    decree_paxos_save(paxos, saved);
    paxos_look_for_twin(paxos, saved, size);
    paxos_look_for_twin(copy, saved, size);
    assert_int_equal(paxos_twin(paxos), 0);
    assert_int_equal(paxos_twin(copy), 1);
    free(saved);
    decree_paxos_close(paxos);
    decree_paxos_close(copy);
}

static void an_answer_to_a_read_of_a_twin_confirms_nothing(void **)
{
    struct decree_paxos *paxos = start(0, SKIPPED);
    struct decree_event answer = {.type = DECREE_EVENT_MESSAGE,
                                  .u.message = {.type = DECREE_READ_OK, .from = 2, .to = 1}};
    uint64_t batch;

    step(paxos, (struct decree_event){.type = DECREE_EVENT_READ, .u.read = 7});
    batch = reads_close_batch(&paxos->reads);
    for (uint64_t round = batch - 1; round <= batch + 1; round += 2) {
        answer.u.message.round = round;
        step(paxos, answer);
        assert_int_equal(take(paxos).read_count, 0);
    }
    answer.u.message.round = batch;
    step(paxos, answer);
    assert_int_equal(take(paxos).read_count, 1);
    decree_paxos_close(paxos);
}

static void only_the_first_scout_leaps(void **)
{
    struct decree_paxos *paxos = start(0, 0);

    paxos_leap_ballot(paxos, 500);
    leadership_scout(paxos);
    assert_int_equal(paxos->scout.ballot.round, 501);
    leadership_stop(paxos, paxos->scout.ballot);
    leadership_scout(paxos);
    assert_int_equal(paxos->scout.ballot.round, 502);
    decree_paxos_close(paxos);
}

static void a_start_takes_an_incarnation_above_its_own_decided_commands(void **)
{
    struct decree_paxos *paxos = start(0, 0);

    assert_int_equal(numbers_next_incarnation(paxos), 2);
    learn(paxos, 7, 1);
    assert_int_equal(numbers_next_incarnation(paxos), 8);
    decree_paxos_close(paxos);
}

static void batches_of_reads_begin_in_the_range_of_the_incarnation(void **)
{
    struct decree_paxos *paxos = start(0, SKIPPED);

    step(paxos, (struct decree_event){.type = DECREE_EVENT_READ, .u.read = 7});
    assert_int_equal(reads_close_batch(&paxos->reads), RANGE + SKIPPED + 1);
    decree_paxos_close(paxos);
}

static void a_start_that_has_proposed_nothing_owns_no_command(void **)
{
    struct decree_paxos *paxos = start(SKIPPED, 0);

    replica_look_for_twin(&paxos->replica, 1, SKIPPED - 1, SKIPPED + 63);
    assert_int_equal(paxos_twin(paxos), 1);
    decree_paxos_close(paxos);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rounds_enter_the_next_range_when_its_incarnation_is_durable),
        cmocka_unit_test(heartbeats_with_lower_rounds_count_after_a_silence),
        cmocka_unit_test(a_command_of_a_twin_completes_no_proposal),
        cmocka_unit_test(a_saved_state_shows_a_twin_but_not_the_start_itself),
        cmocka_unit_test(an_answer_to_a_read_of_a_twin_confirms_nothing),
        cmocka_unit_test(only_the_first_scout_leaps),
        cmocka_unit_test(a_start_takes_an_incarnation_above_its_own_decided_commands),
        cmocka_unit_test(batches_of_reads_begin_in_the_range_of_the_incarnation),
        cmocka_unit_test(a_start_that_has_proposed_nothing_owns_no_command),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
