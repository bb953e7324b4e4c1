/* SPDX-License-Identifier: MIT */
/* cmd_status.c -- decree status and decree endpoint status: asks each endpoint for its own status.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "command_feature.h"
#include "command_line.h"
#include "commands.h"
#include "each_endpoint.h"
#include "embedded_backend.h"
#include "endpoint_commands.h"
#include "etcdctl_name.h"
#include "left_out.h"
#include "message_fields.h"
#include "message_json.h"
#include "short_text.h"

#define ERRORS_BYTES 4096u

static const char status_doc[] =
    "Prints the state of each endpoint: version of its API, size of its store, whether it leads, ballot round, end of "
    "its log, and problems. Endpoints that do not answer are named on standard error.\n"
    "\n"
    "On a terminal, `decree status` prints a narrow table with names, releases, and rows for members that are down. "
    "Standard error then has what `decree diagnose` would warn of. A pipe gets a wide table, whose columns stay as they are for scripts; "
    "--names adds those rows and the columns NAME and DECREE to it. STORE is the size that counts for the quota, and DB SIZE is the room "
    "that the store takes.\v"
    "Examples:\n"
    "  decree status\n"
    "  decree status --cluster\n"
    "  decree status --endpoints 127.0.0.1:2379,127.0.0.1:2381 --timeout 1s\n"
    "  decree status --data n1    # a member that a program embeds\n"
    "  decree endpoint status -w table\n"
    "\n"
    "`decree endpoint status` has etcdctl's columns: endpoint, id, version, size, is leader, is learner, term, index, "
    "applied index, errors. It ends with 1 if the endpoints belong to different clusters.\n"
    "\n"
    "Exit status: 0 all servers answered; 1 a server refused; 64 wrong command line; 69 a server did not answer, "
    "or an embedded member has ended.";

struct cluster_ids {
    uint64_t first;
    bool differ;
};

/* `context` is a struct cluster_ids that notes answers of different clusters, or NULL for no such check. */
static enum grpc_status status_ask(void *context, struct client *client,
                                   ProtobufCMessage **ret_message)
{
    struct cluster_ids *ids = context;
    Etcdserverpb__StatusResponse *response;
    enum grpc_status code = client_status(client, &response);

    if (code != GRPC_OK)
        return code;
    *ret_message = &response->base;
    if (ids != nullptr && !each_endpoint_check_cluster(&ids->first, client, response->header))
        ids->differ = true;
    return code;
}

/* Begins a row with the columns that decree's table and etcdctl's have in common. */
static void status_begin_row(struct table *table, const char *endpoint,
                             const Etcdserverpb__StatusResponse *response)
{
    uint64_t id = response->header != NULL ? response->header->member_id : 0;
    char size[SHORT_TEXT_SIZE_BYTES];

    short_text_size(size, sizeof(size), (double)response->dbsize);
    table_add(table, "%s", endpoint);
    table_add(table, "%" PRIx64, id);
    table_add(table, "%s", response->version);
    table_add(table, "%s", size);
    table_add(table, "%s", id != 0 && response->leader == id ? "true" : "false");
}

void status_add_row(struct table *table, const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    /* An embedded member has no store. */
    bool is_embedded = response->header != NULL && response->header->revision == 0;
    char errors[ERRORS_BYTES];

    short_text_join(errors, sizeof(errors), is_embedded ? "; " : ",", response->errors,
                    response->n_errors);
    status_begin_row(table, endpoint, response);
    table_add(table, "%" PRIu64, response->raftterm);
    table_add(table, "%" PRIu64, response->raftindex);
    if (is_embedded)
        table_add(table, "-");
    else
        table_add(table, "%" PRId64, response->header != NULL ? response->header->revision : 0);
    table_add(table, "%s", errors);
}

static void status_print_fields(const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;

    message_fields_print(stdout, message);
    if (response->n_errors == 0)
        puts("\"Errors\" : []"); /* etcdctl prints the empty list too */
    printf("\"Endpoint\" : \"%s\"\n\n", endpoint);
}

static const char *const native_heads[] = {"ENDPOINT", "ID",   "VERSION",  "DB SIZE", "LEADER",
                                           "ROUND",    "SLOT", "REVISION", "ERRORS"};
static const struct each_endpoint_view native_view = {
    .without_format = OUTPUT_TABLE,
    .heads = native_heads,
    .columns = sizeof(native_heads) / sizeof(native_heads[0]),
    .name = "Status",
    .ask = status_ask,
    .add_row = status_add_row,
    .print_fields = status_print_fields,
    .put_json = message_json_put,
};

/* ---- as etcdctl 3.5, with the fields of 3.7 ---- */

static void status_add_etcdctl_row(struct table *table, const char *endpoint,
                                   const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    char errors[ERRORS_BYTES];

    short_text_join(errors, sizeof(errors), ", ", response->errors, response->n_errors);
    status_begin_row(table, endpoint, response);
    table_add(table, "%s", response->islearner ? "true" : "false");
    table_add(table, "%" PRIu64, response->raftterm);
    table_add(table, "%" PRIu64, response->raftindex);
    table_add(table, "%" PRIu64, response->raftappliedindex);
    table_add(table, "%s", errors);
}

static void status_print_text_field(const char *name, const char *text)
{
    struct json_writer json = json_line_begin();

    printf("\"%s\" : ", name);
    json_put_text(&json, NULL, text);
    json_line_end(&json);
}

static void status_print_etcdctl_fields(const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    const Etcdserverpb__DowngradeInfo *downgrade = response->downgradeinfo;
    char errors[ERRORS_BYTES];

    short_text_join(errors, sizeof(errors), " ", response->errors, response->n_errors);
    if (response->header != NULL)
        message_fields_print(stdout, &response->header->base);
    status_print_text_field("Version", response->version);
    status_print_text_field("StorageVersion", response->storageversion);
    printf("\"DBSize\" : %" PRId64 "\n\"DBSizeInUse\" : %" PRId64 "\n\"DBSizeQuota\" : %" PRId64
           "\n",
           response->dbsize, response->dbsizeinuse, response->dbsizequota);
    printf("\"Leader\" : %" PRIu64 "\n\"IsLearner\" : %s\n", response->leader,
           response->islearner ? "true" : "false");
    printf("\"RaftIndex\" : %" PRIu64 "\n\"RaftAppliedIndex\" : %" PRIu64 "\n", response->raftindex,
           response->raftappliedindex);
    printf("\"Errors\" : [%s]\n\"Endpoint\" : \"%s\"\n", errors, endpoint);
    status_print_text_field("DowngradeTargetVersion",
                            downgrade != NULL ? downgrade->targetversion : "");
    printf("\"DowngradeEnabled\" : %s\n\n",
           downgrade != NULL && downgrade->enabled ? "true" : "false");
}

static void status_put_etcdctl_json(struct json_writer *json, const char *name,
                                    const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    Etcdserverpb__StatusResponse known = ETCDSERVERPB__STATUS_RESPONSE__INIT;

    known.header = response->header;
    known.version = response->version;
    known.dbsize = response->dbsize;
    known.leader = response->leader;
    known.raftindex = response->raftindex;
    known.raftterm = response->raftterm;
    known.raftappliedindex = response->raftappliedindex;
    known.errors = response->errors;
    known.n_errors = response->n_errors;
    known.dbsizeinuse = response->dbsizeinuse;
    known.islearner = response->islearner;
    message_json_put(json, name, &known.base);
}

static const char *const etcdctl_heads[] = {"ENDPOINT",  "ID",         "VERSION",
                                            "DB SIZE",   "IS LEADER",  "IS LEARNER",
                                            "RAFT TERM", "RAFT INDEX", "RAFT APPLIED INDEX",
                                            "ERRORS"};
static const struct each_endpoint_view etcdctl_view = {
    .without_format = OUTPUT_SIMPLE,
    .heads = etcdctl_heads,
    .columns = sizeof(etcdctl_heads) / sizeof(etcdctl_heads[0]),
    .name = "Status",
    .subject = "status",
    .ask = status_ask,
    .add_row = status_add_etcdctl_row,
    .print_fields = status_print_etcdctl_fields,
    .put_json = status_put_etcdctl_json,
};

struct status_arguments {
    struct each_endpoint_settings each; /* This field must be first; see command_line_default(). */
    bool names;
};

static const struct argp_option status_options[] = {
    {"names", FIELD_KEY(status_arguments, names), 0, 0,
     "Add names, releases and members that are down, also in a pipe", 1},
    {0},
};

static error_t status_parse_option(int key, char *argument, struct argp_state *state)
{
    return command_line_default(status_options, key, argument, state);
}

static int status_run(const char *command, bool native, int argc, char **argv)
{
    static const struct argp argp = {
        status_options, status_parse_option, NULL, status_doc, each_endpoint_options, NULL, NULL};
    struct status_arguments arguments = {.each.client.native = native};
    const struct client_settings *client = &arguments.each.client;
    struct cluster_ids ids = {};
    int status;

    command_line_parse(&argp, command, argc, argv, &arguments);
    if (arguments.names && command_hooks().show_status == NULL)
        return command_fail(EXIT_USAGE, "%s --names: " LEFT_OUT("insight") "\n", command);
    /* Show the table with the members' names only on a terminal, or with --names. Other output
     * must keep the rows and columns of release 0.2.0, on which scripts rely. */
    if (client->format == OUTPUT_DEFAULT && client->folder == nullptr &&
        command_hooks().show_status != NULL &&
        (arguments.names || (native && client->native && isatty(STDOUT_FILENO))))
        return command_hooks().show_status(&arguments.each);
    status = each_endpoint_show(&arguments.each, client->native ? &native_view : &etcdctl_view,
                                client->native || !etcdctl_is_name() ? &ids : nullptr);
    if (status == EXIT_OK && ids.differ && !native)
        return EXIT_FAILED;
    return status == EXIT_OK && embedded_has_ended() ? EXIT_UNAVAILABLE : status;
}

int cmd_status(int argc, char **argv)
{
    return status_run("decree status", true, argc, argv);
}

int endpoint_status(int argc, char **argv)
{
    return status_run("decree endpoint status", false, argc, argv);
}
