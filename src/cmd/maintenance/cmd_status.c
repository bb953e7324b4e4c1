/* SPDX-License-Identifier: MIT */
/* cmd_status.c -- decree status and decree endpoint status: each endpoint asked for itself. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "command_line.h"
#include "commands.h"
#include "each_endpoint.h"
#include "endpoint_commands.h"
#include "merged_findings.h"
#include "message_fields.h"
#include "message_json.h"
#include "output_finish.h"
#include "short_text.h"

#define ERRORS_BYTES 4096u

static const char doc[] =
    "Prints the state of each endpoint: version of its API, size of its store, whether it leads, ballot round, end of "
    "its log, and problems. Endpoints that do not answer are named on standard error.\n"
    "\n"
    "On a terminal, or with --names, `decree status` adds each name and release, and rows for members that are down. "
    "Standard error then has what `decree diagnose` would warn of.\v"
    "Examples:\n"
    "  decree status\n"
    "  decree status --cluster\n"
    "  decree status --endpoints 127.0.0.1:2379,127.0.0.1:2381 --timeout 1s\n"
    "  decree endpoint status -w table\n"
    "\n"
    "`decree endpoint status` has etcdctl's columns: endpoint, id, version, size, is leader, is learner, term, index, "
    "applied index, errors.\n"
    "\n"
    "Exit status: 0 all servers answered; 1 a server refused; 64 wrong command line; 69 a server did not answer.";

static enum grpc_status status_ask(void *context, struct client *client,
                                   ProtobufCMessage **ret_message)
{
    (void)context;
    return client_status(client, (Etcdserverpb__StatusResponse **)ret_message);
}

/* Both views begin with these columns. */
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

static void status_add_row(struct table *table, const char *endpoint,
                           const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    char errors[ERRORS_BYTES];

    short_text_list(errors, sizeof(errors), response->errors, response->n_errors);
    status_begin_row(table, endpoint, response);
    table_add(table, "%" PRIu64, response->raftterm);
    table_add(table, "%" PRIu64, response->raftindex);
    table_add(table, "%" PRId64, response->header != NULL ? response->header->revision : 0);
    table_add(table, "%s", errors);
}

static void status_print_fields(const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;

    message_fields_print(stdout, message);
    if (response->n_errors == 0)
        puts("\"Errors\" : []"); /* as etcdctl */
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
    .print_json = message_json_print,
};

/* ---- for people: the same columns, then the name and the release ---- */

struct status_row {
    char endpoint[ENDPOINT_URL_BYTES], error[SHOWN_BYTES];
    Etcdserverpb__StatusResponse *response; /* NULL: it has not answered */
    Decree__V1__Diagnosis *diagnosis;       /* likewise, or it is etcd or an earlier release */
};

struct status_rows {
    size_t count;
    struct status_row list[ENDPOINTS_MAX];
    struct merged_findings merged;
};

static int status_gather(void *context, struct client *client, const char *endpoint)
{
    Decree__V1__DiagnoseRequest request = DECREE__V1__DIAGNOSE_REQUEST__INIT;
    struct status_rows *rows = context;
    struct status_row *row = &rows->list[rows->count++];
    enum grpc_status code = client_status(client, &row->response);

    (void)snprintf(row->endpoint, sizeof(row->endpoint), "%s", endpoint);
    if (code != GRPC_OK) {
        shown_copy(row->error, sizeof(row->error), client_error_text(client));
        return client_failure(client, code);
    }
    if (client_request(client, &request.base, (ProtobufCMessage **)&row->diagnosis) == GRPC_OK &&
        row->diagnosis->quorum != NULL)
        merged_findings_add(&rows->merged, row->diagnosis);
    return EXIT_OK;
}

static bool status_row_is(const struct status_row *row, const Decree__V1__MemberView *view)
{
    if (row->response != NULL)
        return row->response->header != NULL && row->response->header->member_id == view->id;
    for (size_t i = 0; i < view->n_client_urls; i++)
        if (strcmp(url_address(row->endpoint), url_address(view->client_urls[i])) == 0)
            return true;
    return false;
}

/* view may be NULL. */
static void status_add_silent(struct table *table, const char *endpoint,
                              const Decree__V1__MemberView *view, const char *error)
{
    table_add(table, "%s", shown_text(endpoint).text);
    if (view != NULL)
        table_add(table, "%" PRIx64, view->id);
    else
        table_add(table, "-");
    for (size_t i = 0; i < 6; i++)
        table_add(table, "-");
    table_add(table, "%s", error);
    table_add(table, "%s", view != NULL ? shown_text(view->name).text : "-");
    table_add(table, "-");
}

static void status_add_asked(struct table *table, const struct status_row *row,
                             const Decree__V1__Diagnosis *best)
{
    const Decree__V1__MemberView *view = NULL;

    for (size_t i = 0; best != NULL && i < best->n_members; i++)
        view = status_row_is(row, best->members[i]) ? best->members[i] : view;
    if (row->response == NULL) {
        status_add_silent(table, row->endpoint, view, row->error);
        return;
    }
    status_add_row(table, row->endpoint, &row->response->base);
    table_add(table, "%s", view != NULL ? shown_text(view->name).text : "-");
    table_add(table, "%s", row->diagnosis != NULL ? shown_text(row->diagnosis->version).text : "-");
}

/* Rows of servers that have answered come first, where scripts expect them. */
static int status_print_rows(const struct status_rows *rows)
{
    static const char *const heads[] = {"ENDPOINT", "ID",    "VERSION", "DB SIZE",
                                        "LEADER",   "ROUND", "SLOT",    "REVISION",
                                        "ERRORS",   "NAME",  "DECREE"};
    const Decree__V1__Diagnosis *best = rows->merged.best;
    size_t answered = 0;
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < rows->count; i++) {
        if (rows->list[i].response != NULL)
            status_add_asked(&table, &rows->list[i], best);
        answered += rows->list[i].response != NULL;
    }
    for (size_t i = 0; i < rows->count && answered > 0; i++)
        if (rows->list[i].response == NULL)
            status_add_asked(&table, &rows->list[i], best);
    for (size_t i = 0; best != NULL && i < best->n_members; i++) {
        const Decree__V1__MemberView *view = best->members[i];
        bool is_left_out = view->is_heard;

        for (size_t j = 0; j < rows->count; j++)
            is_left_out = is_left_out || status_row_is(&rows->list[j], view);
        if (!is_left_out)
            status_add_silent(&table, view->n_client_urls > 0 ? view->client_urls[0] : "-", view,
                              "down or cut off");
    }
    return table_print(&table);
}

static int status_show(const struct each_endpoint_settings *settings)
{
    static struct status_rows rows;
    int worst = each_endpoint_run(settings, status_gather, &rows);
    int status = status_print_rows(&rows);

    status = status == EXIT_OK ? output_finish() : status;
    if (merged_findings_are_grave(&rows.merged)) {
        merged_findings_print_quorum(&rows.merged, stderr);
        merged_findings_print(&rows.merged, stderr, (struct findings_style){0});
    }
    for (size_t i = 0; i < rows.count; i++) {
        protobuf_c_message_free_unpacked((ProtobufCMessage *)rows.list[i].response, NULL);
        protobuf_c_message_free_unpacked((ProtobufCMessage *)rows.list[i].diagnosis, NULL);
    }
    return status > worst ? status : worst;
}

/* ---- as etcdctl 3.5 ---- */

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

static void status_print_etcdctl_fields(const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__StatusResponse *response = (const void *)message;
    char errors[ERRORS_BYTES];

    short_text_join(errors, sizeof(errors), " ", response->errors, response->n_errors);
    if (response->header != NULL)
        message_fields_print(stdout, &response->header->base);
    printf("\"Version\" : ");
    string_json_print(stdout, response->version);
    printf("\n\"DBSize\" : %" PRId64 "\n\"Leader\" : %" PRIu64 "\n\"IsLearner\" : %s\n",
           response->dbsize, response->leader, response->islearner ? "true" : "false");
    printf("\"RaftIndex\" : %" PRIu64 "\n\"RaftTerm\" : %" PRIu64
           "\n\"RaftAppliedIndex\" : %" PRIu64 "\n",
           response->raftindex, response->raftterm, response->raftappliedindex);
    printf("\"Errors\" : [%s]\n\"Endpoint\" : \"%s\"\n\n", errors, endpoint);
}

static void status_print_etcdctl_json(FILE *stream, const ProtobufCMessage *message)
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
    message_json_print(stream, &known.base);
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
    .print_json = status_print_etcdctl_json,
};

struct status_arguments {
    struct each_endpoint_settings each; /* first: see command_line_default() */
    bool names;
};

static const struct argp_option status_options[] = {
    {"names", FIELD_KEY(status_arguments, names), 0, 0,
     "Print the table for people, also into a pipe", 1},
    {0},
};

static error_t status_parse_option(int key, char *argument, struct argp_state *state)
{
    return command_line_default(status_options, key, argument, state);
}

static int status_run(const char *command, bool native, int argc, char **argv)
{
    static const struct argp argp = {
        status_options, status_parse_option, NULL, doc, each_endpoint_options, NULL, NULL};
    struct status_arguments arguments = {.each.client.native = native};
    const struct client_settings *client = &arguments.each.client;

    command_line_parse(&argp, command, argc, argv, &arguments);
    /* Programs count the rows and columns that 0.2.0 prints. */
    if (client->format == OUTPUT_DEFAULT &&
        (arguments.names || (native && client->native && isatty(STDOUT_FILENO))))
        return status_show(&arguments.each);
    return each_endpoint_show(&arguments.each, client->native ? &native_view : &etcdctl_view, NULL);
}

int cmd_status(int argc, char **argv)
{
    return status_run("decree status", true, argc, argv);
}

int endpoint_status(int argc, char **argv)
{
    return status_run("decree endpoint status", false, argc, argv);
}
