/* SPDX-License-Identifier: MIT */
/* leader.h -- implements the leader, which gives slots to commands in its own ballot (PMMC section
 * 2.3, process Leader).
 *
 *     passive  -- scout adopts the ballot -->  inheriting  -- all inherited proposed -->  open
 *        ^                                          |                                      |
 *        +---- preempted by a higher ballot, or resigned: journal or catch-up is stuck ----+
 *
 * A new leader first "inherits" the slots that phase 1 has found accepted but not known as decided.
 * These are the slots above scout.base, up to the highest accepted one. For each of them it
 * proposes the command that the scout found, or a no-op if the scout found none. This is the
 * paper's proposals := proposals update pmax(pvalues). Only then does the leader propose new
 * commands, in the following slots.
 *
 * Each proposal is first accepted by the leader's own acceptor; the commander does the rest. After
 * a new configuration, the leader proposes nothing more until it takes effect; see reconfigure.h.
 *
 * leadership.c makes a node leader (adopted) and ends its lead (preempted).
 */
#ifndef DECREE_PAXOS_LEADER_H
#define DECREE_PAXOS_LEADER_H

#include "acceptor.h"
#include "commander.h"
#include "requests.h"
#include "scout.h"

struct leader {
    bool active;
    /* The leader has proposed a new configuration, and proposes nothing after it. */
    bool closed;
    struct decree_ballot ballot;
    decree_slot inherit_last; /* highest slot that phase 1 reported as accepted or decided */
    struct commander commander;
    struct scout *scout;
    struct acceptor *acceptor;
    /* The commands that were proposed in this ballot, or applied before it. */
    struct requests proposed;
};

/* Makes the leader active, because phase 1 has succeeded. The commands in `performed` are applied
 * already, and need no slot. */
void leader_adopt(struct leader *leader, const struct requests *performed, struct outbox *outbox);
void leader_deactivate(struct leader *leader, struct outbox *outbox);

/* Proposes again the slots that phase 1 has found, as far as there is room. Returns true if none is
 * left, so that new commands can be proposed. */
bool leader_inherit(struct leader *leader, struct outbox *outbox);

/* Proposes a command in the next slot, unless the command already has a slot in this ballot.
 * Returns false if there is no room in the log or in the outbox. */
bool leader_propose(struct leader *leader, const struct decree_command *command,
                    struct outbox *outbox);

/* Returns true if the node leads and has decided every slot that may have been decided before its
 * ballot. */
bool leader_is_current(const struct leader *leader);

#endif
