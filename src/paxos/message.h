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

/* Slots and rounds count up from one, so larger numbers are never true, and sums of smaller ones
 * never overflow. */
#define NUMBER_MAX (UINT64_MAX / 2)

/* Returns true if the message may be given to the roles. `window` is the largest number of slots
 * that a message may carry. */
bool message_is_sane(const struct decree_message *message, uint32_t window,
                     const struct outbox *outbox);

/* Checks only the pvalues, which must be a run of slots that each have a ballot. */
bool message_votes_are_sane(const struct decree_message *message, uint32_t window);

#endif
