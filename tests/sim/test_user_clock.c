/* SPDX-License-Identifier: MIT */
/* test_user_clock.c -- decree/sim.h runs a machine that uses the time under wrong clocks, and names each typical mistake. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/sim.h>

#include "lender.h"

struct plan {
    bool is_on_disk, upgrades, takes_requests;
    enum lender_flaw flaw;
    uint32_t without;
    uint64_t seeds;
};

static struct decree_sim_result result;

static size_t result_size(void *, const void *)
{
    return 0;
}

static int open_lender(void *context, struct decree_sim *sim, uint32_t,
                       struct decree_machine *ret_machine)
{
    const struct plan *plan = context;
    struct lender *lender = calloc(1, sizeof(*lender));

    lender->flaw = plan->flaw;
    lender->folder = plan->is_on_disk ? decree_sim_folder(sim) : NULL;
    if (plan->upgrades)
        lender->newest = decree_sim_is_old(sim) ? 1 : 2;
    *ret_machine = lender_machine(lender);
    ret_machine->result_size = plan->takes_requests ? result_size : NULL;
    return 0;
}

static void release(void *, void *state)
{
    free(state);
}

static size_t command(void *, struct decree_sim *sim, uint32_t, uint8_t *data, size_t)
{
    static const uint32_t durations_ms[] = {0, 30, 500, 60000, 86400000};
    struct loan_request request = {.thing = (uint32_t)decree_sim_random(sim, LENDER_THINGS)};

    request.duration_ms = durations_ms[decree_sim_random(sim, 5)];
    memcpy(data, &request, sizeof(request));
    return sizeof(request);
}

static int run(struct plan plan)
{
    struct decree_sim_options options = {.context = &plan,
                                         .open = open_lender,
                                         .close = release,
                                         .command = command,
                                         .seeds = plan.seeds,
                                         .without = plan.without,
                                         .requests = 60};

    return decree_sim_run(&options, &result);
}

static void expect_pass(struct plan plan)
{
    if (run(plan) != 0)
        fail_msg("%s", result.text);
    assert_true(result.wake_ups > result.seeds);
    assert_int_equal(result.wrong_clocks > 0, plan.without == 0);
}

static void expect_failure(struct plan plan, const char *text)
{
    plan.seeds = 20;
    assert_int_equal(run(plan), DECREE_CONFLICT);
    if (strstr(result.text, text) == NULL)
        fail_msg("%s", result.text);
}

static void a_sound_machine_passes(void **)
{
    expect_pass((struct plan){.seeds = 60});
    expect_pass((struct plan){.seeds = 15, .takes_requests = true});
    expect_pass((struct plan){.seeds = 3, .without = DECREE_SIM_CLOCKS});
}

static void a_sound_machine_on_disk_passes(void **)
{
    expect_pass((struct plan){.seeds = 8, .is_on_disk = true});
}

static void a_machine_begins_to_use_the_time_in_a_later_version(void **)
{
    expect_pass((struct plan){.seeds = 40, .upgrades = true});
    assert_true(result.switches > 0 && result.rollbacks > 0);
    expect_pass((struct plan){.seeds = 8, .upgrades = true, .is_on_disk = true});
    assert_true(result.switches > 0);
}

static void a_clock_of_its_own_is_found_in_the_first_seed(void **)
{
    expect_failure((struct plan){.flaw = LENDER_READS_ITS_CLOCK}, "a clock");
    assert_int_equal(result.seed, 1);
}

static void a_forgotten_wake_up_is_found(void **)
{
    expect_failure((struct plan){.flaw = LENDER_FORGETS_WAKE_UP}, "does not rebuild");
    expect_failure((struct plan){.flaw = LENDER_FORGETS_WAKE_UP, .is_on_disk = true},
                   "does not rebuild");
}

static void endless_wake_ups_are_found(void **)
{
    expect_failure((struct plan){.flaw = LENDER_KEEPS_WHAT_IS_DUE}, "wake-ups for ever");
}

static void a_wake_up_under_an_old_version_is_found(void **)
{
    expect_failure((struct plan){.flaw = LENDER_WAKES_TOO_SOON, .upgrades = true},
                   "first_with_time");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_machine_passes),
        cmocka_unit_test(a_sound_machine_on_disk_passes),
        cmocka_unit_test(a_machine_begins_to_use_the_time_in_a_later_version),
        cmocka_unit_test(a_clock_of_its_own_is_found_in_the_first_seed),
        cmocka_unit_test(a_forgotten_wake_up_is_found),
        cmocka_unit_test(endless_wake_ups_are_found),
        cmocka_unit_test(a_wake_up_under_an_old_version_is_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
