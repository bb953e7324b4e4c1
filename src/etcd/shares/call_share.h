/* SPDX-License-Identifier: MIT */
/* call_share.h -- finds the share of a fair queue to which a call belongs; see client_key.h. */
#ifndef DECREE_ETCD_CALL_SHARE_H
#define DECREE_ETCD_CALL_SHARE_H

#include "grpc.h"

/* Returns the key of an admitted call's client. */
uint64_t call_client_key(const struct grpc_call *call);

/* Returns the account in `queue` of an admitted call's connection, or NULL when out of memory. */
struct fair_share *call_share(const struct grpc_call *call, struct fair_queue *queue);

static inline struct grpc_call *call_of_ticket(struct fair_ticket *ticket)
{
    return list_owner(ticket, struct grpc_call, turn.ticket);
}

#endif
