/* SPDX-License-Identifier: MIT */
/* client_options.h -- the options that all commands have which ask a server: where it is, how long to wait, and
 * how to print the answer.
 *
 * A command names client_options_argp as child of its own parser and gives a struct client_settings as the
 * child's input; see command_line_default().
 */
#ifndef DECREE_CMD_CLIENT_OPTIONS_H
#define DECREE_CMD_CLIENT_OPTIONS_H

#include <argp.h>
#include <stdint.h>

#include "client_access.h"
#include "output.h"
#include "srv_discovery.h"

#define CLIENT_ENDPOINTS_DEFAULT "127.0.0.1:2379"

struct client_settings { /* NULL and 0: not given */
    const char *endpoints;
    uint64_t timeout_ms, dial_timeout_ms, keepalive_ms, keepalive_timeout_ms;
    uint64_t request_bytes_max, answer_bytes_max;
    enum output_format format;
    bool native;       /* decree's own output, where etcdctl's differs */
    bool names_native; /* by --native itself, not by --json: decree's own hash and snapshot too */
    bool hex, debug;
    unsigned given; /* a bit for each option whose variable is overridden */
    struct srv_query discovery;
    struct client_access access;
    /* Servers that the command has chosen, such as members from a list. Clients connect to these instead, and
     * `endpoints` still decides whether they must use TLS. */
    const char *chosen;
};

extern const struct argp client_options_argp;
extern const struct argp_child client_options_alone[]; /* for a command that has no other child */

/* Completes the times of pings. Pings are not the default, because a stalled server would end a write before its timeout. */
void client_options_use_pings(struct client_settings *settings);

/* Prints `decree help connection`. */
void client_options_print_help(FILE *stream);

/* Returns how many words at the front of a line are these options and their values. */
int client_options_count(int argc, char **argv);

/* For an output that is no message of the API. Prints an error text, and returns the exit status. */
int client_options_refuse_protobuf(void);

#endif
