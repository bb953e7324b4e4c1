/* SPDX-License-Identifier: MIT */
/* machines.h -- several state machines on one decided log.
 *
 * The first byte of a command selects its machine:
 *
 *     0x4b    the key-value store (machines/kv/command.h)
 *     0x4c    the ordered log (machines/log/log_command.h)
 *     0x42    broadcast (machines/broadcast/envelope.h)
 *
 * A machine receives only its own commands, including that byte. Another member may have more machines than this
 * one. A command for a machine that is missing here is only counted, and changes nothing.
 *
 * If all machines can save their states, they are saved as one stream of elements (state_stream.h). In version 1,
 * the heads of the elements have these bytes:
 *
 *     4       "DMCH"
 *     1       1: the version
 *
 *     for each machine, in the order of the bytes that select them:
 *       1     this byte, not 0
 *       4     size of the next portion; the body is the portion
 *       ...
 *       4     0: the machine's state ends
 *
 *     1       0: the end
 *     8       the checksum (state_stream.h)
 *
 * If a loaded state lacks one of this member's machines, that machine stays as it is, because the member that saved the
 * state had seen no command for it. A state with a machine that this member does not have is refused with VERSION.
 */
#ifndef DECREE_NODE_MACHINES_H
#define DECREE_NODE_MACHINES_H

#include <decree/node.h>

struct machines {
    struct decree_machine by_byte[256]; /* An entry is unused if its `apply` is NULL. */
    /* counts the commands whose first byte selects no machine */
    uint64_t unknown;
};

void machines_init(struct machines *machines);

/* From now on, commands whose first byte is `byte` go to `machine`. `byte` must not be 0. */
void machines_add(struct machines *machines, uint8_t byte, const struct decree_machine *machine);

/* Returns one machine that combines all added ones, for opening a node. `machines` is borrowed.
 * Its apply returns NULL for a command that no machine handles.
 *
 * At the end of a load, the machines switch to their new states one by one, in the order of
 * by_byte. If the first machine fails, nothing has changed. If a later one fails, some states
 * are old and some are new, and the node must not go on. So a machine should detect errors
 * earlier, in load_next.
 */
struct decree_machine machines_all(struct machines *machines);

/*
 * Returns true if the machine has all functions for saving and loading, or none. With only some, it
 * would crash at its first save or load.
 */
static inline bool machines_is_complete(const struct decree_machine *machine)
{
    bool saves = machine->save_begin != NULL;

    return saves == (machine->save_next != NULL) && saves == (machine->save_end != NULL) &&
           saves == (machine->load_begin != NULL) && saves == (machine->load_next != NULL) &&
           saves == (machine->load_end != NULL);
}

#define MACHINES_INCOMPLETE \
    "set all of save_begin, save_next, save_end, load_begin, load_next and load_end, or none"

#endif
