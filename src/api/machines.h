/* SPDX-License-Identifier: MIT */
/* machines.h -- several state machines on one decided log.
 *
 *     decided command --> its first byte --> the machine of that byte
 *
 * The first byte of a command names its machine: 0x4b the key-value store (machines/kv/command.h), 0x4c the
 * ordered log (machines/log/log_command.h), 0x42 broadcast (machines/broadcast/envelope.h). A machine receives only its
 * own commands, with that byte. A command of a machine that this member does not have changes nothing
 * and is counted: it comes from a member with more machines.
 *
 * If all machines can save their states, they are saved as one. Version 1 is a stream of elements
 * (state_stream.h), which have these heads:
 *
 *     4       "DMCH"
 *     1       1: the version
 *
 *     for each machine, in the order of the bytes that name them:
 *       1     this byte, not 0
 *       4     size of the next portion; the body is the portion
 *       ...
 *       4     0: the machine's state ends
 *
 *     1       0: the end
 *     8       the checksum (state_stream.h)
 *
 * A machine that a state does not name keeps its own state: the member that saved it had seen no command for it.
 * A state with a machine that this member does not have is refused with VERSION.
 */
#ifndef DECREE_NODE_MACHINES_H
#define DECREE_NODE_MACHINES_H

#include <decree/node.h>

struct machines {
    struct decree_machine by_byte[256]; /* An entry is unused if its `apply` is NULL. */
    uint64_t unknown;                   /* counts the commands without a machine */
};

void machines_init(struct machines *machines);

/* Commands that begin with this byte, which is not 0, go to machine from now on. */
void machines_add(struct machines *machines, uint8_t byte, const struct decree_machine *machine);

/* Returns one machine that combines all added ones, for opening a node. machines is borrowed. A
 * command without a machine results in NULL.
 *
 * Loaded states replace the present ones in the order of the machines' first bytes. If the first
 * machine refuses its state, nothing has changed. After an error of a later one the states do not
 * fit together, and the node must not go on; so a machine should find errors in load_next. */
struct decree_machine machines_all(struct machines *machines);

/*
 * Returns true if the machine has all functions for saving and loading, or none. With only some, it
 * would crash at its first save or load.
 */
bool machines_is_complete(const struct decree_machine *machine);
#define MACHINES_INCOMPLETE \
    "set all of save_begin, save_next, save_end, load_begin, load_next and load_end, or none"

#endif
