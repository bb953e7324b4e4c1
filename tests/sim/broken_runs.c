/* SPDX-License-Identifier: MIT */
/* broken_runs.c -- wraps sim_run(), so that some seeds fail an assertion, crash or hang after
 * their run. */
#include <assert.h>
#include <signal.h>

#include "sim_run.h"

#define SEED_ASSERTION 1001u
#define SEED_CRASH 1003u
#define SEED_HANG 1005u

void real_sim_run(const struct sim_options *options, const struct sim_scenario *scenario,
                  struct sim_trace *trace, struct sim_result *ret_result) __asm__("__real_sim_run");
void broken_sim_run(const struct sim_options *options, const struct sim_scenario *scenario,
                    struct sim_trace *trace,
                    struct sim_result *ret_result) __asm__("__wrap_sim_run");

__attribute__((used)) void broken_sim_run(const struct sim_options *options,
                                          const struct sim_scenario *scenario,
                                          struct sim_trace *trace, struct sim_result *ret_result)
{
    volatile bool hangs = options->seed == SEED_HANG;

    real_sim_run(options, scenario, trace, ret_result);
    assert(options->seed != SEED_ASSERTION);
    if (options->seed == SEED_CRASH)
        (void)raise(SIGSEGV);
    while (hangs)
        continue;
}
