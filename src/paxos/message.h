/* SPDX-License-Identifier: MIT */
/* message.h -- checks messages before the roles get them.
 *
 * A peer may be outdated, faulty or hostile, and its messages must not trip an assertion. Every
 * message that passes message_is_sane() may be given to the roles. The others are counted and
 * dropped.
 */
#ifndef DECREE_PAXOS_MESSAGE_H
#define DECREE_PAXOS_MESSAGE_H

#include "outbox.h"

/* The limit for slots and rounds in messages. Both count up from one, so a correct peer never
 * reaches this limit. The sum of two numbers below it cannot overflow. A node uses no higher slot
 * or round itself, because its next start would refuse the record. */
#define NUMBER_MAX (UINT64_MAX / 2)

/* Returns true if the message may be given to the roles. `window` is the largest number of slots
 * that a message may carry. */
bool message_is_sane(const struct decree_message *message, uint32_t window,
                     const struct outbox *outbox);

/* Returns true if the message's pvalues are for consecutive slots, and each has a ballot. It checks
 * nothing else. */
bool message_votes_are_sane(const struct decree_message *message, uint32_t window);

#endif
