/* SPDX-License-Identifier: MIT */
/* test_deadline_wheel.c -- deadlines come once, not early, at most a tick late, and not when called
 * off. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "deadline_wheel.h"
#include "prng.h"

#define COUNT 1000u

static uint64_t now_ms;
static unsigned expired_count;

static void on_expired(void *context, struct deadline *deadline)
{
    (void)context;
    assert_true(list_alone(&deadline->link));
    assert_true(deadline->at_ms <= now_ms);
    assert_true(now_ms - deadline->at_ms < 2 * DEADLINE_TICK_MS);
    expired_count++;
}

static void test_all_come_in_time(void **state)
{
    static struct deadline deadlines[COUNT];
    struct deadline_wheel wheel;
    struct prng prng;
    unsigned called_off = 0;

    (void)state;
    prng_init(&prng, 3);
    now_ms = 1000000;
    expired_count = 0;
    deadline_wheel_init(&wheel, now_ms);
    for (unsigned i = 0; i < COUNT; i++) {
        list_init(&deadlines[i].link);
        deadline_arm(&wheel, &deadlines[i], now_ms + prng_below(&prng, 30000));
        if (i % 3 == 0)
            deadline_arm(&wheel, &deadlines[i], now_ms + prng_below(&prng, 30000));
        if (i % 5 == 0) {
            deadline_disarm(&wheel, &deadlines[i]);
            called_off++;
        }
    }
    assert_int_equal(wheel.count, COUNT - called_off);
    for (unsigned i = 0; i < 31000 / DEADLINE_TICK_MS + 2; i++) {
        now_ms += DEADLINE_TICK_MS;
        deadline_wheel_turn(&wheel, now_ms, on_expired, NULL);
    }
    assert_int_equal(expired_count, COUNT - called_off);
    assert_int_equal(wheel.count, 0);
}

static void test_the_owner_sleeps_between_deadlines(void **state)
{
    static const uint64_t times_ms[] = {10, 5000, (uint64_t)DEADLINE_SLOTS * DEADLINE_TICK_MS + 10,
                                        20000};
    struct deadline deadlines[4];
    struct deadline_wheel wheel;
    unsigned wake_ups = 0;

    (void)state;
    deadline_wheel_init(&wheel, 0);
    for (unsigned i = 0; i < 4; i++) {
        list_init(&deadlines[i].link);
        assert_in_range(deadline_arm(&wheel, &deadlines[i], times_ms[i]) - times_ms[i], 1,
                        DEADLINE_TICK_MS);
    }
    for (; wheel.count > 0; wake_ups++) {
        now_ms = deadline_wheel_next_ms(&wheel);
        deadline_wheel_turn(&wheel, now_ms, on_expired, NULL);
    }
    assert_int_equal(wake_ups, 6); /* The wheel passes the last deadline twice before its time. */
}

static void note(void *context, struct deadline *deadline)
{
    (void)deadline;
    ++*(unsigned *)context;
}

/* The wheel stands still while nothing is on it, and a loop may be late. */
static void test_after_standing_still(void **state)
{
    struct deadline_wheel wheel;
    struct deadline deadline;
    unsigned count = 0;

    (void)state;
    list_init(&deadline.link);
    deadline_wheel_init(&wheel, 0);
    deadline_arm(&wheel, &deadline, 10000000);
    deadline_wheel_turn(&wheel, 9999999, note, &count);
    assert_int_equal(count, 0);
    deadline_wheel_turn(&wheel, 10000000 + DEADLINE_TICK_MS, note, &count);
    assert_int_equal(count, 1);
    deadline_arm(&wheel, &deadline, 5);
    deadline_wheel_turn(&wheel, 10000000 + 3 * DEADLINE_TICK_MS, note, &count);
    assert_int_equal(count, 2);
}

/* Half of the crowd is due, and the other half has the same slot one revolution later. */
static void test_a_crowded_slot_takes_many_calls(void **state)
{
    static struct deadline deadlines[COUNT];
    const uint64_t revolution_ms = (uint64_t)DEADLINE_SLOTS * DEADLINE_TICK_MS;
    struct deadline_wheel wheel;
    unsigned calls = 1;

    (void)state;
    expired_count = 0;
    deadline_wheel_init(&wheel, 0);
    for (unsigned i = 0; i < COUNT; i++) {
        list_init(&deadlines[i].link);
        deadline_arm(&wheel, &deadlines[i], 1000 + i % 2 * revolution_ms);
    }
    now_ms = 1000 + DEADLINE_TICK_MS;
    for (; deadline_wheel_turn_some(&wheel, now_ms, 10, on_expired, NULL); calls++) {
        assert_int_equal(expired_count, 5 * calls);
        deadline_disarm(&wheel, &deadlines[COUNT - 2]);
    }
    assert_int_equal(calls, COUNT / 10);
    assert_int_equal(expired_count, COUNT / 2 - 1);
    now_ms += revolution_ms;
    deadline_wheel_turn(&wheel, now_ms, on_expired, NULL);
    assert_int_equal(expired_count, COUNT - 1);
    assert_int_equal(wheel.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_come_in_time),
        cmocka_unit_test(test_a_crowded_slot_takes_many_calls),
        cmocka_unit_test(test_the_owner_sleeps_between_deadlines),
        cmocka_unit_test(test_after_standing_still),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
