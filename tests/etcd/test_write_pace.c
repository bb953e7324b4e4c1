/* SPDX-License-Identifier: MIT */
/* test_write_pace.c -- writers that outrun the disk slow down, and never stop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "write_pace.h"

#define MS_NS UINT64_C(1000000)
#define RATE 1000000u

/* Every 5 ms for ten seconds, offers writes until one has to wait. Returns their number. */
static uint32_t flood(struct write_pace *pace, uint32_t size, uint64_t from_ms)
{
    uint32_t count = 0;

    for (uint64_t ms = from_ms; ms < from_ms + 10000; ms += 5)
        while (write_pace_admits(pace, RATE, size, ms * MS_NS))
            count++;
    return count;
}

static void a_flood_gets_the_rate_and_saves_nothing_in_a_pause(void **)
{
    struct write_pace pace = {0};

    assert_in_range(flood(&pace, 2000, 0), 4990, 5010);
    assert_in_range(flood(&pace, 2000, 60000), 4990, 5010);
}

static void a_write_of_any_size_holds_the_next_for_at_most_a_second(void **)
{
    struct write_pace pace = {0};

    assert_int_equal(flood(&pace, UINT32_MAX, 0), 10);
}

static void small_writes_pass_large_ones_but_keep_the_rate_too(void **)
{
    struct write_pace pace = {0};

    assert_true(write_pace_admits(&pace, RATE, 500000, 0));
    assert_false(write_pace_admits(&pace, RATE, 2000, MS_NS));
    assert_true(write_pace_admits(&pace, RATE, 500, MS_NS));
    assert_in_range(flood(&pace, 500, 1000), 21950, 22050);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_gets_the_rate_and_saves_nothing_in_a_pause),
        cmocka_unit_test(a_write_of_any_size_holds_the_next_for_at_most_a_second),
        cmocka_unit_test(small_writes_pass_large_ones_but_keep_the_rate_too),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
