/* SPDX-License-Identifier: MIT */
/* etcd_urls.c -- parses the lists of URLs and members in etcd's flags; see etcd_urls.h. */
#include "etcd_urls.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define URL_BYTES CLUSTER_ENTRY_BYTES
#define SEPARATORS ", \t\r\n"
#define UNIX "unix:/"
#define UNIXS "unixs:/"

/*
 * Copies the entry at *at without the spaces around it, and moves *at behind its comma, or to NULL
 * after the last one. Empty entries are skipped. Returns false if the entry is too long.
 */
static bool next_entry(const char **at, char *entry)
{
    const char *begin = *at + strspn(*at, SEPARATORS);
    const char *end = begin + strcspn(begin, ",");

    *at = end[strspn(end, SEPARATORS)] != '\0' ? end + 1 : NULL;
    while (end > begin && strchr(SEPARATORS, end[-1]) != NULL)
        end--;
    if ((size_t)(end - begin) >= URL_BYTES)
        return false;
    memcpy(entry, begin, (size_t)(end - begin));
    entry[end - begin] = '\0';
    return true;
}

static bool url_is_unix(const char *url)
{
    return strncasecmp(url, UNIX, strlen(UNIX)) == 0 || strncasecmp(url, UNIXS, strlen(UNIXS)) == 0;
}

static bool url_has_tls(const char *url)
{
    return strncmp(url, HTTPS, strlen(HTTPS)) == 0;
}

/*
 * Checks "http://host:port" or "https://host:port", and removes a final slash from `url`.
 * *ret_address then points to the "host:port" in it.
 */
static int strip_url(const char *label, char *url, char **ret_address, char *sentence)
{
    const char *scheme, *scheme_end = strstr(url, "://");
    size_t size = strlen(url);

    for (char *at = url; scheme_end != NULL && at < scheme_end; at++)
        *at = (char)tolower((unsigned char)*at);
    scheme = url_has_tls(url) ? HTTPS : HTTP;
    if (strchr(url, '#') != NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: '%s' has a comment; move it to a line of its own", label, url);
    if (url_is_unix(url))
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: '%s' is a unix socket, which decree supports only for clients",
                             label, url);
    if (strncmp(url, scheme, strlen(scheme)) != 0)
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: '%s' is not a URL such as http://127.0.0.1:2379", label, url);
    if (url[size - 1] == '/' && size > strlen(scheme))
        url[size - 1] = '\0';
    *ret_address = url + strlen(scheme);
    if (strchr(*ret_address, '/') != NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: '%s' has a path after the port; remove it", label, url);
    return 0;
}

static int etcd_urls_add(struct serve_addresses *addresses, const struct serve_address *address,
                         char *sentence)
{
    for (size_t i = 0; i < addresses->count; i++)
        if (addresses->list[i].port == address->port && (address->port != 0 || address->is_unix) &&
            addresses->list[i].is_unix == address->is_unix &&
            strcmp(addresses->list[i].host, address->host) == 0) {
            addresses->list[i].has_tls |= address->has_tls;
            addresses->list[i].has_plain |= address->has_plain;
            addresses->list[i].is_bare |= address->is_bare;
            return 0;
        }
    if (addresses->count == SERVE_ADDRESSES_MAX)
        return sentence_fail(sentence, DECREE_INVALID, "more than %u addresses to listen on",
                             SERVE_ADDRESSES_MAX);
    addresses->list[addresses->count++] = *address;
    return 0;
}

static int url_read_unix(const char *label, const char *url, struct serve_address *address,
                         char *sentence)
{
    bool has_tls = strncasecmp(url, UNIXS, strlen(UNIXS)) == 0;
    const char *path = strchr(url, '/');

    if (path[1] == '/')
        path += 2;
    if (path[0] == '\0' || strlen(path) >= sizeof(address->host))
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: the path of '%s' is missing or too long", label, url);
    memcpy(address->host, path, strlen(path) + 1);
    address->has_tls = has_tls;
    address->is_unix = true;
    return 0;
}

static int url_read_tcp(const char *label, char *url, struct serve_address *address, char *sentence)
{
    char why[SENTENCE_BYTES], *host_port = NULL;
    int error = strip_url(label, url, &host_port, sentence);

    if (error != 0)
        return error;
    if (cluster_address_parse(address->host, &address->port, host_port, true, why) != 0)
        return sentence_fail(sentence, DECREE_INVALID, "%s: %s", label, why);
    address->has_tls = url_has_tls(url);
    return 0;
}

static int etcd_urls_read(const char *label, const char *text, bool takes_unix,
                          struct serve_addresses *addresses, char *sentence)
{
    int error = 0;

    assert(text != NULL);
    while (text != NULL && error == 0) {
        struct serve_address address = {0};
        char url[URL_BYTES];

        if (!next_entry(&text, url))
            return sentence_fail(sentence, DECREE_INVALID, "%s: a URL is longer than %u bytes",
                                 label, URL_BYTES - 1);
        error = takes_unix && url_is_unix(url) ? url_read_unix(label, url, &address, sentence)
                                               : url_read_tcp(label, url, &address, sentence);
        address.has_plain = !address.has_tls;
        if (error == 0)
            error = etcd_urls_add(addresses, &address, sentence);
    }
    return error;
}

int etcd_urls_parse(const char *label, const char *text, struct serve_addresses *ret_addresses,
                    char *sentence)
{
    return etcd_urls_read(label, text, false, ret_addresses, sentence);
}

int etcd_urls_parse_clients(const char *label, const char *text,
                            struct serve_addresses *ret_addresses, char *sentence)
{
    return etcd_urls_read(label, text, true, ret_addresses, sentence);
}

static int address_parse(const char *entry, struct serve_addresses *addresses, char *sentence)
{
    struct serve_address address = {.is_bare = true};
    int error;

    if (strstr(entry, ":/") != NULL)
        return etcd_urls_parse_clients("--listen", entry, addresses, sentence);
    error = cluster_address_parse(address.host, &address.port, entry, true, sentence);
    return error == 0 ? etcd_urls_add(addresses, &address, sentence) : error;
}

int addresses_parse(const char *text, struct serve_addresses *ret_addresses, char *sentence)
{
    char entry[URL_BYTES];

    while (text != NULL) {
        int error;

        if (!next_entry(&text, entry))
            return sentence_fail(sentence, DECREE_INVALID, "an address is longer than %u bytes",
                                 URL_BYTES - 1);
        error = address_parse(entry, ret_addresses, sentence);
        if (error != 0)
            return error;
    }
    return 0;
}

/* ---- members ---- */

size_t etcd_cluster_count_urls(const char *text, const char *name)
{
    char entry[URL_BYTES];
    size_t count = 0, size = strlen(name);

    while (text != NULL && next_entry(&text, entry))
        count += strcspn(entry, "=") == size && strncmp(entry, name, size) == 0;
    return count;
}

static int compare(const void *left, const void *right)
{
    return strcmp(left, right);
}

/* Checks "name=URL", and removes a final slash. */
static int strip_member(const char *label, char *entry, char *sentence)
{
    char *url = strchr(entry, '='), *host_port;

    if (url == NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s: '%s' is not name=http://host:port: the '=' is missing", label,
                             entry);
    return strip_url(label, url + 1, &host_port, sentence);
}

struct member_entries { /* each is "name=URL" */
    bool is_printed;    /* The list was printed by etcdctl. */
    size_t count, nameless;
    struct member_entry {
        char text[URL_BYTES]; /* must be first, for qsort() */
        char more_urls[CLUSTER_MORE_URLS_BYTES];
    } list[DECREE_MEMBERS_MAX];
};

/* Adds a further URL to a member. A URL that is malformed or does not fit is left out. That is
 * no error, because earlier releases ignored further URLs, and the same flags must keep working. */
static void member_entry_add_url(struct member_entry *entry, const char *url)
{
    size_t used = strlen(entry->more_urls);
    struct cluster_member unused;
    char why[SENTENCE_BYTES];

    if (strcmp(strchr(entry->text, '=') + 1, url) == 0 ||
        used + 1 + strlen(url) >= sizeof(entry->more_urls) ||
        cluster_member_parse_address(&unused, url, why) != 0)
        return;
    entry->more_urls[used] = ',';
    memcpy(entry->more_urls + used + 1, url, strlen(url) + 1);
}

static int member_entries_add(struct member_entries *entries, const char *label, const char *entry,
                              char *sentence)
{
    size_t name_size = strcspn(entry, "=");

    for (size_t i = 0; i < entries->count; i++) {
        if (strncmp(entries->list[i].text, entry, name_size + 1) != 0)
            continue;
        member_entry_add_url(&entries->list[i], entry + name_size + 1);
        return 0;
    }
    if (entries->count == DECREE_MEMBERS_MAX)
        return sentence_fail(sentence, DECREE_INVALID, "%s has more than %u members", label,
                             DECREE_MEMBERS_MAX);
    if (name_size == 0 && entries->is_printed)
        (void)snprintf(entries->list[entries->count++].text, URL_BYTES, "unstarted-%zu%.300s",
                       ++entries->nameless, entry);
    else
        memcpy(entries->list[entries->count++].text, entry, strlen(entry) + 1);
    return 0;
}

static int etcd_urls_join(const char *label, const struct member_entry *entries, size_t count,
                          struct cluster_spec *ret_cluster, char *sentence)
{
    char text[DECREE_MEMBERS_MAX * URL_BYTES] = "", why[SENTENCE_BYTES];
    size_t size = 0;
    int error;

    for (size_t i = 0; i < count; i++)
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%s", i > 0 ? "," : "",
                                 entries[i].text);
    assert(size < sizeof(text));
    error = cluster_spec_parse(ret_cluster, text, false, why);
    if (error != 0)
        return sentence_fail(sentence, DECREE_INVALID, "%s: %s", label, why);
    for (size_t i = 0; i < count; i++)
        memcpy(ret_cluster->members[i].more_urls, entries[i].more_urls, CLUSTER_MORE_URLS_BYTES);
    return 0;
}

static int member_entries_parse(struct member_entries *entries, const char *label, const char *text,
                                struct cluster_spec *ret_cluster, char *sentence)
{
    assert(text != NULL);
    while (text != NULL) {
        char entry[URL_BYTES];
        int error;

        if (!next_entry(&text, entry))
            return sentence_fail(sentence, DECREE_INVALID, "%s: a member is longer than %u bytes",
                                 label, URL_BYTES - 1);
        error = strip_member(label, entry, sentence);
        if (error == 0)
            error = member_entries_add(entries, label, entry, sentence);
        if (error != 0)
            return error;
    }
    qsort(entries->list, entries->count, sizeof(entries->list[0]), compare);
    return etcd_urls_join(label, entries->list, entries->count, ret_cluster, sentence);
}

int etcd_cluster_parse(const char *label, const char *text, struct cluster_spec *ret_cluster,
                       char *sentence)
{
    struct member_entries entries = {.is_printed = false};

    return member_entries_parse(&entries, label, text, ret_cluster, sentence);
}

int etcd_cluster_parse_printed(const char *label, const char *text,
                               struct cluster_spec *ret_cluster, bool *ret_is_exact, char *sentence)
{
    struct member_entries entries = {.is_printed = true};
    int error = member_entries_parse(&entries, label, text, ret_cluster, sentence);

    if (error == 0)
        *ret_is_exact = entries.nameless <= 1;
    return error;
}
