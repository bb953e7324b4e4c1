/* SPDX-License-Identifier: MIT */
/* sender.c -- see sender.h. */
#include "sender.h"

#include <assert.h>

#include "holdback.h"

void sender_init(struct sender *sender, decree_node_id self, uint64_t incarnation)
{
    assert(self % ENVELOPE_SEATS != 0);
    if (incarnation != 0)
        incarnation += (uint64_t)(self / ENVELOPE_SEATS) << ENVELOPE_EPOCH_SHIFT;
    *sender = (struct sender){
        .self = self % ENVELOPE_SEATS, .incarnation = incarnation, .first = 1, .next = 1};
}

int sender_name(const struct sender *sender, uint32_t size, struct envelope *ret_envelope)
{
    assert(sender->next - sender->first <= HOLDBACK_WINDOW);
    if (sender->incarnation == 0 || sender->next - sender->first == HOLDBACK_WINDOW)
        return DECREE_FULL;
    if (sender->bytes > 0 && sender->bytes + size > SENDER_BYTES_MAX)
        return DECREE_FULL;
    *ret_envelope = (struct envelope){.origin = sender->self,
                                      .incarnation = sender->incarnation,
                                      .sequence = sender->next,
                                      .size = size};
    return 0;
}

void sender_sent(struct sender *sender, uint32_t size)
{
    assert(sender->next - sender->first < HOLDBACK_WINDOW);
    sender->next++;
    sender->bytes += size;
}

bool sender_delivered(struct sender *sender, const struct envelope *message)
{
    if (message->origin != sender->self || message->incarnation != sender->incarnation ||
        message->sequence != sender->first || sender->first == sender->next)
        return false;
    /* A message that is larger than all those under way comes from an earlier start. This node has
     * forgotten that start, which used the same sequence number. */
    if (message->size > sender->bytes)
        return false;
    sender->first++;
    sender->bytes -= message->size;
    return true;
}

void sender_give_up(struct sender *sender)
{
    sender->first = sender->next;
    sender->bytes = 0;
}
