/* SPDX-License-Identifier: MIT */
/* srv_discovery.c -- looks up servers in the DNS's SRV records (RFC 2782), with libresolv. */
#include "srv_discovery.h"

#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* In an SRV record, the target follows priority, weight and port. */
#define TARGET_OFFSET 6
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

struct srv_record {
    bool has_tls;
    unsigned priority, weight, port;
    char target[ENDPOINT_HOST_BYTES - 1];
};

struct srv_search {
    struct srv_record records[ENDPOINTS_MAX];
    size_t count;
    char name[NS_MAXDNAME]; /* the name in the last query */
    bool resolver_failed;
};

/* Reads one SRV record, and returns false if it is unusable. The target "." is unusable, because
 * it means that the service does not exist. So is a target with a comma, which would be read as
 * two endpoints. */
static bool srv_read_record(ns_msg *message, int index, struct srv_record *record)
{
    const unsigned char *data;
    ns_rr found;

    if (ns_parserr(message, ns_s_an, index, &found) != 0 || ns_rr_type(found) != ns_t_srv ||
        ns_rr_rdlen(found) <= TARGET_OFFSET)
        return false;
    data = ns_rr_rdata(found);
    record->priority = ns_get16(data);
    record->weight = ns_get16(data + 2);
    record->port = ns_get16(data + 4);
    if (dn_expand(ns_msg_base(*message), ns_msg_end(*message), data + TARGET_OFFSET, record->target,
                  sizeof(record->target)) < 0)
        return false;
    return record->port != 0 && record->target[0] != '\0' &&
           record->target[strspn(record->target, HOST_LETTERS)] == '\0';
}

static void srv_ask(struct srv_search *search, const struct srv_query *query, bool has_tls)
{
    unsigned char answer[NS_MAXMSG];
    ns_msg message;
    int size;

    snprintf(search->name, sizeof(search->name), "_etcd-%s%s%s%s._tcp.%s",
             query->wants_members ? "server" : "client", has_tls ? "-ssl" : "",
             query->suffix != NULL ? "-" : "", query->suffix != NULL ? query->suffix : "",
             query->domain);
    size = res_search(search->name, ns_c_in, ns_t_srv, answer, sizeof(answer));
    if (size < 0 && (h_errno == HOST_NOT_FOUND || h_errno == NO_DATA))
        return;
    if (size < 0 || size > (int)sizeof(answer) || ns_initparse(answer, size, &message) != 0) {
        search->resolver_failed = true;
        return;
    }
    for (int i = 0; i < ns_msg_count(message, ns_s_an) && search->count < ENDPOINTS_MAX; i++)
        if (srv_read_record(&message, i, &search->records[search->count]))
            search->records[search->count++].has_tls = has_tls;
}

static int srv_compare(const void *left, const void *right)
{
    const struct srv_record *a = left, *b = right;

    if (a->has_tls != b->has_tls)
        return a->has_tls ? -1 : 1;
    return a->priority != b->priority ? (int)a->priority - (int)b->priority
                                      : (int)b->weight - (int)a->weight;
}

bool srv_discover(const struct srv_query *query, char endpoints[static ENDPOINTS_TEXT_BYTES],
                  char error_text[static SENTENCE_BYTES])
{
    struct srv_search search = {0};
    size_t size = 0;

    srv_ask(&search, query, true);
    if (!query->requires_tls)
        srv_ask(&search, query, false);
    qsort(search.records, search.count, sizeof(search.records[0]), srv_compare);
    for (size_t i = 0; i < search.count; i++) {
        const struct srv_record *record = &search.records[i];

        size += (size_t)snprintf(endpoints + size, ENDPOINTS_TEXT_BYTES - size, "%s%s://%s.:%u",
                                 i > 0 ? "," : "", record->has_tls ? "https" : "http",
                                 record->target, record->port);
    }
    if (search.count == 0)
        snprintf(error_text, SENTENCE_BYTES, "cannot discover servers at %.150s: %s", search.name,
                 search.resolver_failed
                     ? "the name server gave no valid answer; check /etc/resolv.conf"
                     : "there is no usable SRV record; check --discovery-srv");
    return search.count > 0;
}
