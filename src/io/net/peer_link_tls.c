/* SPDX-License-Identifier: MIT */
/* peer_link_tls.c -- chooses between TLS and plain for each connection of a link, and logs why TLS fails.
 *
 *     this node       peer without https                   peer with https
 *     no context      plain                                no connection
 *     allows_plain    TLS; plain after a failed handshake  TLS
 *     TLS only        TLS                                  TLS
 *
 * A peer without TLS closes the connection when it reads the first bytes, so the fall-back waits for no timer. A peer
 * that is down or slow causes no fall-back.
 */
#include <string.h>

#include "checksum.h"
#include "peer_links_parts.h"

#define NO_CERTIFICATE \
    "this member has no peer certificate; restart this member with a certificate, its key and the members' CA"

/* Logs why TLS has failed. Of the two links to a peer, only the one for urgent messages logs that.
 * It logs each reason only once until the peer answers. */
static void link_log_tls_failure(struct peer_link *link, const char *reason)
{
    uint64_t sum = checksum(reason, strlen(reason), 0);

    if (!link->is_urgent || link->tls_reason_count == PEER_LINK_TLS_REASONS_MAX)
        return;
    for (uint32_t i = 0; i < link->tls_reason_count; i++)
        if (link->tls_reasons[i] == sum)
            return;
    link->tls_reasons[link->tls_reason_count++] = sum;
    log_warn(link->links->config.logger, "link_tls_failed", "peer=%u address=%s reason=\"%s\"",
             link->peer, link->endpoint.name, reason);
}

bool peer_link_choose_tls(struct peer_link *link)
{
    link->endpoint.tls = link->falls_back ? NULL : link->links->config.tls.context;
    link->falls_back = false;
    if (link->endpoint.tls != NULL || !link->is_https)
        return true;
    link_log_tls_failure(link, "its address begins with https://, but " NO_CERTIFICATE);
    return false;
}

void peer_link_note_tls_failure(struct peer_link *link, const char *reason)
{
    if (link->state != PEER_LINK_CONNECTING && link->state != PEER_LINK_UP)
        return; /* this node has ended the connection */
    link->falls_back = link->endpoint.tls != NULL && link->links->config.tls.allows_plain &&
                       !link->is_https;
    link->is_unwelcome = true;
    if (!link->falls_back)
        /* The reason is known, so the log needs no warning about unanswered attempts. */
        link->silences = 0;
    if (link->links->config.tls.context == NULL)
        reason = "it takes only TLS, but " NO_CERTIFICATE;
    link_log_tls_failure(link, reason);
}

void peer_link_note_tls_outcome(struct peer_link *link)
{
    const struct peer_links_config *config = &link->links->config;
    const struct peer_link *other = peer_link_other(link);
    bool is_logged = other != NULL && other->state == PEER_LINK_UP && other->has_answered &&
                     other->endpoint.tls == NULL;

    link->tls_reason_count = 0;
    if (!is_logged && link->endpoint.tls == NULL && config->tls.context != NULL)
        log_warn(
            config->logger, "link_plain",
            "peer=%u address=%s reason=\"TLS has failed and plaintext is allowed, so this link is not "
            "encrypted\"",
            link->peer, link->endpoint.name);
}
