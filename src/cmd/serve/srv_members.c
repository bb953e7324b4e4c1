/* SPDX-License-Identifier: MIT */
/* srv_members.c -- finds a cluster's members in SRV records; see srv_members.h. */
#include "srv_members.h"

#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "etcd_urls.h"
#include "srv_discovery.h"

#define SRV_FLAG "--discovery-srv"

static bool hosts_share_address(const char *one, const char *other)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *ones = NULL, *others = NULL;
    bool is_shared = false;

    if (getaddrinfo(one, NULL, &hints, &ones) != 0)
        return false;
    if (getaddrinfo(other, NULL, &hints, &others) == 0) {
        for (const struct addrinfo *a = ones; a != NULL; a = a->ai_next)
            for (const struct addrinfo *b = others; b != NULL; b = b->ai_next)
                is_shared = is_shared || (a->ai_addrlen == b->ai_addrlen &&
                                          memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0);
        freeaddrinfo(others);
    }
    freeaddrinfo(ones);
    return is_shared;
}

static bool member_is_advertised(const struct cluster_member *member,
                                 const struct serve_addresses *advertised, bool looks_up)
{
    for (size_t i = 0; i < advertised->count; i++) {
        const struct serve_address *address = &advertised->list[i];

        if (address->port == member->port &&
            (looks_up ? hosts_share_address(address->host, member->host)
                      : strcasecmp(address->host, member->host) == 0))
            return true;
    }
    return false;
}

/* Finds this member among the SRV targets. It first compares the host names as text, because the
 * names of pods may not resolve yet. Only if no name matches does it resolve them and compare
 * the addresses. */
static int srv_find_self(const struct cluster_spec *cluster,
                         const struct serve_addresses *advertised, decree_node_id *ret_self,
                         char *sentence)
{
    decree_node_id self = 0;

    for (int looks_up = 0; looks_up < 2 && self == 0; looks_up++) {
        for (uint32_t i = 0; i < cluster->count; i++) {
            if (!member_is_advertised(&cluster->members[i], advertised, looks_up != 0))
                continue;
            if (self != 0)
                return sentence_fail(sentence, DECREE_INVALID,
                                     SRV_FLAG
                                     ": both %s and %s are this member, which would count twice; "
                                     "remove one of the SRV records",
                                     cluster->members[self - 1].name, cluster->members[i].name);
            self = i + 1;
        }
    }
    *ret_self = self;
    return 0;
}

/* Appends an entry "target:port=URL," to `list` for each endpoint "scheme://target.:port" whose
 * scheme matches `has_tls`. Host names are written in lower case, because the DNS may return
 * them in any case. */
static void srv_list_members(const char *endpoints, bool has_tls, char *list, size_t room)
{
    for (const char *at = endpoints; *at != '\0'; at += strspn(at, ",")) {
        const char *host = strstr(at, "://") + strlen("://"), *port = strchr(host, ':');
        char address[ENDPOINT_URL_BYTES];
        size_t used = strlen(list);

        (void)snprintf(address, sizeof(address), "%.*s%.*s", (int)(port - host - 1), host,
                       (int)strcspn(port, ","), port);
        for (char *letter = address; *letter != '\0'; letter++)
            *letter = (char)tolower((unsigned char)*letter);
        if ((strncmp(at, HTTPS, strlen(HTTPS)) == 0) == has_tls)
            (void)snprintf(list + used, room - used, "%s=%s%s,", address,
                           has_tls ? HTTPS : "http://", address);
        at += strcspn(at, ",");
    }
}

/* A target may have SRV records for both http and https. It then gets the scheme that this
 * member advertises. */
int srv_members_find(const char *domain, const char *suffix,
                     const struct serve_addresses *advertised, struct cluster_spec *ret_cluster,
                     decree_node_id *ret_self, char *sentence)
{
    const struct srv_query query = {.domain = domain, .suffix = suffix, .wants_members = true};
    char endpoints[ENDPOINTS_TEXT_BYTES], list[2 * ENDPOINTS_TEXT_BYTES] = "";
    bool has_tls = advertised->list[0].has_tls;
    int error;

    if (!srv_discover(&query, endpoints, sentence))
        return DECREE_IO;
    srv_list_members(endpoints, has_tls, list, sizeof(list));
    srv_list_members(endpoints, !has_tls, list, sizeof(list));
    error = etcd_cluster_parse(SRV_FLAG, list, ret_cluster, sentence);
    if (error != 0)
        return error;
    for (uint32_t i = 0; i < ret_cluster->count; i++)
        ret_cluster->members[i].more_urls[0] = '\0';
    error = srv_find_self(ret_cluster, advertised, ret_self, sentence);
    if (error == 0 && *ret_self != 0 && ret_cluster->members[*ret_self - 1].is_https != has_tls)
        return sentence_fail(
            sentence, DECREE_INVALID,
            SRV_FLAG
            ": scheme mismatch: this member advertises %s, so %s needs a record of _etcd-server%s",
            has_tls ? "https" : "http", ret_cluster->members[*ret_self - 1].name,
            has_tls ? "-ssl" : "");
    return error;
}
