/* SPDX-License-Identifier: MIT */
/* security_arguments.c -- see security_arguments.h. */
#include "security_arguments.h"

#include "command_line.h"

#define LIMITS_GROUP (SECURITY_GROUP + 1)
#define HEADER_BYTES_LEAST 1024u
#define HEADER_BYTES_MOST 65536u
#define COUNT_MAX 1000000u

enum security_key {
    KEY_CERTS = 0x200,
    KEY_CLIENTS_PLAIN,
    KEY_PEERS_PLAIN,
    KEY_AUDIT_LOG,
    KEY_ROOT_PASSWORD,
    KEY_PUBLIC_MEMBERS,
    KEY_USER_REQUESTS,
    KEY_HEADER_BYTES,
    KEY_HEADER_COUNT,
    KEY_REQUEST_MS,
};

static const struct argp_option security_options[] = {
    {NULL, 0, NULL, 0,
     "TLS and users. With a certificate, addresses without http:// have TLS. The member reads certificates, keys, CAs "
     "and CRLs again when they change, and on SIGHUP:",
     SECURITY_GROUP},
    {"certs", KEY_CERTS, "DIR", 0,
     "This member's folder from `decree cert member`. Clients and members then need TLS and a certificate. Single "
     "flags override its files; --client-cert-auth=false admits clients without a certificate",
     SECURITY_GROUP},
    {"client-allow-plaintext", KEY_CLIENTS_PLAIN, NULL, 0,
     "Also admit clients without TLS, while a running cluster changes to TLS", SECURITY_GROUP},
    {"peer-allow-plaintext", KEY_PEERS_PLAIN, NULL, 0,
     "Also work with members without TLS, while a running cluster changes to TLS", SECURITY_GROUP},
    {"audit-log", KEY_AUDIT_LOG, "FILE", 0,
     "Append refused logins and changes of users and roles to this file. SIGHUP opens it again",
     SECURITY_GROUP},
    {"reset-root-password", KEY_ROOT_PASSWORD, "FILE", 0,
     "Give the user root the password in this file. Remove the option before the next start",
     SECURITY_GROUP},
    {"public-member-list", KEY_PUBLIC_MEMBERS, NULL, 0,
     "Let clients list the members without a user, as etcd before 3.5.28 does. Patroni 3 needs this",
     SECURITY_GROUP},
    {NULL, 0, NULL, 0, "Limits for clients:", LIMITS_GROUP},
    {"max-user-requests", KEY_USER_REQUESTS, "N", 0,
     "Limit of open calls of one user at this member (default 65536)", LIMITS_GROUP},
    {"max-header-bytes", KEY_HEADER_BYTES, "N", 0,
     "Limit of the size of a request's headers, from 1024 to 65536 (default 32768, for HTTP/2 65536)",
     LIMITS_GROUP},
    {"max-headers", KEY_HEADER_COUNT, "N", 0,
     "Limit of the number of a request's headers (default 256)", LIMITS_GROUP},
    {"request-read-ms", KEY_REQUEST_MS, "MS", 0,
     "Milliseconds that a client may take to send a request (default 30000)", LIMITS_GROUP},
    {0},
};

/* An empty path usually comes from a shell variable that is not set, and must not switch anything off. */
static const char *take_path(const char *argument, const char *name, struct argp_state *state)
{
    if (argument[0] == '\0')
        argp_error(state, "%s needs a path, but its value is empty", name);
    return argument;
}

static uint32_t take_count(const char *argument, const char *name, struct argp_state *state)
{
    return (uint32_t)command_line_number(argument, name, 1, COUNT_MAX, state);
}

static error_t security_parse_option(int key, char *argument, struct argp_state *state)
{
    struct security_arguments *arguments = state->input;

    switch (key) {
    case KEY_CERTS:
        arguments->certs = take_path(argument, "--certs", state);
        return 0;
    case KEY_CLIENTS_PLAIN:
        arguments->clients_allow_plain = true;
        return 0;
    case KEY_PEERS_PLAIN:
        arguments->peers_allow_plain = true;
        return 0;
    case KEY_AUDIT_LOG:
        arguments->audit_file = take_path(argument, "--audit-log", state);
        return 0;
    case KEY_ROOT_PASSWORD:
        arguments->root_password_file = take_path(argument, "--reset-root-password", state);
        return 0;
    case KEY_PUBLIC_MEMBERS:
        arguments->public_member_list = true;
        return 0;
    case KEY_USER_REQUESTS:
        arguments->user_requests_max = take_count(argument, "--max-user-requests", state);
        return 0;
    case KEY_HEADER_BYTES:
        arguments->header_bytes_max = (uint32_t)command_line_number(
            argument, "--max-header-bytes", HEADER_BYTES_LEAST, HEADER_BYTES_MOST, state);
        return 0;
    case KEY_HEADER_COUNT:
        arguments->header_count_max = take_count(argument, "--max-headers", state);
        return 0;
    case KEY_REQUEST_MS:
        arguments->request_ms = take_count(argument, "--request-read-ms", state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

const struct argp security_argp = {.options = security_options, .parser = security_parse_option};
