/* SPDX-License-Identifier: MIT */
/* web_access.h -- decides which web pages may use the HTTP routes from a browser. There are two
 * lists:
 *
 *     hosts    A foreign page may point its own name at this member (DNS rebinding). With a list
 *              of names, a request whose Host is none of them is answered with 421. Over TLS any
 *              name is allowed, because the browser has checked it against the certificate.
 *     origins  A browser lets a page of another origin read the answers only if they allow it
 *              (CORS). Its preflight request, OPTIONS, always gets 200, and only the headers of
 *              that answer show whether the page is allowed.
 *
 * Both lists are separated by commas. As in etcd, a missing list, or one with an asterisk, allows
 * all.
 */
#ifndef DECREE_SERVER_WEB_ACCESS_H
#define DECREE_SERVER_WEB_ACCESS_H

#include "http_call.h"

struct web_access {
    /* The allowed host names, ending with NULL. If the list itself is NULL, all are allowed. */
    char **hosts;
    char **origins; /* has the same form as `hosts` */
};

/* Parses the lists of allowed origins and hosts. Errors: NOMEM; INVALID, if an origin is too long
 * or has invalid characters. */
int web_access_open(struct web_access *access, const char *origins, const char *hosts);
void web_access_release(struct web_access *access); /* accepts a zeroed struct */

/* Checks a request's host and origin against the allowed ones. It serves as http1_options.admit. */
unsigned web_access_admit(const struct web_access *access, struct http_call *call,
                          const char **ret_text);

#endif
