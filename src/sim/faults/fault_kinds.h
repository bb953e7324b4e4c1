/* SPDX-License-Identifier: MIT */
/* fault_kinds.h -- one function for each kind of fault, for the table in faults.c; only the files of
 * the faults include it. Each fault heals by itself after a random time.
 */
#ifndef DECREE_SIM_FAULT_KINDS_H
#define DECREE_SIM_FAULT_KINDS_H

#include "faults.h"

/* Returns a random time with this mean, at most twice the mean. */
uint64_t faults_time(struct faults *faults, uint64_t mean_ns);

uint64_t faults_now(const struct faults *faults);

/* Returns a random node, the leader more often than others. */
struct sim_node *faults_pick_node(struct faults *faults);

/* Nodes (fault_nodes.c). */
void fault_crash(struct faults *faults);
void fault_blink(struct faults *faults); /* a very short crash, sometimes two in a row */
void fault_power(struct faults *faults); /* all nodes lose power */
void fault_pause(struct faults *faults);
void fault_hand_over(struct faults *faults); /* no fault, but an operator's request */

/* Ends the node's process, and starts it again after a random time with this mean. */
void faults_crash_node(struct faults *faults, struct sim_node *node, uint64_t mean_ns);

/* With a roster (fault_changes.c, fault_folders.c, fault_copies.c). */
void fault_change(struct faults *faults); /* an operator's request */
void fault_wipe(struct faults *faults);
void fault_damage(struct faults *faults);
void fault_old_copy(struct faults *faults); /* copies a disk, or puts its copy back */
void fault_diverge(struct faults *faults);  /* fault_states.c */

/* Members (fault_members.c). */
void fault_members(
    struct faults *faults); /* another request: some members vote, the others learn */

/* Makes crashes and cuts follow from what nodes do: promises, and a new leader. */
void faults_watch_nodes(struct faults *faults);

/* Disks (fault_disks.c). */
void fault_stall(struct faults *faults);
void fault_disk_full(struct faults *faults);

/* The disk of this node is full for a random time. */
void faults_fill_disk(struct faults *faults, struct sim_node *node);

/* Sets the chances that a call of a disk fails: those of the options, or none. */
void faults_set_disks(struct faults *faults, bool calm);

/* Links (fault_links.c). */
void fault_partition(struct faults *faults);
void fault_clog(struct faults *faults); /* one direction of one link is silent */

/* Ends the current partition, and cuts this node off. */
void faults_isolate(struct faults *faults, const struct sim_node *node);

/* The same for this node together with another one, for a random time. */
void faults_isolate_pair(struct faults *faults, const struct sim_node *node);

#endif
