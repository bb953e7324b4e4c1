/* SPDX-License-Identifier: MIT */
/* client_hints.c -- finds the option or command that helps, by words in an error text. */
#include "client_hints.h"

#include <stdio.h>
#include <string.h>

#include "advice.h"
#include "client_access.h"
#include "sentence.h"
#include "shown.h"

#define TRY_TLS \
    "If the server uses TLS, add --certs DIR or --cacert FILE, and write no http:// before its address. The port must be the one for clients, by default 2379."
#define TRY_PLAIN "If the server has no TLS, write http:// before its address."
#define NEEDS_QUORUM \
    "The login has failed. A login needs a quorum of the members, but a client certificate needs none: use --certs DIR without --user. `decree diagnose` and `decree events` work without a quorum."
#define ADD_RIGHTS "`decree role grant-permission` adds rights. Administration needs the role root."

#define NO_ROOT_LOGIN \
    "If root has no way to log in, start one member with --reset-root-password FILE."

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

/* These hints are for failed TLS handshakes. Other TLS errors need none, because their texts name
 * the right options. */
static const struct hint tls_hints[] = {
    {"its port uses TLS", TRY_PLAIN},
    {"perhaps it does not speak TLS", TRY_PLAIN},
    {"is self-signed",
     "--cacert can name the server's own certificate. --insecure-skip-tls-verify accepts any server, even an impostor."},
    {"must come from a CA", "--cacert or --certs must name the CA of this cluster."},
    {"has another key", "--cacert or --certs must name the CA of this cluster."},
    {", not for ", "The host in --endpoints must be written as in the certificate."},
    {"refused our certificate",
     "--certs, or --cert and --key, must name a valid client certificate of this cluster."},
    {NULL, NULL},
};

static const struct hint login_hints[] = {
    {"no answer in time", NEEDS_QUORUM},
    {"timed out", NEEDS_QUORUM},
    {"deadline", NEEDS_QUORUM},
    {"no leader", NEEDS_QUORUM},
    {NULL, NULL},
};

static const struct hint grant_hints[] = {
    {"invalid auth management", "A range needs a first key, and must end after it."},
    {NULL, NULL},
};

static const struct hint answer_hints[] = {
    {"user name is empty",
     "Authentication is on. Name a user with --user NAME, or with --certs DIR if the server knows users by their certificates. " NO_ROOT_LOGIN},
    {"permission denied", "`decree user get NAME --detail` shows a user's rights. " ADD_RIGHTS},
    {"invalid user ID or password",
     "Check the name and the password in --user, DECREE_USER and DECREE_PASSWORD."},
    {"no password user",
     "This user is known by a certificate: leave out --user, and add --certs DIR. " NO_ROOT_LOGIN},
    {"database space exceeded",
     "`decree diagnose` says whether the quota, a disk or the memory is full, and what to do. `decree du` shows what fills the store."},
    {"their part of the memory limit",
     "`decree du` shows where the keys are. After a deletion, `decree compact --all` frees their memory."},
    {"too many learner members",
     "A member that joins or replaces another counts as a learner. `decree member status` shows it: start it and wait, or promote or remove it."},
    {"etcdserver: unhealthy cluster",
     "Too few members run for this change. `decree member status` shows which one is down, or waits to be started. Start it, and repeat the command."},
    {"root user does not exist", "`decree user add root` adds that user."},
    {"authentication is not enabled", "Clients need no token until `decree auth enable`."},
    {"user name not found", "`decree user list` lists the users, and `decree user add` adds one."},
    {"role name not found", "`decree role list` lists the roles, and `decree role add` adds one."},
    {"permission is not granted",
     "Name the keys exactly as they were granted; `decree role get ROLE` lists them."},
    {"invalid auth management",
     "While authentication is on, the user root and its role must stay."},
    {NULL, NULL},
};

static const char *hint_look_up(const struct hint *hint, const char *text)
{
    while (hint->words != NULL && strstr(text, hint->words) == NULL)
        hint++;
    return hint->advice;
}

static const char *hint_for_missing_user(const struct client *client)
{
    char name[TLS_NAME_BYTES];

    if (!client_uses_tls(client) || !client_access_common_name(name))
        return NULL;
    if (name[0] == '\0')
        return "Authentication is on, and the certificate names no user. Log in with --user NAME.";
    return "Authentication is on, and the server took no user from the certificate. Log in with --user NAME, or start the server with --client-cert-auth.";
}

static const char *hint_for_denial(const struct client *client,
                                   char buffer[static CLIENT_HINT_BYTES])
{
    const char *user = client_user(client);
    char name[TLS_NAME_BYTES];
    struct tls_words shown;

    if (user == NULL &&
        (!client_uses_tls(client) || !client_access_common_name(name) || name[0] == '\0'))
        return NULL;
    shown = tls_words_of(user != NULL ? user : name);
    snprintf(
        buffer, CLIENT_HINT_BYTES,
        "The %s names the user '%s'. `decree user get %s --detail`, run as root, shows whether that user exists, and its rights. " ADD_RIGHTS,
        user != NULL ? "login" : "certificate", shown.text,
        shown_word(user != NULL ? user : name, "NAME").text);
    return buffer;
}

const char *client_hint_find(const struct client *client, char buffer[static CLIENT_HINT_BYTES])
{
    const char *text = client_error_text(client), *advice = NULL;

    if (strstr(text, "cannot connect") != NULL)
        return hint_look_up(client_uses_tls(client) ? tls_hints : plain_hints, text);
    if (strstr(text, "user name is empty") != NULL)
        advice = hint_for_missing_user(client);
    else if (strstr(text, "permission denied") != NULL)
        advice = hint_for_denial(client, buffer);
    else if (client_failed_in(client, "Authenticate"))
        advice = hint_look_up(login_hints, text);
    else if (client_failed_in(client, "RoleGrantPermission"))
        advice = hint_look_up(grant_hints, text);
    return advice != NULL ? advice : hint_look_up(answer_hints, text);
}

bool client_hint_print(const struct client *client)
{
    char buffer[CLIENT_HINT_BYTES];
    const char *advice = client_hint_find(client, buffer);
    char of_server[SENTENCE_BYTES];

    shown_copy(of_server, sizeof(of_server), client_error_hint(client));
    if (of_server[0] != '\0')
        advice_print(stderr, "%s\n", of_server);
    if (advice != NULL)
        advice_print(stderr, "%s\n", advice);
    return advice != NULL;
}
