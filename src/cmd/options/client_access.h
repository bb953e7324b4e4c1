/* SPDX-License-Identifier: MIT */
/* client_access.h -- the options for TLS and the user, which all client commands have.
 *
 * A value comes from the command line, else from a variable DECREE_*, else from ETCDCTL_*. The
 * commands' --help hides these options; `decree help connection` explains them.
 *
 * The values are global to the process, and come from the first command line that it parses. The
 * password prompt is the last step of that parsing. So the prompt appears only once, and before
 * a command reads its input, blocks signals or starts threads.
 */
#ifndef DECREE_CMD_CLIENT_ACCESS_H
#define DECREE_CMD_CLIENT_ACCESS_H

#include <argp.h>
#include <stdio.h>

#include "client_login.h"
#include "tls_certificate.h"
#include "tls_context.h"

struct client_access {
    bool is_unused; /* A command that asks no server sets this before the parsing. */
    bool is_settled;
    bool wants_tls;         /* An endpoint without a scheme uses TLS. */
    bool only_skips_verify; /* --insecure-skip-tls-verify is the only option that implies TLS. */
    struct tls_settings tls;
    struct client_login *login; /* NULL: there is no user */
    const char *token;          /* replaces the login; NULL: there is none */
};

/* This parses the options for TLS and the user. Its input is a struct client_access. */
extern const struct argp client_access_argp;

/* Reads the common name of the certificate that the options give. The name may be empty. Returns
 * false if no certificate can be read. */
bool client_access_common_name(char ret_name[static TLS_NAME_BYTES]);

/* Prints the help for the options of client_access_argp, and for those of `more`. */
void client_access_print_help(FILE *stream, const struct argp *more);

#endif
