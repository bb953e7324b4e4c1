/* SPDX-License-Identifier: MIT */
/* sender.h -- names the messages of an origin, and limits how many are under way.
 *
 *     first                      next
 *       |  broadcast, not yet     |
 *       v  delivered here         v
 *     ..[#########################]..    sequences of this incarnation
 *
 * A message is under way from its broadcast to its delivery at the origin. Their number stays
 * within the window of everybody's hold-back, and their bytes within a bound: so nobody has more
 * than that to hold.
 */
#ifndef DECREE_BROADCAST_SENDER_H
#define DECREE_BROADCAST_SENDER_H

#include "envelope.h"

/* This limits the bytes under way, but a single message may be larger. */
#define SENDER_BYTES_MAX (UINT64_C(64) << 20)

struct sender {
    decree_node_id self;  /* the seat */
    uint64_t incarnation; /* 0: not known yet, nothing can be sent */
    uint64_t first, next; /* sequences: oldest under way, first unused */
    uint64_t bytes;       /* the size of the messages under way */
};

/* self: the member's id. incarnation: higher than in every earlier start of this node. */
void sender_init(struct sender *sender, decree_node_id self, uint64_t incarnation);

/* Names the next message of size bytes. The name is used up by sender_sent(), once the message was
 * proposed. Errors: FULL. */
int sender_name(const struct sender *sender, uint32_t size, struct envelope *ret_envelope);
void sender_sent(struct sender *sender, uint32_t size);

/* Notes that a message is delivered at this node. Returns true if it is the oldest one under
 * way. */
bool sender_delivered(struct sender *sender, const struct envelope *message);

/* Forgets the messages under way. */
void sender_give_up(struct sender *sender);

#endif
