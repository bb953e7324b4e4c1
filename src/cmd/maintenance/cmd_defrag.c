/* SPDX-License-Identifier: MIT */
/* cmd_defrag.c -- decree defrag: asks servers to defragment. It exists for scripts that use
 * etcdctl, and for servers that are etcd. */
#include <stdio.h>

#include "client_connection.h"
#include "command_line.h"
#include "commands.h"
#include "data_folder.h"
#include "each_endpoint.h"

enum { KEY_DATA_DIR = 0x300 };

struct defrag_arguments {
    /* This field must be first; see command_line_default(). */
    struct each_endpoint_settings settings;
    const char *data_dir;
};

static const struct argp_option defrag_options[] = {
    {"data-dir", KEY_DATA_DIR, "DIR", 0,
     "Ask no server, and only check that DIR is a data directory of decree", 1},
    {0},
};

static const char defrag_doc[] =
    "Asks each endpoint to defragment its store. etcd needs that to shrink its file. decree frees the space by itself "
    "after `decree compact`, so its servers answer at once and change nothing.\v"
    "Examples:\n"
    "  decree defrag --cluster --timeout 1m\n"
    "\n"
    "Exit status: 0 success; 1 a server refused, or DIR is not a data directory of decree; 64 wrong command line; 69 "
    "a server did not answer.";

static error_t defrag_parse_option(int key, char *argument, struct argp_state *state)
{
    struct defrag_arguments *arguments = state->input;

    switch (key) {
    case KEY_DATA_DIR:
        arguments->data_dir = argument[0] != '\0' ? argument : NULL;
        arguments->settings.client.access.is_unused = arguments->data_dir != NULL;
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static int defrag_ask(void *, struct client *client, const char *endpoint)
{
    enum grpc_status code = client_defragment(client);

    if (code != GRPC_OK) {
        fprintf(stderr, "Failed to defragment etcd member[%s] (%s)\n", endpoint,
                client_error_text(client));
        return client_failure(client, code);
    }
    printf("Finished defragmenting etcd member[%s]\n", endpoint);
    fflush(stdout);
    return EXIT_OK;
}

static int defrag_check_folder(const char *folder)
{
    if (data_folder_has_data(folder))
        return EXIT_OK;
    return command_fail(
        EXIT_FAILED,
        "decree defrag: '%s' is not a data directory of decree, or cannot be read; etcd's own `etcdutl defrag` "
        "defragments one of etcd\n",
        folder);
}

int cmd_defrag(int argc, char **argv)
{
    static const struct argp argp = {
        defrag_options, defrag_parse_option, NULL, defrag_doc, each_endpoint_options, NULL, NULL};
    struct defrag_arguments arguments = {.settings.client.access.is_unused = etcdutl_is_name()};

    command_line_parse(&argp, "decree defrag", argc, argv, &arguments);
    if (arguments.data_dir != NULL)
        return defrag_check_folder(arguments.data_dir);
    if (etcdutl_is_name())
        return command_fail(EXIT_FAILED, "required flag(s) \"data-dir\" not set\n");
    return each_endpoint_run(&arguments.settings, defrag_ask, NULL);
}
