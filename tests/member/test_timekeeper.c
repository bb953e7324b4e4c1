/* SPDX-License-Identifier: MIT */
/* test_timekeeper.c -- tests the time on which members agree (timekeeper.h), with wrong clocks and members that are down. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "prng.h"
#include "time_units.h"
#include "timekeeper.h"

#define NODES_MAX 6u
#define LETTERS_MAX 256u
#define STEP_MS 10
#define SECOND_MS INT64_C(1000)
#define HOUR_MS (3600 * SECOND_MS)
#define DAY_MS (24 * HOUR_MS)
#define FIRST_MS INT64_C(1800000000000)
/* A message takes one step, so an estimate may be behind by that much, and by a rounding. */
#define CLOSE_MS (2 * STEP_MS)

struct node {
    struct view view;
    struct timekeeper keeper;
    bool is_up;
    int64_t error_ms; /* of its wall clock */
    uint64_t paused_ns;
};

static struct {
    int64_t now_ms; /* the true time */
    uint64_t logged_ms;
    uint32_t voters, count, letter_count;
    struct node nodes[NODES_MAX + 1];
    struct member_message letters[LETTERS_MAX];
    struct effects out;
} bed;

static int64_t wall_offset_us(void *context)
{
    const struct node *node = context;

    return (bed.now_ms + node->error_ms) * 1000 -
           (int64_t)((node->view.now_ns + node->paused_ns) / 1000);
}

static void start(decree_node_id id)
{
    struct node *node = &bed.nodes[id];
    struct roster *roster = &node->view.metadata.roster;

    node->is_up = true;
    node->view = (struct view){.self = id,
                               .now_ns = id * 77 * SECOND_NS,
                               .heartbeat_ns = 100 * MS_NS,
                               .election_ns = SECOND_NS};
    roster_init(roster, bed.count, (struct roster_quorums){0, 0});
    for (uint32_t i = bed.voters; i < bed.count; i++)
        roster->members[i].flags &= ~(uint32_t)ROSTER_VOTER;
    node->keeper = (struct timekeeper){.view = &node->view,
                                       .out = &bed.out,
                                       .paused_ns = &node->paused_ns,
                                       .logged_ms = &bed.logged_ms,
                                       .wall = {node, wall_offset_us}};
}

static void begin(uint32_t voters, uint32_t learners)
{
    bed.now_ms = FIRST_MS;
    bed.logged_ms = bed.letter_count = 0;
    bed.voters = voters;
    bed.count = voters + learners;
    for (decree_node_id id = 1; id <= bed.count; id++) {
        bed.nodes[id].error_ms = 0;
        start(id);
    }
}

static void post(decree_node_id from)
{
    for (uint32_t i = 0; i < bed.out.count; i++) {
        assert_true(bed.letter_count < LETTERS_MAX);
        bed.letters[bed.letter_count] = bed.out.list[i].u.send.u.member;
        bed.letters[bed.letter_count++].from = from;
    }
    bed.out.count = 0;
}

static void step(void)
{
    struct member_message letters[LETTERS_MAX];
    uint32_t count = bed.letter_count;

    bed.now_ms += STEP_MS;
    for (decree_node_id id = 1; id <= bed.count; id++)
        bed.nodes[id].view.now_ns += STEP_MS * MS_NS;
    for (uint32_t i = 0; i < count; i++)
        letters[i] = bed.letters[i];
    bed.letter_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (bed.nodes[letters[i].to].is_up)
            timekeeper_on_message(&bed.nodes[letters[i].to].keeper, &letters[i]);
        post(letters[i].to);
    }
    for (decree_node_id id = 1; id <= bed.count; id++) {
        struct node *node = &bed.nodes[id];

        if (node->is_up && timekeeper_wake_at(&node->keeper) <= node->view.now_ns)
            timekeeper_turn(&node->keeper);
        post(id);
    }
}

/* Each member stamps a command in each step. Unless early_ms is negative, each stamp must be at most so much ahead of the
 * true time, and at most late_ms behind it. */
static void run(int64_t duration_ms, int64_t late_ms, int64_t early_ms)
{
    for (int64_t until_ms = bed.now_ms + duration_ms; bed.now_ms < until_ms;) {
        step();
        for (decree_node_id id = 1; id <= bed.count; id++) {
            uint64_t stamp = bed.nodes[id].is_up ? timekeeper_now_ms(&bed.nodes[id].keeper) : 0;

            if (stamp != 0 && early_ms >= 0)
                assert_in_range(stamp, bed.now_ms - late_ms, bed.now_ms + early_ms);
            if (stamp > bed.logged_ms)
                bed.logged_ms = stamp;
        }
    }
}

static void assert_error(int64_t error_ms, int64_t within_ms)
{
    for (decree_node_id id = 1; id <= bed.count; id++)
        if (bed.nodes[id].is_up)
            assert_in_range(timekeeper_now_ms(&bed.nodes[id].keeper),
                            bed.now_ms + error_ms - within_ms, bed.now_ms + error_ms + within_ms);
}

static void run_truly(int64_t duration_ms)
{
    run(duration_ms, CLOSE_MS, 0);
    assert_error(0, CLOSE_MS);
}

static void stop_all_for(int64_t duration_ms)
{
    bed.now_ms += duration_ms;
    bed.letter_count = 0;
    for (decree_node_id id = 1; id <= bed.count; id++)
        bed.nodes[id].is_up = false;
}

static void a_clock_that_is_wrong_from_the_start_changes_nothing(void **)
{
    for (uint32_t voters = 3; voters <= 5; voters++)
        for (int64_t error_ms = -HOUR_MS; error_ms <= HOUR_MS; error_ms += 2 * HOUR_MS) {
            begin(voters, 0);
            bed.nodes[1].error_ms = error_ms;
            run_truly(5 * SECOND_MS);
            assert_in_range(timekeeper_own_error_ms(&bed.nodes[1].keeper) + 2 * HOUR_MS,
                            error_ms + 2 * HOUR_MS - CLOSE_MS, error_ms + 2 * HOUR_MS + CLOSE_MS);
        }
}

static void a_first_estimate_waits_for_a_voter_that_starts_late(void **)
{
    begin(3, 0);
    bed.nodes[1].error_ms = HOUR_MS;
    bed.nodes[3].is_up = false;
    run(SECOND_MS, 0, 0);
    assert_int_equal(bed.logged_ms, 0);
    start(3);
    run_truly(SECOND_MS);
}

static void of_two_clocks_either_may_leap_and_either_member_restart(void **)
{
    for (uint32_t voters = 2; voters <= 3; voters++)
        for (int64_t error_ms = -HOUR_MS; error_ms <= HOUR_MS; error_ms += 2 * HOUR_MS) {
            begin(voters, 0);
            run_truly(SECOND_MS);
            bed.nodes[3].is_up = false;
            bed.nodes[1].error_ms = error_ms;
            run_truly(5 * SECOND_MS);
            for (decree_node_id id = 1; id <= 2; id++) {
                start(id);
                run_truly(2 * SECOND_MS);
            }
        }
}

static void a_restart_of_all_counts_the_pause_with_one_down_and_one_wrong(void **)
{
    for (int64_t error_ms = -HOUR_MS; error_ms <= HOUR_MS; error_ms += 2 * HOUR_MS) {
        begin(3, 0);
        run_truly(SECOND_MS);
        stop_all_for(600 * SECOND_MS);
        bed.nodes[2].error_ms = error_ms;
        start(1);
        start(2);
        run_truly(4 * SECOND_MS);
        start(3);
        run_truly(2 * SECOND_MS);
    }
}

/* In both runs the two clocks show the same, although the true times differ by an hour. */
static void two_clocks_cannot_tell_one_ahead_from_a_longer_pause_with_one_behind(void **)
{
    for (int64_t behind_ms = 0; behind_ms <= HOUR_MS; behind_ms += HOUR_MS) {
        begin(3, 0);
        run_truly(SECOND_MS);
        stop_all_for(600 * SECOND_MS + behind_ms);
        bed.nodes[1].error_ms = HOUR_MS - behind_ms;
        bed.nodes[2].error_ms = -behind_ms;
        start(1);
        start(2);
        run(10 * SECOND_MS, behind_ms + CLOSE_MS, 0);
        assert_error(-behind_ms, CLOSE_MS);
        start(3);
        run(2 * SECOND_MS, behind_ms + CLOSE_MS, 0);
        assert_error(0, CLOSE_MS);
    }
}

static void two_founders_that_disagree_never_make_the_time_leap(void **)
{
    for (int64_t error_ms = -HOUR_MS; error_ms <= HOUR_MS; error_ms += 2 * HOUR_MS) {
        uint64_t before_ms;

        begin(2, 0);
        bed.nodes[1].error_ms = error_ms;
        run(2 * SECOND_MS, 0, -1);
        before_ms = bed.logged_ms;
        bed.nodes[1].error_ms = 0;
        run(10 * SECOND_MS, 0, -1);
        assert_in_range(bed.logged_ms - before_ms, 9 * SECOND_MS, 10 * SECOND_MS + CLOSE_MS);
    }
    begin(2, 0);
    bed.nodes[1].error_ms = 365 * DAY_MS;
    run_truly(2 * SECOND_MS);
}

static void the_time_follows_a_correction_of_all_clocks(void **)
{
    for (uint32_t voters = 1; voters <= 3; voters++) {
        begin(voters, 0);
        run_truly(SECOND_MS);
        for (decree_node_id id = 1; id <= voters; id++)
            bed.nodes[id].error_ms = 10 * SECOND_MS;
        run(2 * SECOND_MS, CLOSE_MS, 10 * SECOND_MS);
        assert_error(10 * SECOND_MS, CLOSE_MS);
        for (decree_node_id id = 1; id <= voters; id++)
            bed.nodes[id].error_ms = 0;
        run(50 * SECOND_MS, 0, 10 * SECOND_MS);
        assert_error(5 * SECOND_MS, 200);
        run(60 * SECOND_MS, CLOSE_MS, 10 * SECOND_MS);
        run(5 * SECOND_MS, CLOSE_MS, CLOSE_MS);
    }
}

static void a_restart_with_clocks_before_the_log_goes_on_from_the_log(void **)
{
    begin(3, 0);
    bed.logged_ms = FIRST_MS + HOUR_MS;
    run(10 * SECOND_MS, 0, HOUR_MS);
    assert_error(HOUR_MS - SECOND_MS, 200);
}

static void the_clocks_of_learners_do_not_count(void **)
{
    begin(1, 3);
    for (decree_node_id id = 2; id <= 4; id++)
        bed.nodes[id].error_ms = HOUR_MS;
    run_truly(3 * SECOND_MS);
}

static void a_leap_of_a_monotonic_clock_reaches_no_stamp(void **)
{
    for (uint32_t voters = 2; voters <= 3; voters++) {
        begin(voters, 0);
        run_truly(1500);
        bed.nodes[1].view.now_ns += HOUR_MS * MS_NS;
        bed.nodes[1].error_ms = HOUR_MS;
        assert_int_equal(timekeeper_now_ms(&bed.nodes[1].keeper), 0);
        run_truly(3 * SECOND_MS);
    }
}

static void a_minority_goes_on_alone(void **)
{
    begin(3, 0);
    run_truly(SECOND_MS);
    bed.nodes[2].is_up = bed.nodes[3].is_up = false;
    bed.nodes[1].error_ms = HOUR_MS;
    bed.nodes[1].paused_ns += 60 * SECOND_NS;
    bed.now_ms += 60 * SECOND_MS;
    run_truly(3 * SECOND_MS);
}

/* Between two changes, the questions that are under way get their answers. */
static void a_wrong_clock_may_move_among_members_that_restart(void **)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct prng prng;
        decree_node_id wrong = 1;

        prng_init(&prng, seed);
        begin(3 + (uint32_t)prng_below(&prng, 3), 1);
        run_truly(SECOND_MS);
        for (unsigned i = 0; i < 40; i++) {
            bed.nodes[wrong].error_ms = 0;
            run(3 * STEP_MS, 3 * CLOSE_MS, 0);
            wrong = 1 + (decree_node_id)prng_below(&prng, bed.count);
            bed.nodes[wrong].error_ms = (int64_t)prng_below(&prng, 2 * DAY_MS) - DAY_MS;
            start(1 + (decree_node_id)prng_below(&prng, bed.count));
            run(STEP_MS * (5 + (int64_t)prng_below(&prng, 150)), 3 * CLOSE_MS, 0);
        }
        assert_error(0, 3 * CLOSE_MS);
    }
}

static void absurd_and_late_answers_do_no_harm(void **)
{
    struct timekeeper *keeper = &bed.nodes[1].keeper;
    struct member_message answer = {.type = MEMBER_CLOCK, .from = 3, .to = 1};

    begin(3, 0);
    bed.nodes[3].is_up = false;
    run_truly(1500);
    answer.u.clock = (struct clock_fields){UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX};
    timekeeper_on_message(keeper, &answer);
    answer.u.clock.asked_us = (uint64_t)keeper->round_us - 1;
    timekeeper_on_message(keeper, &answer);
    answer.u.clock = (struct clock_fields){(uint64_t)keeper->round_us, UINT64_MAX, UINT64_MAX, 0};
    timekeeper_on_message(keeper, &answer);
    timekeeper_on_message(keeper, &answer);
    run_truly(2 * SECOND_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clock_that_is_wrong_from_the_start_changes_nothing),
        cmocka_unit_test(a_first_estimate_waits_for_a_voter_that_starts_late),
        cmocka_unit_test(of_two_clocks_either_may_leap_and_either_member_restart),
        cmocka_unit_test(a_restart_of_all_counts_the_pause_with_one_down_and_one_wrong),
        cmocka_unit_test(two_clocks_cannot_tell_one_ahead_from_a_longer_pause_with_one_behind),
        cmocka_unit_test(two_founders_that_disagree_never_make_the_time_leap),
        cmocka_unit_test(the_time_follows_a_correction_of_all_clocks),
        cmocka_unit_test(a_restart_with_clocks_before_the_log_goes_on_from_the_log),
        cmocka_unit_test(the_clocks_of_learners_do_not_count),
        cmocka_unit_test(a_leap_of_a_monotonic_clock_reaches_no_stamp),
        cmocka_unit_test(a_minority_goes_on_alone),
        cmocka_unit_test(a_wrong_clock_may_move_among_members_that_restart),
        cmocka_unit_test(absurd_and_late_answers_do_no_harm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
