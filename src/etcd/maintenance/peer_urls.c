/* SPDX-License-Identifier: MIT */
/* peer_urls.c -- see peer_urls.h. */
#include "peer_urls.h"

#include <stdio.h>
#include <string.h>

#include "cluster_spec.h"

#define HTTP "http://"

static bool url_has_scheme(const char *url, const char *scheme)
{
    return strncmp(url, scheme, strlen(scheme)) == 0;
}

static enum peer_urls_verdict peer_urls_append(struct roster_contact *contact, const char *url)
{
    char error_text[SENTENCE_BYTES];
    size_t used = strlen(contact->urls);
    struct cluster_member entry;

    _Static_assert(sizeof(entry.host) == sizeof(contact->host), "a contact has room for any host");
    if (url_has_scheme(url, "unix:") || url_has_scheme(url, "unixs:"))
        return PEER_URLS_UNSUPPORTED;
    if (used + 1 + strlen(url) >= sizeof(contact->urls) ||
        cluster_member_parse_address(&entry, url, error_text) != 0 ||
        !(entry.is_https || url_has_scheme(url, HTTP)))
        return PEER_URLS_INVALID;
    if (used == 0) {
        memcpy(contact->host, entry.host, strlen(entry.host) + 1);
        contact->port = entry.port;
    } else {
        contact->urls[used++] = ',';
    }
    memcpy(contact->urls + used, url, strlen(url) + 1);
    return PEER_URLS_VALID;
}

enum peer_urls_verdict peer_urls_parse(char *const *urls, size_t count,
                                       struct roster_contact *contact)
{
    enum peer_urls_verdict verdict = PEER_URLS_VALID;

    if (count == 0 || count > PEER_URLS_MAX)
        return PEER_URLS_INVALID;
    *contact = (struct roster_contact){.port = 0};
    for (size_t i = 0; i < count && verdict == PEER_URLS_VALID; i++)
        verdict = peer_urls_append(contact, urls[i]);
    return verdict;
}

void peer_urls_init(struct peer_urls *urls, const struct roster_contact *contact)
{
    char *rest = contact->port == 0 ? NULL : urls->text;

    if (contact->urls[0] != '\0')
        memcpy(urls->text, contact->urls, sizeof(urls->text));
    else
        (void)snprintf(urls->text, sizeof(urls->text),
                       strchr(contact->host, ':') == NULL ? HTTP "%s:%u" : HTTP "[%s]:%u",
                       contact->host, (unsigned)contact->port);
    for (urls->count = 0; rest != NULL && urls->count < PEER_URLS_MAX; urls->count++)
        urls->list[urls->count] = strsep(&rest, ",");
}
