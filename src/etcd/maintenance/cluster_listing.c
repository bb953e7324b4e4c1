/* SPDX-License-Identifier: MIT */
/* cluster_listing.c -- see cluster_listing.h. */
#include "cluster_listing.h"

#include <stdlib.h>

#include "publisher.h"

static void listed_member_add_client_url(struct listed_member *listed, const void *url)
{
    if (url != NULL && listed->message.n_clienturls < LISTED_CLIENT_URLS_MAX)
        listed->client_urls[listed->message.n_clienturls++] = (char *)(uintptr_t)url;
}

/* Clients take a member without a name for one that has not started. */
void listed_member_init(struct listed_member *listed, struct backend *backend,
                        const struct roster_member *member)
{
    const struct kv_member *published = publisher_find(backend->ops->kv(backend),
                                                       member->public_id);
    Etcdserverpb__Member *message = &listed->message;

    etcdserverpb__member__init(message);
    peer_urls_init(&listed->peer_urls, &member->contact);
    message->id = member->public_id;
    message->islearner = backend_role_is_learner(backend_role_of(backend, member));
    message->peerurls = listed->peer_urls.list;
    message->n_peerurls = listed->peer_urls.count;
    message->clienturls = listed->client_urls;
    if (roster_added_in(member->id) == 0 || (member->flags & ROSTER_STARTED) != 0)
        message->name = (char *)(uintptr_t)member->contact.name;
    else if (published != NULL)
        message->name = (char *)(uintptr_t)published->name.data;
    if (published == NULL && member->public_id == backend->member_id)
        listed_member_add_client_url(listed, backend->client_url);
    for (size_t i = 0; published != NULL && i < published->url_count; i++)
        listed_member_add_client_url(listed, published->urls[i].data);
}

static int cluster_listing_compare(const void *left, const void *right)
{
    uint64_t a = (*(Etcdserverpb__Member *const *)left)->id;
    uint64_t b = (*(Etcdserverpb__Member *const *)right)->id;

    return (a > b) - (a < b);
}

/* Founders stay in the order of their settings until the members change. */
void cluster_listing_init(struct cluster_listing *listing, struct backend *backend)
{
    const struct roster *roster = backend->ops->roster(backend);

    listing->count = 0;
    if (roster == NULL)
        return;
    for (uint32_t i = 0; i < roster->count; i++) {
        if ((roster->members[i].flags & ROSTER_REMOVED) != 0)
            continue;
        listed_member_init(&listing->members[i], backend, &roster->members[i]);
        listing->messages[listing->count++] = &listing->members[i].message;
    }
    if ((roster->flags & ROSTER_CHANGED) != 0)
        qsort(listing->messages, listing->count, sizeof(Etcdserverpb__Member *),
              cluster_listing_compare);
}
