/* SPDX-License-Identifier: MIT */
/* web_access.c -- decides which web pages may use the HTTP routes; see web_access.h. */
#include "web_access.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include <decree/error.h>

#include "backend.h"
#include "listen_address.h"

#define ORIGIN_BYTES_MAX 200u

/* ---- sites ---- */

/* The parts of an origin, a client URL or a Host header. */
struct web_site {
    bool is_https;
    char host[WEB_HOST_BYTES]; /* IPv6 without brackets */
    const char *port;          /* points into the parsed text, or to the scheme's default */
};

/* Parses "name" or "[address]", perhaps with ":port". The site's scheme must be set. */
static bool site_parse_host(struct web_site *site, const char *text)
{
    bool has_brackets = text[0] == '[';
    size_t size = strcspn(text + has_brackets, has_brackets ? "]" : ":");
    const char *rest = text + has_brackets + size;

    if (size == 0 || size >= sizeof(site->host) || (has_brackets && *rest++ != ']'))
        return false;
    memcpy(site->host, text + has_brackets, size);
    site->host[size] = '\0';
    if (rest[0] == '\0')
        rest = site->is_https ? ":443" : ":80";
    site->port = rest + 1;
    return rest[0] == ':' && site->port[strspn(site->port, "0123456789")] == '\0';
}

static bool site_parse_url(struct web_site *site, const char *url)
{
    const char *scheme;

    site->is_https = strncmp(url, "https:", strlen("https:")) == 0;
    scheme = site->is_https ? "https://" : "http://";
    return strncmp(url, scheme, strlen(scheme)) == 0 && site_parse_host(site, url + strlen(scheme));
}

static bool site_equals(const struct web_site *a, const struct web_site *b)
{
    return a->is_https == b->is_https && strcasecmp(a->host, b->host) == 0 &&
           strcmp(a->port, b->port) == 0;
}

/* Returns true if the URL is that of the site. With `any_port`, only their hosts count. */
static bool site_has_url(const struct web_site *site, const char *url, bool any_port)
{
    struct web_site other;

    return url != NULL && site_parse_url(&other, url) &&
           (any_port ? strcasecmp(site->host, other.host) == 0 : site_equals(site, &other));
}

/* Returns true if a member of the cluster serves clients at this site. */
static bool site_is_member(const struct web_site *site, struct backend *backend, bool any_port)
{
    size_t count;
    const struct kv_member *members = kv_members(backend->ops->kv(backend), &count);

    for (size_t i = 0; i < count; i++)
        for (size_t url = 0; url < members[i].url_count; url++)
            if (site_has_url(site, (const char *)members[i].urls[url].data, any_port))
                return true;
    return site_has_url(site, backend->client_url, any_port);
}

/* ---- lists ---- */

static void free_list(char **list)
{
    for (char **at = list; at != NULL && *at != NULL; at++)
        free(*at);
    free(list);
}

static size_t count_items(const char *text)
{
    size_t count = 1;

    for (; *text != '\0'; text++)
        count += *text == ',';
    return count;
}

static bool has_item(char **list, const char *item)
{
    for (; list != NULL && *list != NULL; list++)
        if (strcmp(*list, item) == 0)
            return true;
    return false;
}

/* Splits a comma-separated list. *ret_list is NULL if it is empty. Errors: NOMEM. */
static int read_list(const char *text, char ***ret_list)
{
    size_t count = 0;
    char **list;

    *ret_list = NULL;
    if (text == NULL || *text == '\0')
        return 0;
    list = calloc(count_items(text) + 1, sizeof(*list));
    if (list == NULL)
        return DECREE_NOMEM;
    for (;;) {
        size_t size = strcspn(text, ",");

        list[count] = strndup(text, size);
        if (list[count++] == NULL) {
            free_list(list);
            return DECREE_NOMEM;
        }
        if (text[size] == '\0')
            break;
        text += size + 1;
    }
    *ret_list = list;
    return 0;
}

/* ---- origins ---- */

static int check_origins(char **origins)
{
    for (; origins != NULL && *origins != NULL; origins++) {
        if (strlen(*origins) > ORIGIN_BYTES_MAX)
            return DECREE_INVALID;
        for (const char *at = *origins; *at != '\0'; at++)
            if (*at <= ' ' || *at == 0x7f)
                return DECREE_INVALID;
    }
    return 0;
}

int web_access_open(struct web_access *access, struct backend *backend, const char *origins,
                    const char *hosts)
{
    int error;

    *access = (struct web_access){.backend = backend};
    (void)gethostname(access->machine, sizeof(access->machine) - 1);
    error = read_list(origins, &access->origins);
    if (error == 0)
        error = read_list(hosts, &access->hosts);
    if (error == 0)
        error = check_origins(access->origins);
    if (error != 0)
        web_access_release(access);
    return error;
}

void web_access_release(struct web_access *access)
{
    free_list(access->hosts);
    free_list(access->origins);
    *access = (struct web_access){0};
}

static void add_cors_headers(struct http_call *call, const char *origin)
{
    http_call_add_header(call, (struct http_field){"Access-Control-Allow-Methods",
                                                   "POST, GET, OPTIONS, PUT, DELETE"});
    http_call_add_header(call, (struct http_field){"Access-Control-Allow-Origin", origin});
    http_call_add_header(call, (struct http_field){"Access-Control-Allow-Headers",
                                                   "accept, content-type, authorization"});
}

/* ---- requests ---- */

static bool host_is_listed(const struct web_access *access, const char *host)
{
    for (char **item = access->hosts; item != NULL && *item != NULL; item++) {
        struct web_site listed = {0};

        if (strcasecmp(*item, host) == 0 || (**item == '[' && site_parse_host(&listed, *item) &&
                                             strcasecmp(listed.host, host) == 0))
            return true;
    }
    return false;
}

/* Finds the site that the client has called. */
static bool site_of_call(const struct http_call *call, struct web_site *ret_site)
{
    const char *host = http_call_header(call, "host");

    ret_site->is_https = http_call_peer(call)->has_tls;
    return host != NULL && site_parse_host(ret_site, host);
}

static bool passes_whitelist(const struct web_access *access, const struct http_call *call)
{
    struct web_site called;

    return access->hosts == NULL || has_item(access->hosts, "*") || http_call_peer(call)->has_tls ||
           (site_of_call(call, &called) && host_is_listed(access, called.host));
}

/* Returns true if no stranger can have served a page under this site's name. */
static bool site_is_own(const struct web_access *access, const struct web_site *site)
{
    struct in6_addr numeric;

    for (char **origin = access->origins; origin != NULL && *origin != NULL; origin++)
        if (site_has_url(site, *origin, true))
            return true;
    return site->is_https || inet_pton(AF_INET, site->host, &numeric) == 1 ||
           inet_pton(AF_INET6, site->host, &numeric) == 1 ||
           listen_address_is_loopback(site->host) || strcasecmp(site->host, access->machine) == 0 ||
           (strcmp(site->host, "*") != 0 && host_is_listed(access, site->host)) ||
           site_is_member(site, access->backend, true);
}

static bool origin_is_allowed(const struct web_access *access, const struct http_call *call,
                              const char *origin)
{
    const char *relation = http_call_header(call, "sec-fetch-site");
    struct web_site page, called;

    if (has_item(access->origins, origin))
        return true;
    if (!site_parse_url(&page, origin))
        return false;
    /* This is the console behind a proxy with TLS: the browser has checked the name, and has
     * called the page's own server. A page cannot set that header. */
    if (page.is_https && relation != NULL && strcmp(relation, "same-origin") == 0)
        return true;
    return listen_address_is_loopback(page.host) || site_is_member(&page, access->backend, false) ||
           (site_of_call(call, &called) && site_equals(&page, &called) &&
            site_is_own(access, &called));
}

/* A browser names no origin in a GET to the page's own server, so the name in Host is judged. It
 * sends Sec-Fetch-Mode only if that name is beyond doubt: with TLS, or for localhost. */
static bool page_is_allowed(const struct web_access *access, const struct http_call *call)
{
    const char *origin = http_call_header(call, "origin");
    struct web_site called;

    if (has_item(access->origins, "*"))
        return true;
    if (origin != NULL)
        return origin_is_allowed(access, call, origin);
    return !http_call_is_of_browser(call) || http_call_header(call, "sec-fetch-mode") != NULL ||
           (site_of_call(call, &called) && site_is_own(access, &called));
}

unsigned web_access_admit_page(const struct web_access *access, const struct http_call *call,
                               const char **ret_text)
{
    if (page_is_allowed(access, call))
        return 0;
    *ret_text =
        "decree: this web page is not known as the cluster's own; if it is yours, add its origin to "
        "the members' --cors, as in --cors http://name.example:2379";
    return 403;
}

static bool wants_websocket(const struct http_call *call)
{
    const char *upgrade = http_call_header(call, "upgrade");

    return upgrade != NULL && strcasecmp(upgrade, "websocket") == 0;
}

unsigned web_access_admit(const struct web_access *access, struct http_call *call,
                          const char **ret_text)
{
    const char *origin = has_item(access->origins, "*") ? "*" : http_call_header(call, "origin");
    unsigned status;

    if (!passes_whitelist(access, call)) {
        *ret_text =
            "decree: the name in the Host header is not allowed; add it to the server's --host-whitelist";
        return 421;
    }
    status = web_access_admit_page(access, call, ret_text);
    if (status != 0)
        return status;
    if (origin != NULL)
        add_cors_headers(call, origin);
    if (strcmp(http_call_request(call)->method, "OPTIONS") == 0) {
        *ret_text = "";
        return 200;
    }
    if (wants_websocket(call)) {
        *ret_text =
            "decree: WebSockets are not supported; POST the request, and the answer is a stream with a JSON object "
            "on each line";
        return 501;
    }
    return 0;
}
