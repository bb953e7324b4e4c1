/* SPDX-License-Identifier: MIT */
/* engine_machine.h -- an engine whose machine is on disk (decree/disk.h); applier.h says how that works.
 *
 * Such an engine has engine_config.disk in place of machine and exchange. It needs a roster, and a journal that keeps
 * checkpoints. engine_open() opens the machine, and engine_close() closes it. engine_applied() counts the commands that
 * wait for the machine too. Completions come when the machine has applied their commands, and is at rest.
 */
#ifndef DECREE_MEMBER_ENGINE_MACHINE_H
#define DECREE_MEMBER_ENGINE_MACHINE_H

#include "engine_types.h"

struct engine;

/* Copies a program's struct, and checks it. sentence has SENTENCE_BYTES. Errors: INVALID. */
int engine_copy_machine(struct decree_disk_machine *ret_machine,
                        const struct decree_disk_machine *given, char *sentence);

/* Returns what has ended the machine, before the start too; else the subject of the last ENGINE_EVENT_MACHINE. Its kind is
 * 0 if there is nothing, as with all machines in memory. */
const struct machine_trouble *engine_machine_trouble(const struct engine *engine);

/* Returns true while the machine waits for a peer's state, although the log may lack no slot. */
bool engine_lacks_state(const struct engine *engine);

#endif
