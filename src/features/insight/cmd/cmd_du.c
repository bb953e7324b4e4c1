/* SPDX-License-Identifier: MIT */
/* cmd_du.c -- decree du: shows which keys and prefixes fill the store. */
#include <inttypes.h>
#include <unistd.h>

#include "client_connection.h"
#include "command_line.h"
#include "insight.pb-c.h"
#include "insight_calls.h"
#include "insight_command_rows.h"
#include "output_finish.h"
#include "shown.h"
#include "table.h"
#include "usage_scan.h"

/* The default timeout is long, because the server reads all keys with the prefix. */
#define DU_TIMEOUT_MS 600000u
/* The member has this long to show that it is up to date. That is enough for an election. */
#define CONFIRM_MS 3000u

enum { KEY_DEPTH = 0x100, KEY_FOLDER_LIMIT, KEY_SEPARATOR };

struct du_arguments {
    struct client_settings client; /* This field must be first; see command_line_default(). */
    Decree__V1__UsageRequest request;
    bool has_prefix;
};

static const char du_doc[] =
    "Prints how many keys the store has, the bytes that they take now, and the bytes of their history, as a tree of "
    "the largest folders. Then it lists the largest keys, and those that were rewritten most. One member reads its "
    "keys for that, between its other work. With authentication on, the user must be allowed to read them.\v"
    "Examples:\n"
    "  decree du\n"
    "  decree du /registry/pods/ --depth 1 --limit 100\n"
    "  decree du session: --separator :\n"
    "\n"
    "Bytes are those of keys and values. `decree compact` frees the history, and deleted keys are history until then. "
    "In JSON, names are in base64. The default of --timeout is 10m here.\n"
    "\n"
    "Exit status: 0 success; 1 the server refused the request; 64 wrong command line; 69 no server answered.";

static const struct argp_option du_options[] = {
    {"depth", KEY_DEPTH, "N", 0, "Levels of folders, up to 16 (default 3)", 1},
    {"limit", KEY_FOLDER_LIMIT, "N", 0, "Folders in the whole tree, up to 1000 (default 30)", 1},
    {"separator", KEY_SEPARATOR, "CHARACTER", 0, "End of a folder's name (default /)", 1},
    {0},
};

static error_t du_parse_option(int key, char *argument, struct argp_state *state)
{
    struct du_arguments *arguments = state->input;
    Decree__V1__UsageRequest *request = &arguments->request;

    switch (key) {
    case KEY_DEPTH:
        request->depth = (uint32_t)command_line_number(argument, "--depth", 1, USAGE_DEPTH_MAX,
                                                       state);
        return 0;
    case KEY_FOLDER_LIMIT:
        request->limit = (uint32_t)command_line_number(argument, "--limit", 1, USAGE_LIMIT_MAX,
                                                       state);
        return 0;
    case KEY_SEPARATOR:
        if (strlen(argument) != 1)
            argp_error(state, "--separator must be one byte, such as : or .");
        request->separator = client_bytes(argument);
        return 0;
    case ARGP_KEY_ARG:
        if (arguments->has_prefix)
            argp_error(state, "too many arguments: '%s'", argument);
        arguments->has_prefix = true;
        request->prefix = client_bytes(argument);
        return 0;
    default:
        return command_line_default(du_options, key, argument, state);
    }
}

static void du_add_row(struct table *table, const Decree__V1__UsageEntry *entry, int indent,
                       const char *name)
{
    table_add(table, "%9" PRIu64, entry->keys);
    table_add(table, "%7s", shown_size(entry->live_bytes).text);
    table_add(table, "%s", shown_size(entry->history_bytes).text);
    table_add(table, "%" PRIu64, entry->revisions);
    table_add(table, "%*s%s", indent, "",
              name != NULL ? name : shown_bytes(entry->name.data, entry->name.len).text);
}

static void du_begin_table(struct table *table, const char *last_head)
{
    const char *const heads[] = {"KEYS", "LIVE", "HISTORY", "REVISIONS", last_head};

    table_init(table, heads, sizeof(heads) / sizeof(heads[0]));
}

/* Returns the index of the largest entry at `depth` that is not shown yet, or SIZE_MAX if all
 * are shown. It looks only at the children of one parent, which begin at the index `first`. */
static size_t du_next_child(const Decree__V1__UsageReport *report, const bool *is_shown,
                            size_t first, uint32_t depth)
{
    size_t best = SIZE_MAX;
    uint64_t most = 0;

    for (size_t i = first; i < report->n_entries && report->entries[i]->depth >= depth; i++) {
        uint64_t bytes = report->entries[i]->live_bytes + report->entries[i]->history_bytes;

        if (report->entries[i]->depth == depth && !is_shown[i] &&
            (best == SIZE_MAX || bytes > most)) {
            best = i;
            most = bytes;
        }
    }
    return best;
}

/* Adds the entries of this depth and their children to the table, the largest first. `rest` is
 * the parent's entry. Whatever its children do not account for gets the row "(the rest)". The
 * recursion is as deep as the tree, which has at most USAGE_LIMIT_MAX entries. */
static void du_add_children(struct table *table, const Decree__V1__UsageReport *report,
                            bool *is_shown, size_t first, uint32_t depth,
                            Decree__V1__UsageEntry rest)
{
    bool has_child = false;

    for (size_t at; (at = du_next_child(report, is_shown, first, depth)) != SIZE_MAX;) {
        const Decree__V1__UsageEntry *child = report->entries[at];

        is_shown[at] = has_child = true;
        du_add_row(table, child, 2 * (int)depth, NULL);
        du_add_children(table, report, is_shown, at + 1, depth + 1, *child);
        rest.keys -= child->keys;
        rest.live_bytes -= child->live_bytes;
        rest.history_bytes -= child->history_bytes;
        rest.revisions -= child->revisions;
    }
    if (has_child && rest.revisions > 0)
        du_add_row(table, &rest, 2 * (int)depth, "(the rest)");
}

static int du_print_keys(const char *head, Decree__V1__UsageEntry *const *entries, size_t count)
{
    struct table table;

    if (count == 0)
        return EXIT_OK;
    du_begin_table(&table, head);
    for (size_t i = 0; i < count; i++)
        du_add_row(&table, entries[i], 0, NULL);
    putchar('\n');
    return table_print_columns(&table, stdout, "rrrrl");
}

static int du_print(const Decree__V1__UsageReport *report, ProtobufCBinaryData prefix)
{
    bool is_shown[USAGE_LIMIT_MAX] = {false};
    struct table table;
    int status;

    if (report->total == NULL || report->n_entries > USAGE_LIMIT_MAX)
        return command_fail(EXIT_FAILED, "decree: the server's answer is malformed\n");
    du_begin_table(&table, "FOLDER");
    du_add_row(&table, report->total, 0,
               prefix.len > 0 ? shown_bytes(prefix.data, prefix.len).text : "(all keys)");
    du_add_children(&table, report, is_shown, 0, 1, *report->total);
    status = table_print_columns(&table, stdout, "rrrrl");
    if (status == EXIT_OK)
        status = du_print_keys("LARGEST KEYS", report->largest, report->n_largest);
    if (status == EXIT_OK)
        status = du_print_keys("MOST REWRITTEN", report->most_rewritten, report->n_most_rewritten);
    if (status == EXIT_OK)
        status = du_print_keys("MOST HISTORY", report->most_history, report->n_most_history);
    printf("\nAt revision %" PRIu64 ", the whole store takes %s", report->revision,
           shown_size(report->store_bytes).text);
    if (report->quota_bytes > 0)
        printf(" of its quota of %s", shown_size(report->quota_bytes).text);
    puts(".");
    return status;
}

/* Warns if the member that has answered may be behind the cluster. A member reports on its own copy
 * of the store, so that du also works without a quorum. That copy is old if the member is cut off
 * or its disk is full, and a linearizable read then fails.
 *
 * The test reads the list of members instead of a key, so that `decree top` does not show it as a
 * client's load. */
static void du_warn_if_behind(const struct client *answered, const Decree__V1__UsageReport *report)
{
    Decree__V1__MembersReport *members;
    struct client *client;
    enum grpc_status code;

    if (client_new_probe(&client, answered, CONFIRM_MS) != 0)
        return;
    code = client_members_status_at(client, report->member_id, true, &members);
    if (code == GRPC_OK)
        decree__v1__members_report__free_unpacked(members, NULL);
    if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
        fprintf(
            stderr,
            "warning: %s may be behind the cluster, so these figures may be old. Ask another member with --endpoints\n",
            client_endpoint(answered));
    client_free(client);
}

int cmd_du(int argc, char **argv)
{
    static const struct argp argp = {
        du_options, du_parse_option, "[PREFIX]", du_doc, client_options_alone, NULL, NULL};
    struct du_arguments arguments = {.client.native = true,
                                     .request = DECREE__V1__USAGE_REQUEST__INIT};
    ProtobufCMessage *report = NULL;
    struct client *client;
    enum grpc_status code;
    int status;

    command_line_parse(&argp, "decree du", argc, argv, &arguments);
    if (arguments.client.timeout_ms == 0) {
        arguments.client.timeout_ms = DU_TIMEOUT_MS;
        client_options_use_pings(&arguments.client); /* Pings detect a server that has stopped. */
    }
    status = client_connect(&arguments.client, &client);
    if (status != EXIT_OK)
        return status;
    if (isatty(STDERR_FILENO))
        fputs("Reading the keys...\r", stderr);
    code = insight_ask(client, &arguments.request.base, &report);
    if (isatty(STDERR_FILENO))
        fputs("\033[K", stderr);
    if (code == GRPC_UNIMPLEMENTED)
        status = command_fail(EXIT_FAILED, "decree: %s runs etcd, or lacks the part 'insight'\n",
                              client_endpoint(client));
    else if (code != GRPC_OK)
        status = client_failure(client, code);
    else if (!output_answer(arguments.client.format == OUTPUT_TABLE ? OUTPUT_SIMPLE
                                                                    : arguments.client.format,
                            report))
        status = du_print((const void *)report, arguments.request.prefix);
    if (status == EXIT_OK)
        status = output_finish();
    if (status == EXIT_OK)
        du_warn_if_behind(client, (const void *)report);
    protobuf_c_message_free_unpacked(report, NULL);
    client_free(client);
    return status;
}
