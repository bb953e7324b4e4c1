/* SPDX-License-Identifier: MIT */
/* receive.h -- gives each message to the roles that it concerns. */
#ifndef DECREE_PAXOS_RECEIVE_H
#define DECREE_PAXOS_RECEIVE_H

#include "core.h"

/* A message of a peer that has passed message_is_sane(). */
void receive_message(struct decree_paxos *paxos, const struct decree_message *message);

/* A p1b or p2b of this node's acceptor, for its own scout or commander. Its record is durable. */
void receive_own(struct decree_paxos *paxos, const struct decree_message *reply);

#endif
