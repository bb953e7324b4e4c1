/* SPDX-License-Identifier: MIT */
/* cluster_listing.h -- the members as etcd's API lists them.
 *
 * The roster has the members. Their addresses for clients come from what they have published
 * (publisher.h); until a member has done so, only the member itself knows them.
 */
#ifndef DECREE_ETCD_CLUSTER_LISTING_H
#define DECREE_ETCD_CLUSTER_LISTING_H

#include "backend.h"
#include "peer_urls.h"
#include "rpc.pb-c.h"

#define LISTED_CLIENT_URLS_MAX 16u

struct listed_member {
    Etcdserverpb__Member message;
    struct peer_urls peer_urls;
    char *client_urls[LISTED_CLIENT_URLS_MAX];
};

struct cluster_listing {
    size_t count;
    Etcdserverpb__Member *messages[DECREE_MEMBERS_MAX];
    struct listed_member members[DECREE_MEMBERS_MAX];
};

/* Both results point into themselves, and borrow from the arguments until the next turn. */
void listed_member_init(struct listed_member *listed, struct backend *backend,
                        const struct roster_member *member);
void cluster_listing_init(struct cluster_listing *listing, struct backend *backend);

#endif
