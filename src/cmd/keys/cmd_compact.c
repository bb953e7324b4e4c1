/* SPDX-License-Identifier: MIT */
/* cmd_compact.c -- decree compact REV. */
#include <argp.h>
#include <stdio.h>
#include <string.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "go_values.h"
#include "output.h"

struct compact_arguments {
    struct client_settings settings; /* first: see command_line_default() */
    Etcdserverpb__CompactionRequest request;
};

static const struct argp_option options[] = {
    {"physical", FIELD_KEY(compact_arguments, request.physical), 0, 0,
     "Also wait until the server has freed the memory", 1},
    {0},
};

static const char doc[] =
    "Discards the history before revision REV, and so frees memory. Older revisions can then not be read. The keys "
    "as they are at REV, and all later changes, remain. `decree status` shows the newest revision.\v"
    "Examples:\n"
    "  decree compact 1000\n"
    "  decree compact 1000 --physical --endpoints 10.0.0.1:2379,10.0.0.2:2379\n"
    "\n"
    "Exit status: 0 success; 1 refused, because REV is already compacted or does not exist yet; 64 wrong command "
    "line; 69 no server answered.";

static error_t compact_parse_option(int key, char *argument, struct argp_state *state)
{
    struct compact_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num > 0)
            argp_error(state, "too many arguments: '%s'", argument);
        if (!go_digits_parse(argument, 10, &arguments->request.revision))
            command_line_fail(state, EXIT_FAILED, "REV must be a number, not '%s'", argument);
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the revision is missing");
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

static void compact_print(const void *context, const ProtobufCMessage *response)
{
    const struct compact_arguments *arguments = context;

    if (!arguments->settings.native || !output_answer(arguments->settings.format, response))
        printf("compacted revision %lld\n", (long long)arguments->request.revision);
}

int cmd_compact(int argc, char **argv)
{
    static const struct argp argp = {
        options, compact_parse_option, "REV", doc, client_options_alone, NULL, NULL};
    struct compact_arguments arguments = {.request = ETCDSERVERPB__COMPACTION_REQUEST__INIT};

    arguments.settings.native = strcmp(argv[0], "compact") == 0 && !etcdctl_is_name();
    command_line_parse(&argp, "decree compact", argc, argv, &arguments);
    return client_ask(&arguments.settings, &arguments.request.base, compact_print, &arguments);
}
