/* SPDX-License-Identifier: MIT */
/* client_key.h -- says who a client is, for all that a member shares among clients.
 *
 * A client is a user. Without a user, it is the name in the certificate, or else the host.
 */
#ifndef DECREE_CALLS_CLIENT_KEY_H
#define DECREE_CALLS_CLIENT_KEY_H

#include <string.h>

#include "channel_peer.h"
#include "quick_checksum.h"

static inline uint64_t client_key_of_name(const void *name, size_t size)
{
    return quick_checksum(name, size);
}

/* Returns the key of a client whose user is not known. */
static inline uint64_t client_key_of_peer(const struct channel_peer *peer)
{
    const char *port = strrchr(peer->address, ':');

    if (peer->common_name[0] != '\0')
        return client_key_of_name(peer->common_name, strlen(peer->common_name));
    return client_key_of_name(peer->address, port != NULL ? (size_t)(port - peer->address) : 0);
}

static inline uint64_t client_key_of_connection(const struct channel_peer *peer)
{
    return client_key_of_name(peer->address, strlen(peer->address));
}

#endif
