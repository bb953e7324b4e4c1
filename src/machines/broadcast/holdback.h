/* SPDX-License-Identifier: MIT */
/* holdback.h -- delivers the messages of each origin in the order in which it sent them (FIFO).
 *
 *     log:        a1  b1  a3  a4  b2  a2  b3          (a3: the third message of origin a)
 *     delivered:  a1  b1  ..  ..  b2  a2 a3 a4  b3
 *
 * The log has each command once, in the same order for all members. But the core may decide a
 * message before an earlier one of the same origin. That happens if a forwarded proposal is lost,
 * and reaches the leader again only after later ones. So an early message is held back until its
 * predecessors have come. Delivery depends only on the decided commands, so all members hold back
 * the same messages. The broadcast therefore inherits the log's properties: total order, agreement,
 * no duplication and no creation.
 *
 * No running origin is blocked for ever by a missing message:
 *
 *  - While the origin runs, its core proposes each message again until it is decided, so the hole
 *    is filled.
 *  - If the origin dies, the hole may stay. Only this origin's later messages wait behind it. They
 *    are never delivered, because that would break FIFO order. No caller was told that they were
 *    delivered, because a broadcast completes only when it is delivered at its origin.
 *  - When the origin starts again, its incarnation is higher. The first decided message of the new
 *    incarnation ends the old incarnation, at the same place in the log for all members. The held
 *    messages of the old incarnation are dropped. A later command of it would be dropped too,
 *    though the core no longer performs such commands. The new incarnation begins with sequence 1,
 *    and its core fills any hole, as in the first case.
 *
 * So an origin's messages are delivered incarnation by incarnation. Of each incarnation, a prefix
 * of its broadcasts is delivered.
 *
 * Memory is bounded. An origin has at most HOLDBACK_WINDOW messages under way (sender.h), so fewer
 * than that many of its messages can be held. No origin makes a sequence number beyond the window,
 * so all members drop such a message.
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
    uint64_t incarnation; /* 0 until a message of this origin is decided */
    uint64_t next;        /* the sequence to be delivered next */
    /* the held-back messages, by sequence number; NULL until there is one */
    struct early_message **ring;
    uint32_t count; /* the number of early messages */
};

struct holdback {
    struct holdback_origin origins[DECREE_MEMBERS_MAX + 1]; /* indexed by the origin's seat */
    /* The message that was decided last, if it can be delivered at once. Otherwise ready.origin is
     * 0. */
    struct envelope ready;
    decree_node_id current; /* the sender whose held-back messages may be deliverable now, or 0 */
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

/* These restore a loaded state. The first sets the sequence number that an origin's next delivered
 * message must have. The second holds a copy of a later message, whose sequence must be in the
 * window after `next`. It returns false without memory. */
void holdback_restore(struct holdback *holdback, decree_node_id origin, uint64_t incarnation,
                      uint64_t next);
bool holdback_restore_held(struct holdback *holdback, const struct envelope *message);

#endif
