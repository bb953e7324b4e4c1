/* SPDX-License-Identifier: MIT */
/* engine_machine.h -- the engine's functions for a machine on disk (decree/disk.h), and for
 * versions (decree/machine.h).
 *
 * To use a machine on disk (applier.h), set engine_config.disk in place of `machine` and
 * `exchange`. The engine then needs a roster, and a journal that keeps checkpoints.
 * engine_open() opens the machine, and engine_close() closes it.
 *
 * engine_applied() includes the commands that are still queued for the machine. A proposal's
 * completion is called after the machine has applied its command, and while no call of the
 * machine is running.
 */
#ifndef DECREE_MEMBER_ENGINE_MACHINE_H
#define DECREE_MEMBER_ENGINE_MACHINE_H

#include "engine_types.h"

struct engine;

/* Checks the struct with which a program describes its machine. After an error, `error_text` has
 * the reason; it needs room for SENTENCE_BYTES. Errors: INVALID. */
[[nodiscard]] int engine_check_machine(const struct decree_machine *machine, char *error_text);

/* Returns the error that has ended the machine, even before engine_start(). If there is none, it
 * returns the problem that the last ENGINE_EVENT_MACHINE has reported. The kind is 0 if there was
 * no problem. */
const struct machine_trouble *engine_machine_trouble(const struct engine *engine);

/* After a failed load, returns the name of the function of a machine in memory that has returned the
 * error. Returns NULL if the load had another cause to fail. */
const char *engine_failed_load(const struct engine *engine);

/* Returns once how many commands the start could not check (replay_check.h), and otherwise 0. */
uint64_t engine_take_unchecked(struct engine *engine);

/* Returns true while the machine waits for a peer's state, although the log may lack no slot. */
bool engine_lacks_state(const struct engine *engine);

/* Returns the command that this node has voted for in an unapplied slot. Returns NULL if there is
 * no vote, or if it is for a no-op or a change of members. The command is borrowed until the
 * engine's next step. */
const struct decree_value *engine_voted_command(const struct engine *engine, decree_slot slot);

/* Returns the version of the machine that is in force at the applied slot. */
uint32_t engine_version(const struct engine *engine);

/* Returns the versions of the machine that a member can run. Both numbers are 0 if this node does
 * not hear from the member. */
struct version_range engine_member_versions(const struct engine *engine, decree_node_id member);

/* Asks the engine to switch the machine to `version`, unless that is 0. `is_awaited` says that the
 * owner waits for a switch or a checkpoint. The engine does not count as idle meanwhile. */
void engine_await(struct engine *engine, uint32_t version, bool is_awaited);

struct engine_switch engine_switch_progress(const struct engine *engine, uint32_t version);

/* Asks for a checkpoint that includes all slots applied so far. Errors: REFUSED if the machine or
 * the journal cannot save, or if the state is suspect (replay_check.h). */
[[nodiscard]] int engine_save(struct engine *engine, uint64_t *ret_ticket);

/* Returns true once the requested checkpoint is durable. `ticket` comes from engine_save(). */
bool engine_has_saved(const struct engine *engine, uint64_t ticket);

/* The save before a close. It is all zero at first. */
struct last_save {
    enum { LAST_SAVE_NEEDLESS = 1, LAST_SAVE_RUNS, LAST_SAVE_DONE, LAST_SAVE_FAILED } state;
    uint64_t ticket;
    /* The saver's counts at the last call, and when `slices` has last changed. */
    uint64_t slices, abandoned, moved_ns;
};

/* The first call asks for a checkpoint if the state has changed since the last one, and can be saved without waiting for a
 * peer. Later calls follow it. The owner runs turns while the state is LAST_SAVE_RUNS. now_ns may be of any steady clock.
 *
 * A machine on disk is only synced, by engine_close(). Its files are its saved state, and a checkpoint would delete commands
 * from which they can be rebuilt. */
void engine_save_last(struct engine *engine, struct last_save *save, uint64_t now_ns);

#endif
