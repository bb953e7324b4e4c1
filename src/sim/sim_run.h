/* SPDX-License-Identifier: MIT */
/* sim_run.h -- one run: a simulated cluster with clients of its log and of its registers, faults
 * and checkers, from a seed or a scenario. A run from a seed has three phases, in this order:
 *
 *     safety       all faults happen
 *     liveness     a quorum is healthy, and must make progress
 *     judgement    all nodes restart, and must have everything that was acknowledged; every
 *                  register is read once more
 */
#ifndef DECREE_SIM_RUN_H
#define DECREE_SIM_RUN_H

#include "faults.h"
#include "liveness.h"
#include "register_liveness.h"
#include "workload.h"

struct sim_run {
    struct sim_options options;
    struct world world;
    struct verdict verdict;
    struct sim_trace *trace;
    struct sim_cluster cluster;
    struct workload workload;
    struct register_clients registers;
    struct faults faults;
};

struct sim_result {
    struct verdict verdict;
    uint64_t digest; /* a checksum of the run, which is equal for equal runs */
    uint64_t events, virtual_ns, packets, crashes, partitions, disk_errors, transfers,
        unfit_programs;
    /* How many operations the clients have begun, and how many were acknowledged. */
    uint64_t operations, acknowledged;
    uint64_t slots, leaders; /* These count the log's decided slots, and its changes of leader. */
    /* `versions` counts the versions of registers that the clients have seen. `ballots` counts the
     * ballots that nodes have begun for registers. */
    uint64_t versions, ballots;
    /* A "run" is a batch of a register's versions that are proposed together. `runs` counts
     * those with a node's own values. runs_completed counts those in which a node, after phase
     * 1, proposes the values of another node. */
    uint64_t runs, runs_completed;
    struct sim_member_counts members;
    /* longest_wait_ns and longest_gap_ns are copied from the registers' clients; see
     * register_clients.h. A scenario compares them with retry_ns, the retransmission interval. */
    uint64_t longest_wait_ns, longest_gap_ns, retry_ns;
};

struct sim_scenario {
    const char *name, *text;
    /* Adapts the options, which begin as those of sim_options_calm(), to the scenario. */
    void (*prepare)(struct sim_options *options);
    /* Plays the scenario, and may fail run->verdict. If it stops the world, the final checks are
     * skipped. */
    void (*script)(struct sim_run *run);
};

/* Returns the table of scenarios, which ends with a NULL name. */
const struct sim_scenario *sim_scenarios(void);

/* Returns the scenario with this name, or NULL. */
const struct sim_scenario *sim_scenario_find(const char *name);

/* Returns the scenario "killed_in_turn", which tests the registers. It is not among those of
 * sim_scenarios(). */
const struct sim_scenario *sim_register_scenario(void);

/*
 * Makes one run with random faults, or with the scenario if that is not NULL. The options must pass
 * sim_options_check(). `trace` is borrowed.
 */
void sim_run(const struct sim_options *options, const struct sim_scenario *scenario,
             struct sim_trace *trace, struct sim_result *ret_result);

/* These are the steps of sim_run(). They serve `decree lab`, which shows a simulation in the
 * browser, and the scripts of scenarios that need a second cluster. */
void sim_run_open(struct sim_run *run, const struct sim_options *options, struct sim_trace *trace);
void sim_run_play(struct sim_run *run, const struct sim_scenario *scenario);
void sim_run_result(const struct sim_run *run, struct sim_result *ret_result);
void sim_run_close(struct sim_run *run);

/* Lets this much virtual time pass, for scripts. */
void sim_run_for(struct sim_run *run, uint64_t ns);

/* Heals all faults, and runs until all nodes are voters and no change of members is pending. */
void sim_run_restore_roster(struct sim_run *run);

/* Fails the run with this text unless the condition holds. Scripts use it. */
__attribute__((format(printf, 3, 4))) void sim_run_expect(struct sim_run *run, bool condition,
                                                          const char *format, ...);

#endif
