/* SPDX-License-Identifier: MIT */
/* relay_passage.h -- passes one call of a client on to etcd, and returns the answer. Such a call is
 * a PASSAGE. relay.h has the rules. */
#ifndef DECREE_ETCD_RELAY_PASSAGE_H
#define DECREE_ETCD_RELAY_PASSAGE_H

#include "migration.h"
#include "relay.h"

#define PASSAGE_MOVED_TEXT "decree: the store moves between etcd and decree; open this stream again"

static inline const struct migration *relay_migration(const struct relay *relay)
{
    return kv_migration(relay->services->backend->ops->kv(relay->services->backend));
}

/* Returns true if the call is a write that must be delayed, so that etcd can catch up while the
 * migration goes back to it. */
bool passage_is_delayed(const struct grpc_call *call, uint64_t delay_ms);

/* Sets the handler for the calls that grpc_detour() diverts. That handler passes them on to etcd,
 * or makes them wait. Errors: NOMEM. */
int passages_set_detour(struct grpc_server *calls);

/* passages_wake() wakes all relayed calls. passages_wake_hearings() wakes only those that wait for
 * etcd's users, to have their rights checked. */
void passages_wake(struct relay *relay);
void passages_wake_hearings(struct relay *relay);

void passages_end(struct relay *relay);

#endif
