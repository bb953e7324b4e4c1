/* SPDX-License-Identifier: MIT */
/* test_rest.c -- an idle core gives its tables back, and a core with work keeps them; see rest.h. */
#include "story.h"

static unsigned blocks;
static bool is_exhausted;
static void *trimmed;

static void *take_block(size_t size)
{
    if (is_exhausted)
        return NULL;
    blocks++;
    return calloc(1, size);
}

static void give_block(void *memory, size_t)
{
    blocks--;
    free(memory);
}

static void trim_block(void *memory, size_t size)
{
    assert_true(size > sizeof(*core));
    trimmed = memory;
}

static const struct pages pages = {take_block, give_block, trim_block};

/* Returns true if the core gives its tables back. It has them again afterwards. */
static bool rests(void)
{
    bool has_rested;

    paxos_rest(core);
    has_rested = blocks == 1;
    assert_true(paxos_rise(core));
    return has_rested;
}

static void test_a_follower_rests_only_when_nothing_waits(void **)
{
    reopen(&pages);
    assert_false(rests());
    boot();
    assert_true(rests());
    follow();
    assert_false(rests());
    take();
    assert_true(rests());
    learn(command_in(1));
    take();
    assert_false(rests());
    persist();
    assert_true(rests());
    STEP(REWRITE);
    take();
    assert_false(rests());
    persist();
    assert_true(rests());
    propose();
    take();
    assert_false(rests());
}

static void test_a_read_without_a_leader_keeps_the_tables(void **)
{
    reopen(&pages);
    boot();
    STEP(READ, .u.read = 7);
    take();
    assert_false(rests());
}

static void test_a_leader_rests_and_then_serves_old_slots_from_its_journal(void **)
{
    reopen(&pages);
    boot();
    lead();
    propose();
    take();
    assert_false(rests());
    choose(1);
    persist();
    wake_after(100);
    assert_true(rests());
    RECEIVE(3, CATCH_UP, .slot = 1, .last = 1);
    propose();
    take();
    assert_int_equal(effects.fetch_count, 1);
    assert_int_equal(sent_to(3, DECREE_P2A)->slot, 2);
}

static void test_a_core_stays_at_rest_until_there_is_memory(void **)
{
    reopen(&pages);
    boot();
    paxos_rest(core);
    paxos_rest(core);
    assert_true(paxos_is_calm(core));
    paxos_trim(core);
    assert_ptr_equal(trimmed, core);
    is_exhausted = true;
    assert_false(paxos_rise(core));
    is_exhausted = false;
    assert_int_equal(blocks, 1);
    assert_true(paxos_rise(core));
    lead();
}

static void test_a_core_without_pages_keeps_its_recent_slots(void **)
{
    reopen(NULL);
    paxos_keep_recent(core);
    boot();
    for (decree_slot slot = 1; slot <= 20; slot++) {
        learn(command_in(slot));
        persist();
    }
    paxos_rest(core);
    assert_int_equal(status().log_first, 21 - config.log_slots_max);
}

static void test_tables_that_no_machine_holds_are_not_asked_for(void **)
{
    struct decree_paxos *huge = NULL;

    config.log_slots_max = 1u << 31;
    assert_int_equal(paxos_open_in(&huge, &config, false, &pages), DECREE_NOMEM);
    assert_int_equal(blocks, 0);
}

/* Lets a follower learn 600 slots, one at a time. Returns how many of them it keeps in memory. */
static uint64_t slots_kept(void)
{
    for (int i = 0; i < 600; i++) {
        learn(command_in(status().decided + 1));
        persist();
    }
    return status().decided + 1 - status().log_first;
}

static void test_a_log_touches_only_as_much_memory_as_its_kind_of_core_needs(void **)
{
    config.log_slots_max = 1024;
    reopen(NULL);
    boot();
    assert_int_equal(slots_kept(), 600);
    reopen(NULL);
    paxos_keep_recent(core);
    boot();
    assert_int_equal(slots_kept(), 512);
    reopen(&pages);
    boot();
    assert_int_equal(slots_kept(), 32);
    for (decree_slot slot = 601; slot <= 700; slot++)
        learn(command_in(slot));
    persist();
    assert_true(slots_kept() > 100);
    assert_true(rests());
    assert_int_equal(slots_kept(), 32);
}

static void test_a_core_lets_go_of_all_values_when_it_rests_or_closes(void **)
{
    struct decree_pvalue pvalue = command_in(1);

    pvalue.command.value = keep(decree_value_copy("v", 1));
    reopen(&pages);
    boot();
    learn(pvalue);
    persist();
    STEP(FETCHED, .u.fetched = {3, 1, &pvalue});
    take();
    assert_true(rests());
    assert_int_equal(pvalue.command.value->refs, 1);
    pvalue.slot = 2;
    campaign();
    RECEIVE(2, P1B, .ballot = status().promised, .slot = 2, .last = 3, .pvalues = &pvalue,
            .pvalue_count = 1);
    assert_int_equal(pvalue.command.value->refs, 2);
    reopen(NULL);
    assert_int_equal(blocks, 0);
}

static void test_a_leader_with_an_open_slot_is_not_calm_but_a_follower_is(void **)
{
    vote_for(command_in(1));
    take();
    assert_false(paxos_is_calm(core));
    persist();
    assert_true(paxos_is_calm(core));
    campaign();
    assert_false(paxos_is_calm(core));
    receive_promise(0);
    persist();
    assert_false(paxos_is_calm(core));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_follower_rests_only_when_nothing_waits),
        STORY(test_a_read_without_a_leader_keeps_the_tables),
        STORY(test_a_leader_rests_and_then_serves_old_slots_from_its_journal),
        STORY(test_a_core_stays_at_rest_until_there_is_memory),
        STORY(test_a_core_without_pages_keeps_its_recent_slots),
        STORY(test_tables_that_no_machine_holds_are_not_asked_for),
        STORY(test_a_log_touches_only_as_much_memory_as_its_kind_of_core_needs),
        STORY(test_a_core_lets_go_of_all_values_when_it_rests_or_closes),
        STORY(test_a_leader_with_an_open_slot_is_not_calm_but_a_follower_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
