/* SPDX-License-Identifier: MIT */
/* test_compaction_pace.c -- tests how much of the loop's time a compaction gets while clients
 * write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "compaction_pace.h"

#define SECOND_NS UINT64_C(1000000000)
#define SLICE_NS UINT64_C(500000)
#define STEP_NS UINT64_C(10000)

struct paced_loop {
    struct compaction_pace pace;
    uint64_t now_ns, written_bytes;
};

/* Simulates one second, and returns the percentage of it that the compaction has worked. */
static uint64_t percent_of_a_second(struct paced_loop *loop, int64_t revision,
                                    uint64_t bytes_per_second)
{
    uint64_t end_ns = loop->now_ns + SECOND_NS, worked_ns = 0;

    while (loop->now_ns < end_ns) {
        uint64_t began_ns = loop->now_ns;

        if (compaction_pace_rest_ns(&loop->pace, revision, loop->written_bytes, began_ns) > 0) {
            loop->now_ns += STEP_NS;
        } else {
            loop->now_ns += SLICE_NS;
            worked_ns += SLICE_NS;
            compaction_pace_note_slice(&loop->pace, began_ns, loop->now_ns);
        }
        loop->written_bytes += bytes_per_second * (loop->now_ns - began_ns) / SECOND_NS;
    }
    return worked_ns * 100 / SECOND_NS;
}

static void it_rests_only_while_clients_write(void **)
{
    struct paced_loop loop = {.now_ns = SECOND_NS};

    assert_int_equal(percent_of_a_second(&loop, 7, 0), 100);
    assert_in_range(percent_of_a_second(&loop, 7, 1000000), 16, 18);
    assert_in_range(percent_of_a_second(&loop, 7, 0), 98, 100);
}

static void it_keeps_up_with_a_bulk_load(void **)
{
    struct paced_loop loop = {.now_ns = SECOND_NS};

    assert_in_range(percent_of_a_second(&loop, 7, 100000000), 33, 40);
}

static void it_hurries_when_later_compactions_overtake_it(void **)
{
    struct paced_loop loop = {.now_ns = SECOND_NS};

    assert_in_range(percent_of_a_second(&loop, 7, 1000000), 16, 18);
    assert_in_range(percent_of_a_second(&loop, 8, 1000000), 32, 35);
    assert_in_range(percent_of_a_second(&loop, 9, 1000000), 49, 52);
    for (int64_t revision = 10; revision < 50; revision++)
        assert_in_range(percent_of_a_second(&loop, revision, 1000000), 99, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_rests_only_while_clients_write),
        cmocka_unit_test(it_keeps_up_with_a_bulk_load),
        cmocka_unit_test(it_hurries_when_later_compactions_overtake_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
