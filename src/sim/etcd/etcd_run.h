/* SPDX-License-Identifier: MIT */
/* etcd_run.h -- what the phases of a run of `decree sim --etcd` share. */
#ifndef DECREE_SIM_ETCD_RUN_H
#define DECREE_SIM_ETCD_RUN_H

#include "etcd_client.h"
#include "etcd_links.h"
#include "sim_run.h"

struct etcd_run {
    struct sim_run run;
    struct etcd_checks checks;
    struct etcd_members members;
    struct etcd_clients clients;
    struct etcd_links links;
    unsigned leader;
    bool is_probing;
    decree_slot probed; /* the slot in which the test command was decided; 0: not yet */
    uint64_t adopted;   /* changes of leader so far */
    /* The number of answers that each client had got when the cluster was healed. */
    uint64_t answers[ETCD_CLIENTS_MAX];
    struct etcd_offer {
        struct etcd_run *run;
        /* This numbers the call of etcd_run_takes_writes() that has offered the command. It is 0
         * if no command is pending. */
        uint64_t trial;
        /* The test command that etcd_run_takes_writes() has offered to each node. */
    } offers[SIM_NODES_MAX + 1];
    uint64_t trial, passed_trial;
    char expected[80]; /* This describes what the present phase waits for. */
};

/* Returns the time in which each phase must end. */
uint64_t etcd_run_limit_ns(const struct etcd_run *etcd);

/* Offers a command without an effect to each node in the bit mask `nodes`, again and again. Returns
 * true as soon as one is decided, and false if none is decided in within_ns. */
bool etcd_run_takes_writes(struct etcd_run *etcd, unsigned nodes, uint64_t within_ns);

/* Returns true if the member's store is damaged, or still waits for a repair. */
bool etcd_run_is_damaged(const struct etcd_member *member);

/*
 * These are the last phases, in etcd_replicas.c, etcd_recovery.c and drill.c. Before
 * each, all nodes must run and have applied the same commands.
 */
void etcd_run_lose_volumes(struct etcd_run *etcd);
void etcd_run_recovery(struct etcd_run *etcd);
void etcd_run_drill(struct etcd_run *etcd);

/* Makes the nodes without data join the cluster of the others, as with --auto-join. Here a node is
 * a simulated machine, and one without data runs no member until the cluster admits it. */
void etcd_run_rejoin(struct etcd_run *etcd);

/* `survivor` is the node on which `decree recover` has run. This checks that --auto-join would
 * start it now if, and only if, the disks of all other nodes have been wiped. */
void etcd_run_check_recovered_replica(struct etcd_run *etcd, unsigned survivor);

#endif
