/* SPDX-License-Identifier: MIT */
/* client_hints.c -- from words in an error text to the option or command that helps. */
#include "client_hints.h"

#include <stdio.h>
#include <string.h>

#define TRY_TLS \
    "If the server uses TLS, add --certs DIR or --cacert FILE, and write no http:// before its address."
#define TRY_PLAIN "If the server has no TLS, write http:// before its address."

struct hint {
    const char *words, *advice;
};

static const struct hint plain_hints[] = {
    {"expects TLS", "Add --certs DIR or --cacert FILE, and write no http:// before the address."},
    {"does not speak HTTP/2", TRY_TLS},
    {"has closed the connection", TRY_TLS},
    {"connection reset", TRY_TLS},
    {"broken pipe", TRY_TLS},
    {NULL, NULL},
};

/* The other failures of a handshake name their options themselves. */
static const struct hint tls_hints[] = {
    {"its port uses TLS", TRY_PLAIN},
    {"perhaps it does not speak TLS", TRY_PLAIN},
    {"must come from a CA", "--cacert or --certs must name the CA of this cluster."},
    {"has another key", "--cacert or --certs must name the CA of this cluster."},
    {", not for ", "The host in --endpoints must be written as in the certificate."},
    {"refused our certificate",
     "--certs, or --cert and --key, must name a valid client certificate of this cluster."},
    {NULL, NULL},
};

static const struct hint answer_hints[] = {
    {"user name is empty",
     "Authentication is on. Name a user with --user NAME, or with --certs DIR if the server knows users by their certificates."},
    {"permission denied",
     "`decree user get NAME --detail` shows a user's rights, and `decree role grant-permission` adds some. Administration needs the role root."},
    {"invalid user ID or password",
     "Check the name and the password in --user, DECREE_USER and DECREE_PASSWORD."},
    {"no password user",
     "This user is known by a certificate: leave out --user, and add --certs DIR."},
    {"root user does not exist", "`decree user add root` adds that user."},
    {"authentication is not enabled", "Clients need no token until `decree auth enable`."},
    {"user name not found", "`decree user list` lists the users, and `decree user add` adds one."},
    {"role name not found", "`decree role list` lists the roles, and `decree role add` adds one."},
    {"permission is not granted",
     "Name the keys exactly as they were granted; `decree role get ROLE` lists them."},
    {"invalid auth management",
     "While authentication is on, the user root and its role must stay. A range must end after its first key."},
    {NULL, NULL},
};

const char *client_hint_find(const struct client *client)
{
    const char *text = client_error_text(client);
    const struct hint *hint = answer_hints;

    if (strstr(text, "cannot connect") != NULL)
        hint = client_uses_tls(client) ? tls_hints : plain_hints;
    while (hint->words != NULL && strstr(text, hint->words) == NULL)
        hint++;
    return hint->advice;
}

bool client_hint_print(const struct client *client)
{
    const char *advice = client_hint_find(client);

    if (advice != NULL)
        fprintf(stderr, "%s\n", advice);
    return advice != NULL;
}
