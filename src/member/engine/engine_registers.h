/* SPDX-License-Identifier: MIT */
/* engine_registers.h -- the registers of an engine: a second core, stepped and taken in the same
 * turns, over the same journal, transport and clock.
 *
 * Only the files of the engine include it. If an engine has no registers its pointer is NULL, and
 * these functions do nothing.
 */
#ifndef DECREE_NODE_ENGINE_REGISTERS_H
#define DECREE_NODE_ENGINE_REGISTERS_H

#include "engine.h"
#include "engine_members.h"
#include "roster.h"

struct engine_registers;

/* Errors: as decree_registers_open(). */
int engine_registers_open(struct engine_registers **ret_registers,
                          const struct decree_registers_config *config);

/* Completes open requests with LOST and frees the registers. NULL is allowed. */
void engine_registers_close(struct engine_registers *registers);

/* Restores a record of an earlier run. Errors: CORRUPT, NOMEM. */
int engine_registers_restore(struct engine *engine, struct decree_value *value);

void engine_registers_start(struct engine *engine);

/* The journal was cut: its first records may refer to deleted ones. */
void engine_registers_cut(struct engine *engine);

/* Appends all records again that outlive a cut, in slices. Returns false if memory runs out. */
bool engine_registers_rewrite(struct engine *engine);
bool engine_registers_is_rewriting(const struct engine *engine);
uint64_t engine_registers_kept_bytes(const struct engine *engine); /* about their size */

/* Returns true if a turn has something to do now; and the time when it will have. */
bool engine_registers_due(const struct engine *engine);
uint64_t engine_registers_wake_at(const struct engine *engine);

/* The parts of a turn, in this order:
 *   step_due   steps the core with the progress of the journal and the clock
 *   take       takes the effects; none if nothing is due
 *   append     gives the records to the journal; returns true if the caller must sync them
 *   send       gives messages to the transport; returns true if the caller must flush it
 *   answer     completes requests and calls */
void engine_registers_step_due(struct engine *engine);
void engine_registers_take(struct engine *engine, struct decree_register_effects *ret_effects);
bool engine_registers_append(struct engine *engine, const struct decree_register_effects *effects);
bool engine_registers_send(struct engine *engine, const struct decree_register_effects *effects);
void engine_registers_answer(struct engine *engine, const struct decree_register_effects *effects);

/* A message of a peer. */
void engine_registers_on_message(struct engine *engine,
                                 const struct decree_register_message *message);

/* See register_members.h. Without registers, all that could be waited for is true. repair begins the repair,
 * and returns true when it is complete. While the roster is NULL, requests wait. */
void engine_registers_set_members(struct engine *engine, const struct roster *roster);
bool engine_registers_have_moved(const struct engine *engine);
void engine_registers_doubt(struct engine *engine, uint64_t incarnation);
int engine_registers_salvage(struct engine *engine, struct decree_value *value);
bool engine_registers_are_salvaged(const struct engine *engine);
bool engine_registers_repair(struct engine *engine);
void engine_registers_end_doubt(struct engine *engine);
uint64_t engine_registers_incarnation(const struct engine *engine);

/* As in register/register_numbers.h. */
void engine_registers_skip_numbers(struct engine *engine, uint64_t sequences, uint64_t requests);
void engine_registers_mask_ballots(struct engine *engine, uint64_t mask);

/* The core was stepped directly, so a take is due. */
void engine_registers_note_step(struct engine *engine);

/* engine_catch_up.c, for an engine with members: sends the notes that are due; takes in a message that looks
 * like a greeting, and returns false if it is no note of the registers; adds the registers to a progress. */
void engine_catch_up_turn(struct engine *engine);
bool engine_catch_up_receive(struct engine *engine, const struct decree_message *message);
struct engine_progress engine_catch_up_progress(const struct engine *engine, decree_node_id member,
                                                struct engine_progress progress);

/* The number of requests and calls that are not complete. */
uint32_t engine_registers_open_count(const struct engine *engine);

#endif
