/* SPDX-License-Identifier: MIT */
/* test_contention.c -- tests that many operations on one key all finish, although their ballots
 * defeat each other.
 *
 * See CONTENDERS in src/register/operation.h and ORDER in src/register/copy.c. Ballots can
 * collide only if messages take time, so here each message takes half of a retransmission
 * interval.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "operation.h"
#include "register_bed.h"
#include "register_record.h"

enum { NODES = 3, MANY = 60, RUNS = 4, HOPS_MAX = 2000 };

#define HOP_NS (5 * BED_MS)

struct story {
    struct bed bed;
    uint32_t prepares;  /* prepare messages between nodes */
    bool repeats_early; /* each request is sent again before its answer comes */
};

static void count_prepares(void *context, decree_node_id,
                           const struct decree_register_effects *effects)
{
    struct story *story = context;

    for (uint32_t i = 0; i < effects->message_count; i++)
        story->prepares += effects->messages[i].type == DECREE_REGISTER_PREPARE;
}

static int open_story(void **state)
{
    *state = calloc(1, sizeof(struct story));
    return *state == NULL;
}

static int close_story(void **state)
{
    struct story *story = *state;

    bed_release(&story->bed);
    free(story);
    return 0;
}

static struct bed *begin(struct story *story, uint32_t voters)
{
    struct decree_registers_config config = {
        .seed = 1, .retry_after_ns = story->repeats_early ? HOP_NS : 2 * HOP_NS};
    struct bed *bed = &story->bed;

    bed_init(bed, NODES, &config);
    bed->runs = true;
    bed->context = story;
    bed->on_effects = count_prepares;
    bed_first_voters(bed, voters, 0, 0);
    bed_inform_all(bed);
    bed_start_all(bed);
    return bed;
}

/* Delivers the messages that are under way, but not their answers. */
static void hop(struct bed *bed)
{
    uint32_t counts[NODES + 1][NODES + 1];

    for (decree_node_id from = 1; from <= NODES; from++)
        for (decree_node_id to = 1; to <= NODES; to++)
            counts[from][to] = bed->links[from][to].count;
    bed->now_ns += HOP_NS;
    for (decree_node_id to = 1; to <= NODES; to++) {
        for (decree_node_id from = 1; from <= NODES; from++)
            while (counts[from][to]-- > 0)
                bed_deliver(bed, from, to, 0);
        bed_wake(bed, to);
        bed_persist(bed, to, 0);
    }
}

static void expect_answer(struct bed *bed, decree_node_id id, uint64_t name, uint64_t until_ns)
{
    while (bed_answer(bed, id, name) == NULL && bed->now_ns < until_ns)
        hop(bed);
    assert_non_null(bed_answer(bed, id, name));
    assert_int_equal(bed_answer(bed, id, name)->error, 0);
}

static void cut_off(struct bed *bed, decree_node_id id, bool cut)
{
    for (decree_node_id other = 1; other <= NODES; other++)
        bed->links[id][other].cut = bed->links[other][id].cut = cut && other != id;
}

/* Node 1 is the only voter, and sets one version alone and then a run, several times. */
static void set_runs(struct bed *bed, uint32_t runs)
{
    cut_off(bed, 1, true);
    for (uint32_t run = 0; run < runs; run++) {
        for (uint32_t i = 0; i < MANY; i++)
            bed_set(bed, 1, "k", "v", 0);
        assert_int_equal(bed_await(bed, 1, bed->requests)->error, 0);
    }
    bed_run(bed, 10 * HOP_NS);
    cut_off(bed, 1, false);
    bed_crash(bed, 1); /* it has no records of its own decisions, so it forgets them */
}

static void move_to_the_others(struct bed *bed)
{
    bed_move(bed, 0x6, 0, 0);
    bed_inform_all(bed);
    for (uint32_t i = 0; i < HOPS_MAX && !(registers_have_moved(bed->nodes[2].registers) &&
                                           registers_have_moved(bed->nodes[3].registers));
         i++)
        hop(bed);
    assert_true(registers_have_moved(bed->nodes[2].registers));
    assert_true(registers_have_moved(bed->nodes[3].registers));
}

/* The new voters must resolve each run of undecided versions as a whole. If they prepared each
 * version by itself, each prepare would also cover the versions below it, and would defeat the
 * ballots that are under way there. */
static void test_two_new_voters_resolve_runs_as_a_whole(void **state)
{
    struct story *story = *state;
    struct bed *bed = begin(story, 0x1);

    set_runs(bed, RUNS);
    assert_int_equal(bed_start(bed, 1), 0);
    story->prepares = 0;
    move_to_the_others(bed);
    assert_in_range(story->prepares, 1, 30 * RUNS * MANY);
    bed_settle(bed);
    bed_inform_all(bed);
    bed_crash(bed, 1);
    for (uint64_t version = 1; version <= RUNS * MANY; version++)
        assert_true(cell_find(bed->nodes[2].registers->newest_cell, version)->decided);
}

static void test_a_repair_skips_the_orphans_below_one(void **state)
{
    struct story *story = *state;
    struct bed *bed = begin(story, 0x1);
    const struct bed_node *node = &bed->nodes[1];

    set_runs(bed, 1);
    bed_doubt(bed, 1);
    for (uint64_t i = 0; i < node->damaged_count; i++) {
        struct register_record record;

        assert_true(register_record_decode(node->damaged[i].value, &record));
        if (record.version == 2)
            bed_lose(bed, 1, i + 1);
    }
    assert_int_equal(bed_start(bed, 1), 0);
    story->prepares = 0;
    bed_begin_repair(bed, 1);
    bed_run(bed, HOPS_MAX * HOP_NS);
    assert_true(registers_are_repaired(node->registers));
    assert_in_range(story->prepares, MANY, 8 * MANY);
}

/* No higher version is chosen yet, so each promise covers the whole key. The sets of different
 * versions would defeat each other unless they take turns. */
static void test_sets_of_many_versions_take_turns(void **state)
{
    struct bed *bed = begin(*state, 0x7);
    uint64_t until_ns = bed->now_ns + HOP_NS * MANY * 10;

    for (uint64_t version = MANY; version > 0; version--)
        bed_set(bed, 1, "k", "v", version);
    for (uint64_t name = 1; name <= MANY; name++) {
        expect_answer(bed, 1, name, until_ns);
        assert_in_range(bed_answer(bed, 1, name)->rounds, 2, 16);
    }
}

/* Each node sets the key again and again. A node that is refused must pause for about a round
 * trip. After a much shorter pause, it would only interrupt the rival that has just defeated it. */
static void test_a_refused_set_leaves_its_rival_time_for_slow_rounds(void **state)
{
    struct story *story = *state;
    struct bed *bed = begin(story, 0x7);
    uint64_t until_ns = bed->now_ns + HOP_NS * HOPS_MAX * 4, names[NODES + 1];

    for (uint32_t i = 0; i < MANY; i++) {
        for (decree_node_id id = 1; id <= NODES; id++)
            names[id] = bed_set(bed, id, "k", "v", 0);
        for (decree_node_id id = 1; id <= NODES; id++)
            expect_answer(bed, id, names[id], until_ns);
    }
    /* short pauses would need 10 prepares for each turn */
    assert_in_range(story->prepares, 2 * MANY, 8 * MANY);
}

static void test_also_for_rounds_that_outlast_the_retransmission_interval(void **state)
{
    struct story *story = *state;
    struct bed *bed;

    story->repeats_early = true;
    bed = begin(story, 0x7);
    for (uint32_t i = 0; i < 10; i++)
        expect_answer(bed, 1, bed_set(bed, 1, "k", "v", 0), bed->now_ns + 10 * HOP_NS);
    assert_in_range(bed->nodes[1].registers->trip_ns, HOP_NS / 2, HOP_NS);
}

/* Adds a set whose pause after many refusals has just ended. */
static uint64_t set_after_refusals(struct bed *bed, uint64_t version, bool repairs,
                                   uint64_t deadline_ns)
{
    struct decree_registers *registers = bed->nodes[1].registers;
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = bed_key("k"),
                                              .version = version,
                                              .value = decree_value_copy("v", 1),
                                              .deadline_ns = deadline_ns};
    struct round *round;

    assert_int_equal(bed_request(bed, 1, &request), 0);
    decree_value_unref(request.value);
    round = &registers->newest_cell->others.tail->round;
    round_pause(registers, round);
    round->refusals = 10;
    round->repairs = repairs;
    hop(bed);
    return request.name;
}

static void test_a_contender_that_is_given_up_makes_way(void **state)
{
    struct bed *bed = begin(*state, 0x7);
    uint64_t first, second;

    cut_off(bed, 1, true);
    first = set_after_refusals(bed, 1, false, bed->now_ns + 10 * HOP_NS);
    second = set_after_refusals(bed, 2, false, 0);
    assert_true(bed->nodes[1].registers->newest_cell->others.tail->waits);
    assert_int_equal(bed_await(bed, 1, first)->error, DECREE_LOST);
    cut_off(bed, 1, false);
    expect_answer(bed, 1, second, bed->now_ns + HOPS_MAX * HOP_NS);
}

static void test_a_round_that_needs_all_voters_blocks_no_client(void **state)
{
    struct bed *bed = begin(*state, 0x7);
    uint64_t repair;

    cut_off(bed, 3, true);
    repair = set_after_refusals(bed, 1, true, 0);
    expect_answer(bed, 1, set_after_refusals(bed, 2, false, 0), bed->now_ns + 20 * HOP_NS);
    assert_null(bed_answer(bed, 1, repair));
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, open_story, close_story)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_two_new_voters_resolve_runs_as_a_whole),
        STORY(test_a_repair_skips_the_orphans_below_one),
        STORY(test_sets_of_many_versions_take_turns),
        STORY(test_a_refused_set_leaves_its_rival_time_for_slow_rounds),
        STORY(test_also_for_rounds_that_outlast_the_retransmission_interval),
        STORY(test_a_contender_that_is_given_up_makes_way),
        STORY(test_a_round_that_needs_all_voters_blocks_no_client),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
