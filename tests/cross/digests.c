/* SPDX-License-Identifier: MIT */
/* digests.c -- `digests N` prints the digests of the seeds 1 to N, for each kind of run. They are equal on all
 * machines. Unlike `decree sim` it needs no library but protobuf-c, so it builds for any processor. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim_choice.h"
#include "sim_etcd.h"

static bool print_run(const char *kind, const struct sim_choice *choice)
{
    struct sim_trace trace = {0};
    struct sim_options options;
    struct sim_result result;

    if (sim_choice_options(choice, &options) != NULL)
        return false;
    if (choice->etcd)
        sim_etcd_run(&options, &trace, &result);
    else
        sim_run(&options, NULL, &trace, &result);
    printf("%s--seed %" PRIu64 ": %016" PRIx64 " %s\n", kind, choice->seed, result.digest,
           result.verdict.failed ? result.verdict.text : "ok");
    return fflush(stdout) == 0 && !result.verdict.failed;
}

int main(int argc, char **argv)
{
    uint64_t last = argc == 2 ? strtoull(argv[1], NULL, 10) : 0;
    bool is_right = last > 0;

    for (uint64_t seed = 1; seed <= last; seed++) {
        is_right &= print_run("", &(struct sim_choice){.seed = seed});
        is_right &= print_run("--registers ",
                              &(struct sim_choice){.seed = seed, .registers = true});
        is_right &= print_run("--etcd ", &(struct sim_choice){.seed = seed, .etcd = true});
    }
    return is_right ? 0 : 1;
}
