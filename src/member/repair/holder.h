/* SPDX-License-Identifier: MIT */
/* holder.h -- decided commands that wait for a damaged machine (machine_exchange.h), in their order.
 *
 * The member still votes meanwhile, so a cluster goes on even if all its machines wait. But machine and core do not
 * belong to the same slot: the member answers no request, and saves, compares and gives no state. Its journal is
 * therefore not cut, and a restart finds all these commands again.
 */
#ifndef DECREE_MEMBER_HOLDER_H
#define DECREE_MEMBER_HOLDER_H

#include "part.h"

#define HOLDER_BYTES_MAX (UINT64_C(64) << 20) /* then the member takes no new command */

struct held_command {
    decree_slot slot;
    struct decree_value *value; /* with a reference */
};

struct holder {
    const struct view *view;
    const struct decree_machine *machine;

    struct held_command *commands;
    size_t first, end, room;
    uint64_t bytes;
    uint64_t next_ns;  /* of the next attempt */
    uint64_t leave_ns; /* when a leader asks another member to lead; 0: not set */
    bool has_failed;   /* a command is lost for lack of memory */
};

void holder_add(struct holder *holder, decree_slot slot, struct decree_value *value);

/* Offers some commands to the machine, and drops those up to the view's machine_slot. Returns the slot of the first
 * one that still waits; 0: none does. */
decree_slot holder_turn(struct holder *holder);

void holder_release(struct holder *holder);

#endif
