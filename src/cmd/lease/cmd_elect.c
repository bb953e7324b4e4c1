/* SPDX-License-Identifier: MIT */
/* cmd_elect.c -- decree elect NAME PROPOSAL, and decree elect --listen NAME. */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_connection.h"
#include "client_session.h"
#include "command_line.h"
#include "commands.h"
#include "lock_session.h"
#include "output.h"
#include "output_finish.h"

/* This is the lease's time to live. etcdctl uses the same. */
#define ELECT_TTL_SECONDS 60

struct elect_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *name, *proposal;
    bool listen;
};

static const struct argp_option elect_options[] = {
    {"listen", 'l', 0, 0, "Only observe: print each leader's proposal, until Ctrl-C", 1},
    {0},
};

static const char elect_doc[] =
    "Campaigns for leadership in election NAME, and keeps it until Ctrl-C. Waits until it is the leader, then "
    "prints its key and PROPOSAL, a text that observers see. With --listen it does not campaign, but prints the key "
    "and the proposal of each leader, and each change of the proposal.\v"
    "Examples:\n"
    "  decree elect scheduler \"$(hostname)\"\n"
    "  decree elect --listen scheduler\n"
    "  decree elect --listen scheduler --json | jq -r '.kv.value | @base64d'\n"
    "\n"
    "If the leader's process dies, another candidate leads after a minute at most. If an observer's server "
    "fails, it continues at the next one.\n"
    "\n"
    "Exit status: 0 ended by Ctrl-C as leader or observer; 1 ended by Ctrl-C before it was the leader, or "
    "leadership was lost or not given up; 64 wrong command line; 69 no server answered.";

static error_t elect_parse_option(int key, char *argument, struct argp_state *state)
{
    struct elect_arguments *arguments = state->input;

    switch (key) {
    case 'l':
        arguments->listen = true;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            arguments->name = argument;
        else if (state->arg_num == 1)
            arguments->proposal = argument;
        else
            argp_error(state, "too many arguments: '%s'; a proposal with spaces needs quotes",
                       argument);
        return 0;
    case ARGP_KEY_END:
        if (arguments->name == NULL)
            argp_error(state, "the name of the election is missing");
        if (arguments->listen && arguments->proposal != NULL)
            argp_error(state, "--listen cannot be combined with a proposal: '%s'",
                       arguments->proposal);
        if (!arguments->listen && arguments->proposal == NULL)
            argp_error(state, "the proposal is missing; to observe without one, use --listen");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

/* ---- --listen ---- */

static bool print_leader(void *context, const V3electionpb__LeaderResponse *response)
{
    const struct elect_arguments *arguments = context;
    Etcdserverpb__RangeResponse as_get = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    Mvccpb__KeyValue *pair = response->kv;

    as_get.header = response->header;
    as_get.kvs = &pair;
    as_get.n_kvs = 1;
    if (!output_answer(arguments->settings.format,
                       arguments->settings.native ? &response->base : &as_get.base))
        output_pair(pair, arguments->settings.hex);
    return output_finish() == EXIT_OK;
}

static int look_on(struct elect_arguments *arguments)
{
    V3electionpb__LeaderRequest request = V3ELECTIONPB__LEADER_REQUEST__INIT;
    struct client *client;
    enum grpc_status code;
    int status;

    status = client_connect(&arguments->settings, &client);
    if (status != EXIT_OK)
        return status;
    command_end_on_signal();
    request.name = client_bytes(arguments->name);
    code = client_observe(client, &request, print_leader, arguments);
    status = output_finish();
    if (status == EXIT_OK)
        status = client_failure(client, code);
    client_free(client);
    return status;
}

/* ---- leading ---- */

static int lead(const struct elect_arguments *arguments)
{
    static struct lock_session session;
    int status = lock_session_begin(&session, &arguments->settings, "decree elect",
                                    ELECT_TTL_SECONDS);

    if (status != EXIT_OK)
        return status;
    status = lock_session_contend(&session, arguments->name, arguments->proposal);
    if (status == EXIT_OK)
        status = lock_session_print(&session);
    if (status != EXIT_OK)
        lock_session_end(&session, etcdctl_usual_status(status));
    lock_session_rest(&session);
}

int cmd_elect(int argc, char **argv)
{
    static const struct argp argp = {elect_options, elect_parse_option,   "NAME [PROPOSAL]",
                                     elect_doc,     client_options_alone, NULL,
                                     NULL};
    static struct elect_arguments arguments;

    command_line_parse(&argp, "decree elect", argc, argv, &arguments);
    return arguments.listen ? look_on(&arguments) : lead(&arguments);
}
