/* SPDX-License-Identifier: MIT */
/* backlog.h -- a queue of decided commands that wait until a damaged machine is repaired (machine_exchange.h).
 *
 * The member still votes meanwhile, so a cluster keeps deciding even if all its machines wait. But the machine is
 * behind the core, so the member answers no request, and does not save, compare or send its state. Its journal is
 * therefore not cut, and a restart finds all these commands again.
 */
#ifndef DECREE_MEMBER_BACKLOG_H
#define DECREE_MEMBER_BACKLOG_H

#include "part.h"

/* When the waiting commands have more bytes than this, the member accepts no new command. */
#define BACKLOG_BYTES_MAX (UINT64_C(64) << 20)

struct held_command {
    decree_slot slot;
    struct decree_value *value; /* the queue holds a reference */
};

struct backlog {
    const struct view *view;
    const struct decree_machine *machine;

    struct held_command *commands;
    size_t first, end, capacity;
    uint64_t bytes;
    uint64_t next_ns; /* the time of the next attempt to apply */
    /* If this node leads and its commands still wait at this time, it asks another member to lead.
     * 0 means that no time is set. */
    uint64_t leave_ns;
    bool has_failed; /* A decided command could not be queued, for lack of memory. */
};

void backlog_add(struct backlog *backlog, decree_slot slot, struct decree_value *value);

/* Tries to apply some queued commands, and drops those that a loaded state contains already.
 * Returns the slot of the first one that still waits, or 0. */
decree_slot backlog_turn(struct backlog *backlog);

void backlog_release(struct backlog *backlog);

#endif
