/* SPDX-License-Identifier: MIT */
/* client_contend.h -- waits for a lock or for leadership, using only a key and a watch.
 *
 * It creates the same keys as etcd's Lock and Election services, so it shares one queue with
 * their clients. It does not call these services, because that is unsafe after a failover in
 * etcd. The first server deletes the key when it notices the broken call, even if a second server has
 * granted the lock since.
 */
#ifndef DECREE_CLIENT_CLIENT_CONTEND_H
#define DECREE_CLIENT_CLIENT_CONTEND_H

#include "client.h"

struct client_claim {
    char *key; /* NAME/LEASE; the caller frees it */
    /* The revision of the read that found the key to be the oldest under the lock's prefix. It is
     * higher for each later owner of the lock. */
    int64_t revision;
};

/* Puts a key under NAME/, and waits until it is the oldest key there. It keeps waiting when
 * servers fail. Returns ABORTED if the key was deleted meanwhile. The caller must keep renewing
 * the lease. To leave the queue, even after a failure, the caller revokes the lease. */
enum grpc_status client_contend(struct client *client, const char *name, const char *value,
                                int64_t lease, struct client_claim *ret_claim);

#endif
