/* SPDX-License-Identifier: MIT */
/* client_options.h -- the options of all commands that ask a server: where it is, how long to
 * wait, and how to print the answer.
 *
 * To get these options, a command makes client_options_argp a child of its own argp parser. The
 * child's input is a struct client_settings; see command_line_default().
 */
#ifndef DECREE_CMD_CLIENT_OPTIONS_H
#define DECREE_CMD_CLIENT_OPTIONS_H

#include <argp.h>
#include <stdint.h>

#include "client_access.h"
#include "output.h"
#include "srv_discovery.h"

#define CLIENT_ENDPOINTS_DEFAULT "127.0.0.1:2379"

struct client_settings { /* A field is NULL or 0 if its option is not given. */
    const char *endpoints;
    const char *folder; /* that of an embedded member, which is asked instead of all servers */
    uint64_t timeout_ms, dial_timeout_ms, keepalive_ms, keepalive_timeout_ms;
    uint64_t request_bytes_max, answer_bytes_max;
    enum output_format format;
    bool native; /* Print decree's own output where that of etcdctl differs. */
    bool hex, debug;
    /* This has a bit for each option that is on the command line, and so overrides its environment
     * variable. */
    unsigned given;
    struct srv_query discovery;
    struct client_access access;
    /* Servers that the command itself has chosen, such as members from a list; may be NULL. If
     * this is set, clients connect to these servers instead of `endpoints`. But `endpoints`
     * still decides whether they must use TLS. */
    const char *chosen;
    bool asks_reserve; /* see struct client_options */
};

extern const struct argp client_options_argp;
/* These are the argp children of a command that needs only client_options_argp. */
extern const struct argp_child client_options_alone[];

/* Switches keepalive pings on, with default times where none are given. Pings are off by
 * default, because an unanswered ping ends the connection. A briefly stalled server would then
 * fail a write whose timeout has not run out. */
void client_options_use_pings(struct client_settings *settings);

/* Returns the servers that an option or a variable names, or nullptr. */
const char *client_options_endpoints(const struct client_settings *settings);

/* Prints `decree help connection`. */
void client_options_print_help(FILE *stream);

/* Returns how many words at the front of argv are common client options and their values. */
int client_options_count(int argc, char **argv);

/* Prints an error for `--write-out protobuf`, and returns the exit status. A command calls this
 * if its output is not a message of the API. */
[[nodiscard]] int client_options_refuse_protobuf(void);

/* Refuses an argument of a command that asks servers about themselves. If it were ignored, another
 * server would answer than the one it names. Only an empty argument, as scripts leave it, passes. */
void client_options_refuse_argument(const char *argument, const struct argp_state *state);

#endif
