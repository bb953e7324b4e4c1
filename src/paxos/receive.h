/* SPDX-License-Identifier: MIT */
/* receive.h -- gives each message to the roles that it concerns. */
#ifndef DECREE_PAXOS_RECEIVE_H
#define DECREE_PAXOS_RECEIVE_H

#include "core.h"

/* Handles a peer's message, which must have passed message_is_sane(). */
void receive_message(struct decree_paxos *paxos, const struct decree_message *message);

/* Passes a p1b or p2b of this node's acceptor to its own scout or commander. The reply's record
 * must be durable. */
void receive_own(struct decree_paxos *paxos, const struct decree_message *reply);

#endif
