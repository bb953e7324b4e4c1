/* SPDX-License-Identifier: MIT */
/* web_access.c -- decides which web pages may use the HTTP routes; see web_access.h. */
#include "web_access.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <decree/error.h>

#define ORIGIN_BYTES_MAX 200u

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

static bool has_item(char **list, const char *item, size_t size)
{
    for (; *list != NULL; list++)
        if (strlen(*list) == size && strncmp(*list, item, size) == 0)
            return true;
    return false;
}

/* Splits a comma-separated list. *ret_list is NULL if all are allowed. Errors: NOMEM. */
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
    if (has_item(list, "*", 1)) {
        free_list(list);
        list = NULL;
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

int web_access_open(struct web_access *access, const char *origins, const char *hosts)
{
    int error;

    *access = (struct web_access){0};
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

/* Returns the value for the header Access-Control-Allow-Origin, or NULL if the page may not read
 * the answers. */
static const char *allowed_origin(const struct web_access *access, const char *origin)
{
    if (access->origins == NULL)
        return "*";
    for (size_t i = 0; origin != NULL && access->origins[i] != NULL; i++)
        if (strcmp(access->origins[i], origin) == 0)
            return access->origins[i];
    return NULL;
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

/* Returns true if the list has the name in a Host header, which is "name", "name:port" or
 * "[address]:port". Any other form is compared as a whole. */
static bool host_allowed(const struct web_access *access, const char *host)
{
    const char *colon, *bracket;

    if (access->hosts == NULL)
        return true;
    if (host == NULL)
        return false;
    bracket = *host == '[' ? strchr(host, ']') : NULL;
    if (bracket != NULL && bracket[1] == ':')
        return has_item(access->hosts, host + 1, (size_t)(bracket - host - 1));
    colon = strchr(host, ':');
    if (colon == NULL || strchr(colon + 1, ':') != NULL)
        colon = host + strlen(host);
    return has_item(access->hosts, host, (size_t)(colon - host));
}

static bool wants_websocket(const struct http_call *call)
{
    const char *upgrade = http_call_header(call, "upgrade");

    return upgrade != NULL && strcasecmp(upgrade, "websocket") == 0;
}

unsigned web_access_admit(const struct web_access *access, struct http_call *call,
                          const char **ret_text)
{
    const char *origin;

    if (!host_allowed(access, http_call_header(call, "host")) && !http_call_peer(call)->has_tls) {
        *ret_text =
            "decree: the name in the Host header is not allowed; add it to the server's --host-whitelist";
        return 421;
    }
    origin = allowed_origin(access, http_call_header(call, "origin"));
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
