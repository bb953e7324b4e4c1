/* SPDX-License-Identifier: MIT */
/* web_access.h -- decides which web pages may use the HTTP routes from a browser.
 *
 * Any page can make its visitor's browser post to a member, so CORS headers alone protect nothing.
 * A request with an Origin is refused, unless the page comes from localhost, from a client URL of
 * the cluster, from an origin of --cors, or from the address that it calls.
 *
 * That last case needs a name that no stranger controls, because a page can point its own name at
 * the member (DNS rebinding): a numeric address, a name that TLS has proved, or one that the
 * machine or the settings have. Other programs may call the member by any name, unless
 * --host-whitelist lists some.
 */
#ifndef DECREE_SERVER_WEB_ACCESS_H
#define DECREE_SERVER_WEB_ACCESS_H

#include "http_call.h"

#define WEB_HOST_BYTES 256u

struct backend;

struct web_access {
    char **hosts,
        **origins; /* Each list ends with NULL, or is NULL. The item "*" stands for all. */
    struct backend *backend;      /* borrowed */
    char machine[WEB_HOST_BYTES]; /* the machine's host name */
};

/* Parses the lists of allowed origins and hosts, which have commas. Errors: NOMEM; INVALID, if an
 * origin is too long or has invalid characters. */
[[nodiscard]] int web_access_open(struct web_access *access, struct backend *backend,
                                  const char *origins, const char *hosts);
void web_access_release(struct web_access *access); /* accepts a zeroed struct */

/* Refuses the requests of foreign pages. It serves as http1_options.admit. */
unsigned web_access_admit_page(const struct web_access *access, const struct http_call *call,
                               const char **ret_text);

/* Does that too, but also applies the list of hosts, and answers for CORS. */
unsigned web_access_admit(const struct web_access *access, struct http_call *call,
                          const char **ret_text);

#endif
