/* SPDX-License-Identifier: MIT */
/* holdback.h -- delivers the messages of each origin in the order in which it sent them (FIFO).
 *
 *     log:        a1  b1  a3  a4  b2  a2  b3          (a3: the third message of origin a)
 *     delivered:  a1  b1  ..  ..  b2  a2 a3 a4  b3
 *
 * The log has each command once and in one order for all, but the core may decide a message before
 * an earlier one of the same origin: a forwarded proposal was lost and given to the leader again,
 * after later ones had arrived. So a message that comes early is held back until those before it
 * have come. Everybody holds back the same, since what is delivered when is a function of the
 * decided commands alone: total order, agreement, no duplication and no creation are those of the
 * log.
 *
 * Nobody waits for ever:
 *
 *  - While the origin runs, its core proposes each message again until it is decided, so the hole
 *    is filled.
 *  - When the origin dies, the hole may stay. Only messages of this origin wait behind it; no other
 *    origin is held up. They are not delivered: with the hole in front of them that would break
 *    FIFO, and nobody was told that they were delivered, for delivery at the origin is what
 *    completes a broadcast there.
 *  - When the origin starts again, its incarnation is higher. The first message of the new one that
 *    is decided ends the old one, at the same place in the log for all: what is held of the old one
 *    is dropped, and a later command of the old one, which the core itself no longer performs, would
 *    be too. The new incarnation begins with sequence 1, which its core proposes until it is decided,
 *    and so on as above. Messages of an origin are thus delivered by incarnation, and of each
 *    incarnation a prefix of what was broadcast.
 *
 * Memory is bounded: an origin has at most HOLDBACK_WINDOW messages under way (sender.h), so less
 * than that many can be held of it. A sequence past the window is one that no origin makes; it is
 * dropped, by all.
 */
#ifndef DECREE_BROADCAST_HOLDBACK_H
#define DECREE_BROADCAST_HOLDBACK_H

#include "envelope.h"

/* A message is held back only if it is less than this many sequence numbers ahead. This is a power
 * of two. It is a part of the protocol, so it must be the same on all nodes. */
#define HOLDBACK_WINDOW 8192u

struct early_message {
    /* The reference count. The origin's ring or the caller of holdback_next() has one reference,
     * and so has each state that is being saved. */
    uint32_t refs;
    uint32_t size;
    uint8_t message[];
};

struct holdback_origin {
    uint64_t incarnation;        /* 0 until a message of this origin is decided */
    uint64_t next;               /* the sequence to be delivered next */
    struct early_message **ring; /* the early messages, by sequence; NULL until there is one */
    uint32_t count;              /* the number of early messages */
};

struct holdback {
    struct holdback_origin origins[DECREE_MEMBERS_MAX + 1]; /* indexed by the origin's seat */
    /* This is the message that came last, if it is due. Otherwise its origin is 0. */
    struct envelope ready;
    decree_node_id current; /* the origin whose early messages may be due now, or 0 */
    /* The held message that holdback_next() has returned last. The caller borrows it until the next
     * call. */
    struct early_message *given;
    /* This counts the commands that were dropped: those that are no broadcast, belong to an ended
     * incarnation, come twice, or lie past the window. */
    uint64_t dropped;
};

void holdback_init(struct holdback *holdback);
void holdback_release(struct holdback *holdback);

/* Takes in the next decided command, which is borrowed until holdback_next() has returned false.
 * Returns false if there is no memory to hold it; the replica cannot go on then. */
bool holdback_take_in(struct holdback *holdback, const uint8_t *command, uint32_t size);

/* Returns the next message to deliver, which is borrowed until the next call. Returns false if no
 * more are due before the next command. */
bool holdback_next(struct holdback *holdback, struct envelope *ret_message);

/* Releases one reference. NULL is allowed. */
void early_message_unref(struct early_message *held);

/* These restore a loaded state. The first sets the sequence that is delivered next of an origin.
 * The second holds a copy of a later message, whose sequence must be in the window after `next`. */
void holdback_restore(struct holdback *holdback, decree_node_id origin, uint64_t incarnation,
                      uint64_t next);
void holdback_restore_held(struct holdback *holdback, const struct envelope *message);

#endif
