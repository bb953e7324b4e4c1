/* SPDX-License-Identifier: MIT */
/* faults.h -- injects random faults during the first phase of a run, as the options allow.
 *
 * Each kind of fault occurs independently, at random intervals with the given mean, and heals by
 * itself. faults_end() heals everything at once, for the liveness phase.
 */
#ifndef DECREE_SIM_FAULTS_H
#define DECREE_SIM_FAULTS_H

#include "admin.h"
#include "second_run.h"
#include "sim_cluster.h"

struct faults {
    struct sim_cluster *cluster;
    struct prng prng;
    bool ended;
    uint64_t partitions;
    struct second_run second;
    struct admin admin; /* the operator; used only in runs with a roster */
};

/* Sets the network's delays and losses, and the disks' chances of failure. `cluster` is
 * borrowed. */
void faults_init(struct faults *faults, struct sim_cluster *cluster);

/* Schedules the first fault of each kind that the options enable, and sets the hooks that strike
 * right after a node's actions. With the option `roster`, it also starts the simulated operator. */
void faults_start(struct faults *faults);

/* Heals all faults of links and disks, and starts or thaws the nodes in `set`. Each other node is
 * crashed, frozen or cut off, at random. It stays so until a later call has it in the set. */
void faults_end(struct faults *faults, unsigned set);

#endif
