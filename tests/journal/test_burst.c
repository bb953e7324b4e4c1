/* SPDX-License-Identifier: MIT */
/* test_burst.c -- tests how long a burst of writes delays a checkpoint that is due, under
 * several kinds of load. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "checkpoint_policy.h"

#define MIB (UINT64_C(1) << 20)
#define TICK_NS UINT64_C(10000000)
#define DUE (64 * MIB)

struct load {
    struct burst burst;
    struct burst_sizes sizes;
    uint64_t now_ns;
};

static struct load load_when_due(void)
{
    return (struct load){
        .sizes = {.checkpoint = 100 * MIB, .grown = DUE + 1, .state = 100 * MIB + DUE, .due = DUE}};
}

/* Lets the journal and the state grow by these amounts in each tick. Returns the number of ticks
 * for which the checkpoint is delayed. */
static unsigned run(struct load *load, uint64_t journal_bytes, uint64_t state_bytes,
                    unsigned ticks_max)
{
    unsigned ticks = 0;

    while (ticks < ticks_max && burst_holds_checkpoint(&load->burst, &load->sizes, load->now_ns)) {
        load->sizes.grown += journal_bytes;
        load->sizes.state += state_bytes;
        load->now_ns += TICK_NS;
        ticks++;
    }
    return ticks;
}

static void test_it_begins_soon_after_a_bulk_load(void **)
{
    struct load load = load_when_due();

    assert_int_equal(run(&load, MIB, MIB, 310), 310);
    assert_in_range(run(&load, 0, 0, 1000), 1, 2 * BURST_CHECK_NS / TICK_NS);
}

static void test_a_steady_load_delays_it_by_one_check(void **)
{
    struct load load = load_when_due();

    assert_int_equal(run(&load, MIB / 20, MIB / 20, 1000), BURST_CHECK_NS / TICK_NS);
}

static void test_an_endless_burst_cannot_make_a_restart_longer_and_longer(void **)
{
    struct load load = load_when_due();

    assert_true(run(&load, MIB, MIB, 1000) < 1000);
    assert_in_range(load.sizes.grown, BURST_GROWN_BYTES_MAX, BURST_GROWN_BYTES_MAX + MIB);
}

static void test_it_begins_as_soon_as_it_frees_space(void **)
{
    struct load load = load_when_due();

    assert_int_equal(run(&load, MIB, 0, 1000), DUE / MIB);
}

static void test_a_state_of_unknown_size_never_waits(void **)
{
    struct load load = load_when_due();

    load.sizes.state = 0;
    assert_int_equal(run(&load, MIB, 0, 1000), 0);
}

static void test_a_burst_is_noticed_at_once_and_its_end_after_a_check(void **)
{
    struct burst burst = {.goes_on = false};
    uint64_t now_ns = 0, bytes = 0;

    for (unsigned i = 0; i < 100; i++)
        assert_false(burst_goes_on(&burst, bytes += MIB / 20, now_ns += TICK_NS));
    assert_true(burst_goes_on(&burst, bytes += 2 * MIB, now_ns += TICK_NS));
    assert_true(burst_goes_on(&burst, bytes, now_ns + BURST_CHECK_NS - 1));
    assert_false(burst_goes_on(&burst, bytes, now_ns + BURST_CHECK_NS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_burst_is_noticed_at_once_and_its_end_after_a_check),
        cmocka_unit_test(test_it_begins_soon_after_a_bulk_load),
        cmocka_unit_test(test_a_steady_load_delays_it_by_one_check),
        cmocka_unit_test(test_an_endless_burst_cannot_make_a_restart_longer_and_longer),
        cmocka_unit_test(test_it_begins_as_soon_as_it_frees_space),
        cmocka_unit_test(test_a_state_of_unknown_size_never_waits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
