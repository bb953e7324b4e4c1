/* SPDX-License-Identifier: MIT */
/* test_runs.c -- sets that wait for one key are proposed together; see src/register/run.h.
 *
 * In most tests node 1 has set "a" as version 1, and has just sent the run "b", "c", "d".
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "register_bed.h"
#include "register_record.h"
#include "run.h"

/* These are the names of the requests that set "b", "c" and "d", and also the versions that they
 * try. */
enum { B = 2, C, D };

static int open_bed(void **state)
{
    static const struct decree_registers_config config = {.seed = 1};
    struct bed *bed = malloc(sizeof(*bed));

    assert_non_null(bed);
    bed_init(bed, 3, &config);
    bed->runs = true;
    bed_start_all(bed);
    *state = bed;
    return 0;
}

static int close_bed(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

static void deliver_all(struct bed *bed, decree_node_id from, decree_node_id to)
{
    while (bed->links[from][to].count > 0)
        bed_deliver(bed, from, to, 0);
}

static void drop_all(struct bed *bed, decree_node_id from, decree_node_id to)
{
    while (bed->links[from][to].count > 0)
        bed_drop(bed, from, to, 0);
}

/* Delivers node 1's request to the two other nodes, and their answers to node 1. */
static void round_trip(struct bed *bed)
{
    for (decree_node_id id = 2; id <= 3; id++) {
        deliver_all(bed, 1, id);
        bed_persist(bed, id, 0);
    }
    bed_persist(bed, 1, 0);
    deliver_all(bed, 2, 1);
    deliver_all(bed, 3, 1);
}

static void set_until(struct bed *bed, const void *data, uint32_t size, uint64_t deadline_ns)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = bed_key("k"),
                                              .value = decree_value_copy(data, size),
                                              .deadline_ns = deadline_ns};

    assert_int_equal(bed_request(bed, 1, &request), 0);
    decree_value_unref(request.value);
}

/* Begins to set "a". It is then under way alone, and later sets wait for it. */
static void propose_a(struct bed *bed)
{
    bed_set(bed, 1, "k", "a", 0);
    round_trip(bed);
}

static void send_run(struct bed *bed, uint64_t deadline_of_c_ns)
{
    propose_a(bed);
    set_until(bed, "b", 1, 0);
    set_until(bed, "c", 1, deadline_of_c_ns);
    set_until(bed, "d", 1, 0);
    round_trip(bed);
    assert_int_equal(bed->links[1][2].count, 3);
}

static void isolate(struct bed *bed, decree_node_id id, bool cut)
{
    for (decree_node_id other = 1; other <= 3; other++) {
        bed->links[id][other].cut = bed->links[other][id].cut = cut;
        drop_all(bed, id, other);
        drop_all(bed, other, id);
    }
}

/* Checks the key's history at this node. `values` has one letter for each version. */
static void expect_history(struct bed *bed, decree_node_id id, const char *values)
{
    const struct bed_answer *answer = bed_await(bed, id, bed_history(bed, id, "k", 0, 0));
    char found[BED_VERSIONS_MAX + 1] = "";

    assert_non_null(answer);
    for (uint32_t i = 0; i < answer->version_count; i++) {
        assert_int_equal(answer->versions[i], i + 1);
        found[i] = answer->values[i][0];
    }
    assert_string_equal(found, values);
}

static void expect_set(struct bed *bed, decree_node_id id, uint64_t name, uint64_t version)
{
    const struct bed_answer *answer = bed_await(bed, id, name);

    assert_non_null(answer);
    assert_int_equal(answer->error, 0);
    assert_int_equal(answer->versions[0], version);
}

static void test_a_run_takes_one_round_trip_and_one_answer(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    deliver_all(bed, 1, 2);
    bed_persist(bed, 2, 0);
    assert_int_equal(bed->links[2][1].count, 1);
    bed_persist(bed, 1, 0);
    assert_null(bed_answer(bed, 1, B));
    deliver_all(bed, 2, 1);
    for (uint64_t name = B; name <= D; name++) {
        assert_non_null(bed_answer(bed, 1, name));
        assert_int_equal(bed_answer(bed, 1, name)->versions[0], name);
        assert_int_equal(bed_answer(bed, 1, name)->rounds, 1);
    }
    bed_drain(bed);
    expect_history(bed, 3, "abcd");
    assert_int_equal(bed_answer(bed, 3, bed->requests)->rounds, 1); /* it has heard the decision */
}

static void test_sets_go_alone_until_runs_are_allowed(void **state)
{
    struct bed *bed = *state;

    registers_allow_runs(bed->nodes[1].registers, false);
    propose_a(bed);
    bed_set(bed, 1, "k", "b", 0);
    bed_set(bed, 1, "k", "c", 0);
    round_trip(bed);
    assert_int_equal(bed->links[1][2].count, 1);
}

static void test_a_run_is_bounded_by_count(void **state)
{
    struct bed *bed = *state;

    propose_a(bed);
    for (uint32_t i = 0; i < RUN_VERSIONS_MAX + 5; i++)
        bed_set(bed, 1, "k", "v", 0);
    round_trip(bed);
    assert_int_equal(bed->links[1][2].count, RUN_VERSIONS_MAX);
}

static void test_a_run_is_bounded_by_bytes(void **state)
{
    static const uint8_t large[RUN_BYTES_MAX / 3];
    struct bed *bed = *state;

    propose_a(bed);
    for (uint32_t i = 0; i < 4; i++)
        set_until(bed, large, sizeof(large), 0);
    round_trip(bed);
    assert_int_equal(bed->links[1][2].count, 2); /* the keys count towards the size of a run too */
}

static void test_a_compare_and_set_ends_a_run_and_sees_it(void **state)
{
    struct bed *bed = *state;
    uint64_t stale, current;

    propose_a(bed);
    bed_set(bed, 1, "k", "b", 0);
    bed_set(bed, 1, "k", "c", 0);
    stale = bed_cas(bed, 1, "k", 1, "x");
    current = bed_cas(bed, 1, "k", 3, "y");
    round_trip(bed);
    assert_int_equal(bed->links[1][2].count, 2);
    assert_int_equal(bed_await(bed, 1, stale)->error, DECREE_CONFLICT);
    expect_set(bed, 1, current, 4);
    expect_history(bed, 2, "abcy");
}

static void test_an_acceptor_that_misses_a_version_votes_no_further(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    isolate(bed, 3, true);
    bed_drop(bed, 1, 2, 1);
    deliver_all(bed, 1, 2);
    bed_persist(bed, 2, 0);
    assert_int_equal(bed->links[2][1].messages[0].type, DECREE_REGISTER_REFUSED);
    bed_drain(bed);
    assert_null(bed_answer(bed, 1, D));
    expect_set(bed, 1, D, 4); /* the run is sent again */
    assert_int_equal(bed_answer(bed, 1, B)->rounds, 1);
}

static void test_a_torn_write_leaves_the_beginning_of_a_run(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    deliver_all(bed, 1, 2);
    bed_persist(bed, 2, bed->nodes[2].journal_count - 1);
    isolate(bed, 1, true);
    bed_crash(bed, 2);
    assert_int_equal(bed_start(bed, 2), 0);
    expect_set(bed, 3, bed_set(bed, 3, "k", "x", 0), 4);
    expect_history(bed, 2, "abcx");
    isolate(bed, 1, false);
    expect_set(bed, 1, D, 5);
    expect_history(bed, 1, "abcxd");
}

static void test_a_get_of_a_later_version_completes_the_run_below_it(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    bed_persist(bed, 1, 0);
    drop_all(bed, 1, 2);
    isolate(bed, 3, true);
    bed_crash(bed, 1);
    assert_int_equal(bed_start(bed, 1), 0);
    assert_string_equal(bed_await(bed, 2, bed_get(bed, 2, "k", 3))->values[0], "c");
    isolate(bed, 3, false);
    isolate(bed, 1, true);
    expect_history(bed, 3, "abc");
}

static void test_a_set_of_a_version_inside_a_run_meets_its_value(void **state)
{
    struct bed *bed = *state;
    const struct bed_answer *answer;

    send_run(bed, 0);
    drop_all(bed, 1, 2);
    isolate(bed, 3, true);
    answer = bed_await(bed, 2, bed_set(bed, 2, "k", "x", 3));
    assert_int_equal(answer->error, DECREE_CONFLICT);
    assert_string_equal(answer->values[0], "c");
    expect_set(bed, 1, D, 4);
    expect_history(bed, 2, "abcd");
}

/* Makes "x" take the version that "b" has tried. Only node 1 has the votes for "b", "c" and "d". */
static void lose_b(struct bed *bed)
{
    isolate(bed, 1, true);
    expect_set(bed, 2, bed_set(bed, 2, "k", "x", 0), 2);
}

static void test_sets_keep_their_versions_until_they_have_lost(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    lose_b(bed);
    bed->nodes[1].hangs = true; /* so its own votes are not reported */
    isolate(bed, 1, false);
    expect_set(bed, 1, B, 5);
    expect_history(bed, 2, "axcdb");
}

static void test_a_set_that_is_given_up_keeps_its_place_for_the_later_ones(void **state)
{
    struct bed *bed = *state;

    send_run(bed, bed->now_ns + BED_MS);
    lose_b(bed);
    assert_int_equal(bed_await(bed, 1, C)->error, DECREE_LOST);
    bed->nodes[1].hangs = true;
    isolate(bed, 1, false);
    expect_set(bed, 1, D, 4);
    expect_history(bed, 2, "axcdb");
}

static void test_the_outcome_of_forgotten_versions_is_unknown(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    deliver_all(bed, 1, 2);
    isolate(bed, 1, true);
    expect_set(bed, 2, bed_set(bed, 2, "k", "x", 0), 5);
    assert_int_equal(bed_await(bed, 2, bed_forget(bed, 2, "k", 4))->error, 0);
    isolate(bed, 1, false);
    assert_int_equal(bed_await(bed, 1, B)->error, DECREE_LOST);
    assert_int_equal(bed_await(bed, 1, C)->error, DECREE_LOST);
    expect_set(bed, 1, D, 4);
}

static void test_a_run_in_a_hole_lands_above_it_once(void **state)
{
    struct bed *bed = *state;

    send_run(bed, 0);
    isolate(bed, 1, true);
    expect_set(bed, 2, bed_set(bed, 2, "k", "x", 9), 9);
    bed->nodes[1].hangs = true;
    isolate(bed, 1, false);
    expect_set(bed, 1, D, 10);
    expect_set(bed, 1, C, 11);
    expect_set(bed, 1, B, 12);
    bed->nodes[1].hangs = false;
    assert_int_equal(bed_await(bed, 2, bed_history(bed, 2, "k", 0, 0))->version_count, 5);
}

/* Only node 1 votes for "b", "c" and "d", and its disk then loses the vote for "b". */
static void make_orphans(struct bed *bed)
{
    const struct bed_node *node = &bed->nodes[1];

    send_run(bed, 0);
    bed_persist(bed, 1, 0);
    isolate(bed, 1, false);
    bed_crash(bed, 1);
    bed_doubt(bed, 1);
    for (uint64_t i = 0; i < node->damaged_count; i++) {
        struct register_record record;

        assert_true(register_record_decode(node->damaged[i].value, &record));
        if (record.version == B)
            bed_lose(bed, 1, i + 1);
    }
    assert_int_equal(bed_start(bed, 1), 0);
    bed_begin_repair(bed, 1);
    bed_run(bed, 2000 * BED_MS);
    assert_true(registers_are_repaired(node->registers));
    bed_end_doubt(bed, 1);
}

static void test_votes_above_a_lost_one_count_as_empty(void **state)
{
    struct bed *bed = *state;

    make_orphans(bed);
    isolate(bed, 3, true);
    assert_int_equal(bed_await(bed, 2, bed_get(bed, 2, "k", 4))->error, DECREE_NOT_FOUND);
    expect_history(bed, 2, "a");
    expect_set(bed, 2, bed_set(bed, 2, "k", "x", 0), 2);
}

static void test_an_orphan_is_not_chosen_when_its_node_becomes_a_quorum(void **state)
{
    struct bed *bed = *state;

    make_orphans(bed);
    bed_move(bed, 0x1, 0, 0);
    bed_inform_all(bed);
    bed_run(bed, 2000 * BED_MS);
    assert_true(registers_have_moved(bed->nodes[1].registers));
    bed_settle(bed);
    bed_inform_all(bed);
    expect_history(bed, 1, "a");
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, open_bed, close_bed)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_run_takes_one_round_trip_and_one_answer),
        STORY(test_sets_go_alone_until_runs_are_allowed),
        STORY(test_a_run_is_bounded_by_count),
        STORY(test_a_run_is_bounded_by_bytes),
        STORY(test_a_compare_and_set_ends_a_run_and_sees_it),
        STORY(test_an_acceptor_that_misses_a_version_votes_no_further),
        STORY(test_a_torn_write_leaves_the_beginning_of_a_run),
        STORY(test_a_get_of_a_later_version_completes_the_run_below_it),
        STORY(test_a_set_of_a_version_inside_a_run_meets_its_value),
        STORY(test_sets_keep_their_versions_until_they_have_lost),
        STORY(test_a_set_that_is_given_up_keeps_its_place_for_the_later_ones),
        STORY(test_the_outcome_of_forgotten_versions_is_unknown),
        STORY(test_a_run_in_a_hole_lands_above_it_once),
        STORY(test_votes_above_a_lost_one_count_as_empty),
        STORY(test_an_orphan_is_not_chosen_when_its_node_becomes_a_quorum),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
