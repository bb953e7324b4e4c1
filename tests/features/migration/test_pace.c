/* SPDX-License-Identifier: MIT */
/* test_pace.c -- tests how decree's writers are slowed during a migration back to etcd (pace.h).
 * Each writer waits for an answer before it writes again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "pace.h"

#define MEMBERS 3u
#define FREE_RATE 20000u

/* The earliest and the latest time of completion that the estimates of one run have predicted. */
static uint64_t earliest_end_ms, latest_end_ms;

static void note_estimate(uint64_t end_ms)
{
    earliest_end_ms = end_ms < earliest_end_ms ? end_ms : earliest_end_ms;
    latest_end_ms = end_ms > latest_end_ms ? end_ms : latest_end_ms;
}

/* Simulates the migration back, and returns the seconds until etcd has caught up, or the pace
 * has given up. free_rate is the writers' rate without a limit. A limit delays each write by at
 * most a second. */
static uint64_t run(struct pace *pace, uint64_t writers, uint64_t free_rate, uint64_t etcd_rate)
{
    int64_t position = 0, revision = 10000;
    uint64_t now_ms = 0;

    earliest_end_ms = UINT64_MAX;
    latest_end_ms = 0;
    while (!pace->is_hopeless && revision - position > 200) {
        uint64_t rate = pace->gap_us == 0 ? free_rate : MEMBERS * 1000000 / pace->gap_us;

        rate = rate < writers ? writers : rate;
        now_ms += PACE_MS;
        assert_in_range(now_ms, 0, 1000000);
        revision += (int64_t)(rate < free_rate ? rate : free_rate) / 2;
        position += (int64_t)etcd_rate / 2;
        pace_update(pace, now_ms, position < revision ? position : revision, revision);
        if (pace->left_ms > 0)
            note_estimate(now_ms + pace->left_ms);
    }
    return now_ms / 1000;
}

static void many_writers_are_limited_until_etcd_has_caught_up(void **)
{
    struct pace pace = {0};

    assert_in_range(run(&pace, 200, FREE_RATE, 600), 50, 120);
    assert_false(pace.is_hopeless);
    assert_in_range(pace.written, 250, 350);
}

static void every_estimate_is_about_right(void **)
{
    for (uint64_t etcd_rate = 500; etcd_rate <= 4000; etcd_rate += 500) {
        uint64_t took_ms = 1000 * run(&(struct pace){0}, 200, FREE_RATE, etcd_rate);

        assert_in_range(earliest_end_ms, took_ms * 3 / 4, took_ms * 5 / 4);
        assert_in_range(latest_end_ms, took_ms * 3 / 4, took_ms * 5 / 4);
    }
}

static void slow_writers_stay_free(void **)
{
    struct pace pace = {0};

    assert_in_range(run(&pace, 10, 300, 600), 30, 35);
    assert_int_equal(pace.gap_us, 0);
}

static void the_shown_limit_is_the_rate_that_writers_get(void **)
{
    struct pace few = {0}, many = {0}, slow = {0};

    (void)run(&few, 200, FREE_RATE, 600);
    assert_in_range(pace_limit(&few), 290, 350);
    /* The gap shrinks when etcd has nearly caught up. */
    pace_update(&few, few.at_ms + 1000, few.revision + 450, few.revision + 450);
    assert_int_equal(pace_limit(&few), 450);
    (void)run(&many, 500, FREE_RATE, 600);
    assert_int_equal(pace_limit(&many), 500);
    (void)run(&slow, 10, 300, 600);
    assert_int_equal(pace_limit(&slow), 0);
}

static void it_gives_up_early_if_no_limit_helps(void **)
{
    struct pace pace = {0};

    assert_in_range(run(&pace, 1000, FREE_RATE, 600), 0, 35);
    assert_true(pace.is_hopeless);
}

static void the_last_delay_and_the_pause_stay_below_two_seconds(void **)
{
    for (uint64_t pause_ms = 1; pause_ms <= 1800; pause_ms++) {
        uint64_t longest_ms = pause_ms / 3 * 2, last_ms = pace_last_delay_ms(pause_ms, longest_ms);

        assert_in_range(last_ms, 0, longest_ms);
        assert_in_range((last_ms > 0 ? last_ms : longest_ms) + pause_ms, 0, 1900);
    }
    assert_int_equal(pace_last_delay_ms(60000, 40000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_writers_are_limited_until_etcd_has_caught_up),
        cmocka_unit_test(every_estimate_is_about_right),
        cmocka_unit_test(slow_writers_stay_free),
        cmocka_unit_test(the_shown_limit_is_the_rate_that_writers_get),
        cmocka_unit_test(the_last_delay_and_the_pause_stay_below_two_seconds),
        cmocka_unit_test(it_gives_up_early_if_no_limit_helps)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
