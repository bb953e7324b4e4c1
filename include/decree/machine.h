/* SPDX-License-Identifier: MIT */
/* machine.h -- changes the code of a state machine while its cluster runs, and saves its state on request.
 *
 * A start applies old commands again, and during a rolling upgrade the members run different programs. So a program
 * must never change what apply does. It adds a version instead, and keeps the old one:
 *
 *     static void bank_enter(void *bank, uint32_t version) { ((struct bank *)bank)->version = version; }
 *     ... in apply: if (bank->version >= 2) charge_fee(bank); ...
 *
 *     options.machine.versions = (struct decree_machine_versions){.newest = 2, .enter = bank_enter, .convert = bank_convert};
 *     decree_node_open(&node, &options, NULL);
 *     ... when all members run this program, and it has proved itself: ...
 *     decree_node_switch_wait(node, 2, 10000, NULL);
 *
 * One version is in force at each slot. Each command is applied under the version of its slot, at every member and in
 * every replay. A machine that names no versions has version 1. node.h has
 * struct decree_machine_versions.
 *
 * Until the switch, every member can go back to the old program. So under version 1 the new program must do what the
 * old one does: it applies commands alike, also those that it would refuse, saves bytes that the old one can load, and
 * has the same digest; a node with a digest notices a mistake in that. After the switch there is no
 * way back, because versions only rise.
 *
 * A member whose program cannot run the version in force changes no data. Its open fails with VERSION, or it ends
 * with DECREE_FATE_UNFIT before its machine gets a command or a state of that version.
 * The error text of the open, or the text from decree_node_fate(), names the remedy. Groups (groups.h) are an exception
 * to "changes no data": decree_groups_open() may still move a group's records from the journal that all groups share
 * into the group's own files.
 *
 * All this holds for the machines of node.h and disk.h, and for each group of groups.h by itself. sim.h tests it.
 */
#ifndef DECREE_MACHINE_H
#define DECREE_MACHINE_H

#include <decree/disk.h>
#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns the version in force at the last slot that this node has applied. A node that is behind may still return an
 * earlier one than its peers. Any thread may call this. */
uint32_t decree_node_machine_version(struct decree_node *node);

/* Returns the newest version that a member's program can run, or 0 if this node has not heard that member lately. Any thread
 * may call this. */
uint32_t decree_node_member_version(struct decree_node *node, decree_node_id member);

/* Called once, on the loop thread. text explains an error, and is valid during the call. */
typedef void decree_machine_done(void *argument, int error, const char *text);

/* Switches the cluster to a version; 0 stands for the newest one of this program. Call it at any member. The switch
 * waits until all members, including learners, are running and support that version. Each member then records its
 * agreement on disk, and from then on refuses to open with a program that lacks the version. If a member does not
 * agree within a few election timeouts, the others withdraw their agreement. done gets:
 *
 *   0         this version or a later one is in force at this node, for all commands that are proposed from now on
 *   REFUSED   the time is up, and nothing has changed; text names a member that is silent or cannot run the version
 *   LOST      the time is up during the switch, or the node has ended or closes; the switch may still happen. A member
 *             that has stopped after it agreed must run the new program once more before it can go back to the old one
 *
 * Any thread may call this. If it returns an error, done is not called. Errors: INVALID if this program cannot run the
 * version; FULL, CLOSED, NOMEM.
 */
int decree_node_switch(struct decree_node *node, uint32_t version, uint64_t timeout_ms,
                       decree_machine_done *done, void *argument);

/* Saves this node's state now, instead of when the journal has grown. A machine on disk is synced instead. The machine
 * need not have versions. Other members are not affected; after a switch, all members save by themselves. done gets:
 *
 *   0         the commands that this node had applied before this call are never replayed at a start
 *   REFUSED   the node has no data_dir, or its machine has no save functions
 *   LOST      the time is up, or the node has ended or closes. Note that the first save in a cluster waits until
 *             the node knows that all members can load a state
 *
 * Any thread may call this. If it returns an error, done is not called. Errors: FULL, CLOSED, NOMEM.
 */
int decree_node_save(struct decree_node *node, uint64_t timeout_ms, decree_machine_done *done,
                     void *argument);

/* These work like decree_node_switch() and decree_node_save(), but wait for the outcome. After an
 * error ret_error_text, unless it is NULL, receives a sentence that the caller frees with free().
 * Errors: those of the two functions; MISUSE on the loop thread. */
int decree_node_switch_wait(struct decree_node *node, uint32_t version, uint64_t timeout_ms,
                            char **ret_error_text);
int decree_node_save_wait(struct decree_node *node, uint64_t timeout_ms, char **ret_error_text);

#ifdef __cplusplus
}
#endif

#endif
