/* SPDX-License-Identifier: MIT */
/* test_user_versions.c -- decree/sim.h upgrades and rolls back a sound machine, and names each typical mistake. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include <decree/sim.h>

#include "purse.h"

struct plan {
    bool is_on_disk, switches_by_itself;
    /* If old_newest is 0, the old program names no versions. */
    uint32_t oldest, old_newest, newest;
    enum purse_flaw flaw; /* the flaw of the new program */
    uint64_t seed, seeds;
};

static struct decree_sim_result result;

static uint64_t digest(void *state)
{
    return 2 * ((struct purse *)state)->sum + 1;
}

static int open_purse(void *context, struct decree_sim *sim, uint32_t,
                      struct decree_machine *ret_machine)
{
    const struct plan *plan = context;
    struct purse *purse = calloc(1, sizeof(*purse));
    bool is_old = decree_sim_is_old(sim);

    purse->folder = plan->is_on_disk ? decree_sim_folder(sim) : NULL;
    purse->newest = is_old ? plan->old_newest : plan->newest;
    purse->flaw = is_old ? PURSE_SOUND : plan->flaw;
    *ret_machine = plan->is_on_disk
                       ? (struct decree_machine){.context = purse, .disk = &purse_on_disk}
                       : purse_in_memory(purse);
    ret_machine->digest = digest;
    if (purse->newest != 0) {
        ret_machine->versions = purse_versions;
        ret_machine->versions.oldest = plan->oldest;
        ret_machine->versions.newest = purse->newest;
        ret_machine->versions.switches_by_itself = plan->switches_by_itself && !is_old;
    }
    return 0;
}

static void release(void *, void *state)
{
    free(state);
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    (void)context, (void)client, (void)size;
    data[0] = (uint8_t)decree_sim_random(sim, 256);
    return 1;
}

static int run(struct plan plan)
{
    struct decree_sim_options options = {.context = &plan,
                                         .open = open_purse,
                                         .close = release,
                                         .command = command,
                                         .query = command,

                                         .seed = plan.seed,
                                         .seeds = plan.seeds,
                                         .requests = 100,
                                         .command_bytes_max = 16};

    return decree_sim_run(&options, &result);
}

static void expect_pass(struct plan plan)
{
    if (run(plan) != 0)
        fail_msg("%s", result.text);
    puts(result.text);
    assert_true(result.switches >= result.seeds * 9 / 10 && result.rollbacks > 0 &&
                result.refusals > 0);
}

static void a_sound_machine_passes_in_memory(void **)
{
    expect_pass((struct plan){.newest = 2, .seed = 1, .seeds = 24});
    /* In run 68, a member that has agreed to the switch is started with the old program. */
    expect_pass((struct plan){.newest = 2, .seed = 65, .seeds = 4});
}

static void a_sound_machine_passes_on_disk(void **)
{
    expect_pass((struct plan){.is_on_disk = true, .newest = 2, .seed = 101, .seeds = 12});
}

static void a_sound_machine_without_version_1_switches_by_itself(void **)
{
    struct plan plan = {.switches_by_itself = true,
                        .oldest = 2,
                        .old_newest = 3,
                        .newest = 5,
                        .seed = 201,
                        .seeds = 8};

    expect_pass(plan);
    plan.seed = 1004; /* in run 1007, a member joins before the first switch */
    plan.is_on_disk = true;
    expect_pass(plan);
    plan.is_on_disk = false;
    plan.seeds = 4;
    expect_pass(plan);
}

static void one_program_also_plays_the_old_one(void **)
{
    expect_pass((struct plan){.old_newest = 2, .newest = 2, .seed = 1, .seeds = 8});
}

static void each_mistake_is_named(void **)
{
    static const struct {
        enum purse_flaw flaw;
        bool is_on_disk;
        const char *words;
    } cases[] = {{PURSE_APPLIES_AS_NEWEST, false, "exactly as the old one does"},
                 {PURSE_SAVES_AS_NEWEST, false, "likely cause"},
                 {PURSE_LOADS_AS_PRESENT, false, "disagree about the format"},
                 {PURSE_CONVERTS_BY_ADDRESS, false, "convert is not deterministic"},
                 {PURSE_CONVERTS_IN_TWO_STEPS, true, "one atomic step"},
                 {PURSE_CANNOT_CONVERT, true, "convert returns -3"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (run((struct plan){.is_on_disk = cases[i].is_on_disk,
                              .newest = 2,
                              .flaw = cases[i].flaw,
                              .seeds = 40}) != DECREE_CONFLICT ||
            strstr(result.text, cases[i].words) == NULL)
            fail_msg("flaw %d: %s", cases[i].flaw, result.text);
}

static void programs_without_a_common_beginning_are_refused(void **)
{
    assert_int_equal(run((struct plan){.oldest = 2, .newest = 3}), DECREE_CONFLICT);
    assert_non_null(strstr(result.text, "the same oldest"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_machine_passes_in_memory),
        cmocka_unit_test(a_sound_machine_passes_on_disk),
        cmocka_unit_test(a_sound_machine_without_version_1_switches_by_itself),
        cmocka_unit_test(one_program_also_plays_the_old_one),
        cmocka_unit_test(each_mistake_is_named),
        cmocka_unit_test(programs_without_a_common_beginning_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
