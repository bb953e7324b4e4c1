/* SPDX-License-Identifier: MIT */
/* test_catch_up.c -- tests what the catch-up of registers costs, and malformed messages of it.
 * The simulator checks that it converges. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "register_bed.h"
#include "registers_core.h"

#define KEYS 1000u
#define RUN 1u

/* Delivers the catch-up's messages (notes) of one tick. Returns their size in bytes. */
static size_t carry_notes(struct bed *bed)
{
    size_t bytes = 0;

    for (decree_node_id from = 1; from <= 3; from++) {
        struct decree_registers *source = bed->nodes[from].registers;

        catch_up_tick(source, bed->now_ns);
        for (decree_node_id to = 1; to <= 3; to++) {
            struct decree_value *note;

            while (!bed->links[from][to].cut &&
                   (note = catch_up_next_note(source, to, RUN)) != NULL) {
                bytes += note->size;
                catch_up_on_note(bed->nodes[to].registers, from, RUN, note, bed->now_ns);
                decree_value_unref(note);
                bed_wake(bed, to);
            }
        }
    }
    return bytes;
}

static size_t run_ticks(struct bed *bed)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < 40; i++) {
        bytes += carry_notes(bed);
        bed_run(bed, 100 * BED_MS);
    }
    return bytes;
}

static int open_bed(void **state)
{
    static const struct decree_registers_config config = {.seed = 1};
    struct bed *bed = malloc(sizeof(*bed));

    assert_non_null(bed);
    bed_init(bed, 3, &config);
    bed_start_all(bed);
    *state = bed;
    assert_int_equal(run_ticks(bed), 0);
    return 0;
}

static int close_bed(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

static void set_without_node_3(struct bed *bed, unsigned count)
{
    bed->links[1][3].cut = true;
    for (unsigned i = 0; i < count; i++) {
        char key[16];

        snprintf(key, sizeof(key), "k%u", i);
        bed->nodes[1].answer_count = 0;
        assert_non_null(bed_await(bed, 1, bed_set(bed, 1, key, "value", 0)));
    }
    bed_run(bed, 100 * BED_MS);
    bed->links[1][3].cut = false;
}

static void assert_caught_up(const struct bed *bed)
{
    const struct decree_registers *first = bed->nodes[1].registers,
                                  *third = bed->nodes[3].registers;

    assert_int_equal(catch_up_progress(first, 3).behind, 0);
    assert_int_equal(catch_up_progress(third, 3).behind, 0);
    assert_int_equal(registers_kept_bytes(third), registers_kept_bytes(first));
    assert_null(first->changes.ring);
}

static void test_the_cost_follows_the_changes(void **state)
{
    struct bed *bed = *state;

    set_without_node_3(bed, KEYS);
    assert_int_equal(catch_up_progress(bed->nodes[1].registers, 3).behind, KEYS);
    assert_true(run_ticks(bed) > KEYS);
    assert_caught_up(bed);
    assert_int_equal(run_ticks(bed), 0);
    set_without_node_3(bed, 1);
    assert_in_range(run_ticks(bed), 1, 400);
    assert_caught_up(bed);
}

static void test_dropped_changes_are_found_by_a_scan(void **state)
{
    struct bed *bed = *state;

    bed->nodes[1].registers->changes.capacity_max = bed->nodes[2].registers->changes.capacity_max =
        16;
    set_without_node_3(bed, 100);
    (void)run_ticks(bed);
    assert_caught_up(bed);
}

/* Node 3 misses a compaction, and must still learn of it from nodes 1 and 2 after these have
 * restarted. They keep only one version, so at their restart they drop the old versions even
 * before they read the record of the compaction. */
static void test_a_compaction_reaches_a_node_that_keeps_more_after_restarts(void **state)
{
    struct bed *bed = *state;

    for (unsigned i = 0; i < 6; i++)
        assert_non_null(bed_await(bed, 1, bed_set(bed, 1, "k", "value", 0)));
    (void)run_ticks(bed);
    bed->config.keep_versions = 1;
    bed->links[1][3].cut = true;
    assert_int_equal(bed_await(bed, 1, bed_forget(bed, 1, "k", 3))->error, 0);
    bed->links[1][3].cut = false;
    for (decree_node_id id = 1; id <= 2; id++) {
        assert_int_equal(bed_persist(bed, id, 0), 0);
        bed_crash(bed, id);
        assert_int_equal(bed_start(bed, id), 0);
    }
    assert_int_equal(registers_find_cell(bed->nodes[3].registers, bed_key("k"))->first, 1);
    (void)run_ticks(bed);
    assert_int_equal(registers_find_cell(bed->nodes[3].registers, bed_key("k"))->first, 3);
}

static void test_a_confirmation_comes_with_the_last_version(void **state)
{
    struct bed *bed = *state;
    struct decree_registers *third = bed->nodes[3].registers;
    uint64_t question;

    set_without_node_3(bed, KEYS);
    bed->links[3][1].cut = bed->links[3][2].cut = true;
    question = catch_up_ask(third);
    (void)run_ticks(bed);
    assert_false(catch_up_is_confirmed(third, question));
    bed->links[3][2].cut = false;
    for (unsigned i = 0; !catch_up_is_confirmed(third, question); i++) {
        assert_true(i < 40);
        (void)carry_notes(bed);
        bed_run(bed, 100 * BED_MS);
    }
    assert_int_equal(registers_kept_bytes(third), registers_kept_bytes(bed->nodes[2].registers));
    assert_false(catch_up_is_confirmed(third, catch_up_ask(third)));
}

static void test_garbage_makes_a_node_learn_nothing(void **state)
{
    struct bed *bed = *state;
    struct prng prng;

    prng_init(&prng, 1);
    for (uint64_t run = 2; run < 3000; run++) {
        uint8_t bytes[24] = {CATCH_UP_NOTE, CATCH_UP_LIST};
        struct decree_value note = {
            .refs = 1, .data = bytes, .size = (uint32_t)prng_below(&prng, sizeof(bytes))};

        for (size_t i = 2; i < sizeof(bytes); i++)
            bytes[i] = (uint8_t)prng_below(&prng, prng_below(&prng, 8) == 0 ? 256 : 3);
        catch_up_on_note(bed->nodes[1].registers, 2, run, &note, bed->now_ns);
        bed_wake(bed, 1);
        bed_drain(bed);
    }
    assert_int_equal(registers_kept_bytes(bed->nodes[1].registers), 0);
}

static void test_a_new_question_goes_at_once_and_a_lost_one_after_a_pause(void **state)
{
    struct bed *bed = *state;
    struct decree_registers *first = bed->nodes[1].registers;
    uint64_t question;

    for (unsigned i = 0; i < 2; i++) {
        question = catch_up_ask(first);
        (void)carry_notes(bed);
        assert_true(catch_up_is_confirmed(first, question));
    }
    question = catch_up_ask(first);
    for (decree_node_id to = 2; to <= 3; to++)
        decree_value_unref(catch_up_next_note(first, to, RUN));
    assert_int_equal(carry_notes(bed), 0);
    bed_run(bed, first->retry_after_ns);
    (void)carry_notes(bed);
    assert_true(catch_up_is_confirmed(first, question));
    assert_int_equal(run_ticks(bed), 0);
}

static void test_a_node_is_behind_until_its_fetched_versions_are_durable(void **state)
{
    struct bed *bed = *state;

    set_without_node_3(bed, 3);
    bed->nodes[3].hangs = true;
    (void)run_ticks(bed);
    assert_int_equal(bed->nodes[3].sync_number, bed->nodes[3].journal_count);
    assert_int_equal(catch_up_progress(bed->nodes[1].registers, 3).behind, 3);
    assert_int_equal(catch_up_progress(bed->nodes[3].registers, 3).behind, 3);
    bed->nodes[3].hangs = false;
    (void)run_ticks(bed);
    assert_caught_up(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_cost_follows_the_changes, open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_dropped_changes_are_found_by_a_scan, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(
            test_a_compaction_reaches_a_node_that_keeps_more_after_restarts, open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_a_confirmation_comes_with_the_last_version, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(test_garbage_makes_a_node_learn_nothing, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(
            test_a_new_question_goes_at_once_and_a_lost_one_after_a_pause, open_bed, close_bed),
        cmocka_unit_test_setup_teardown(
            test_a_node_is_behind_until_its_fetched_versions_are_durable, open_bed, close_bed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
