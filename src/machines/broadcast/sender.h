/* SPDX-License-Identifier: MIT */
/* sender.h -- numbers the messages that this node broadcasts, and limits how many are under way.
 *
 *     first                      next
 *       |  broadcast, not yet     |
 *       v  delivered here         v
 *     ..[#########################]..    sequences of this incarnation
 *
 * A message is under way from its broadcast until its delivery at the origin. At most
 * HOLDBACK_WINDOW messages are under way, and their total size is limited too. So no member ever
 * has to hold back more than that.
 */
#ifndef DECREE_BROADCAST_SENDER_H
#define DECREE_BROADCAST_SENDER_H

#include "envelope.h"

/* This limits the total size of the messages that are broadcast but not yet delivered at this node.
 * A single message may be larger. */
#define SENDER_BYTES_MAX (UINT64_C(64) << 20)

struct sender {
    decree_node_id self;  /* this member's seat in the roster */
    uint64_t incarnation; /* 0 while it is unknown; nothing can be sent until then */
    uint64_t first, next; /* the oldest sequence under way, and the first unused one */
    uint64_t bytes;       /* the size of the messages under way */
};

/* Initializes the sender. `self` is the member's id. `incarnation` must be higher than in every
 * earlier start of this node. */
void sender_init(struct sender *sender, decree_node_id self, uint64_t incarnation);

/* Fills in the envelope for the next message, which has `size` bytes. Call sender_sent() once the
 * message is proposed, which uses up its sequence number. Errors: FULL. */
[[nodiscard]] int sender_name(const struct sender *sender, uint32_t size,
                              struct envelope *ret_envelope);
void sender_sent(struct sender *sender, uint32_t size);

/* Notes that a message is delivered at this node. Returns true if it is the oldest one under
 * way. */
bool sender_delivered(struct sender *sender, const struct envelope *message);

/* Forgets the messages under way. */
void sender_give_up(struct sender *sender);

#endif
