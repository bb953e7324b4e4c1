/* SPDX-License-Identifier: MIT */
/* client_contend.h -- waits for a lock or for leadership, using only a key and a watch.
 *
 * The keys are those of the Lock and Election services, so all contenders share one queue. The services themselves
 * are not used: a server deletes the key of a broken call, even if another server has granted the lock since.
 */
#ifndef DECREE_CLIENT_CLIENT_CONTEND_H
#define DECREE_CLIENT_CLIENT_CONTEND_H

#include "client.h"

struct client_claim {
    char *key; /* NAME/LEASE; the caller frees it */
    /* The revision at which the key became the oldest one. It grows with each owner of the lock. */
    int64_t revision;
};

/* Puts a key under NAME/ and waits until it is the oldest there, through any outage of servers. Returns ABORTED if the key
 * was deleted meanwhile. The caller renews the lease, and revokes it to leave the queue, also after a failure. */
enum grpc_status client_contend(struct client *client, const char *name, const char *value,
                                int64_t lease, struct client_claim *ret_claim);

#endif
