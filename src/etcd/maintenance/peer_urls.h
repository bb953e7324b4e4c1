/* SPDX-License-Identifier: MIT */
/* peer_urls.h -- between the peer URLs of etcd's API and the contact of a member. Members connect to
 * the first URL; the others are only listed. */
#ifndef DECREE_ETCD_PEER_URLS_H
#define DECREE_ETCD_PEER_URLS_H

#include "roster.h"

#define PEER_URLS_MAX 16u

enum peer_urls_verdict {
    PEER_URLS_VALID = 1,
    PEER_URLS_INVALID,
    PEER_URLS_UNSUPPORTED /* a unix socket */
};

struct peer_urls { /* points into itself */
    size_t count;
    char *list[PEER_URLS_MAX];
    char text[ROSTER_URLS_BYTES];
};

/* Input is untrusted. The contact gets no name; it is undefined unless the URLs are valid. */
enum peer_urls_verdict peer_urls_parse(char *const *urls, size_t count,
                                       struct roster_contact *contact);

void peer_urls_init(struct peer_urls *urls, const struct roster_contact *contact);

#endif
