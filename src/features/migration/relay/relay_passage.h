/* SPDX-License-Identifier: MIT */
/* relay_passage.h -- a passage is one call of a client on its way to etcd and back. relay.h has the rules. */
#ifndef DECREE_ETCD_RELAY_PASSAGE_H
#define DECREE_ETCD_RELAY_PASSAGE_H

#include "migration.h"
#include "relay.h"

#define PASSAGE_MOVED_TEXT "decree: the store moves between etcd and decree; open this stream again"

static inline const struct migration *relay_migration(const struct relay *relay)
{
    return kv_migration(relay->services->backend->ops->kv(relay->services->backend));
}

/* Returns true if the call is a write that has to wait for its turn, because the way back slows writers down. */
bool passage_is_delayed(const struct grpc_call *call, uint64_t delay_ms);

/* From now on, each call that takes the detour becomes a passage. Errors: NOMEM. */
int passages_set_detour(struct grpc_server *calls);

/* The first gives each passage a turn, and the second only those that wait for etcd's users. */
void passages_wake(struct relay *relay);
void passages_wake_hearings(struct relay *relay);

void passages_end(struct relay *relay);

#endif
