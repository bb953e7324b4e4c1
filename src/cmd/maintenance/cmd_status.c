/* SPDX-License-Identifier: MIT */
/* cmd_status.c -- decree status and decree endpoint status: each endpoint asked for itself. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "command_line.h"
#include "commands.h"
#include "each_endpoint.h"
#include "endpoint_commands.h"
#include "judgement_print.h"
#include "message_fields.h"
#include "message_json.h"
#include "output_finish.h"
#include "screen.h"
#include "short_text.h"

#define ERRORS_BYTES 4096u

static const char doc[] =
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

/* ---- with names ---- */

struct status_row {
    char endpoint[ENDPOINT_URL_BYTES], error[SHOWN_BYTES];
    Etcdserverpb__StatusResponse *response; /* NULL: it has not answered */
    Decree__V1__Diagnosis *diagnosis;       /* likewise, or it is etcd or an earlier release */
};

struct status_rows {
    size_t count;
    struct status_row list[ENDPOINTS_MAX];
    struct judgement judgement;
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
    (void)client_request(client, &request.base, (ProtobufCMessage **)&row->diagnosis);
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
static struct shown status_name(const char *endpoint, const Decree__V1__MemberView *view)
{
    return shown_text(view != NULL ? view->name : url_address(endpoint));
}

static const Decree__V1__MemberView *status_view_of(const struct status_row *row,
                                                    const Decree__V1__Diagnosis *best)
{
    for (size_t i = 0; best != NULL && i < best->n_members; i++)
        if (status_row_is(row, best->members[i]))
            return best->members[i];
    return NULL;
}

/* Whether the member is not among the endpoints, and the best informed member does not hear it. */
static bool status_is_missed(const struct status_rows *rows, const Decree__V1__MemberView *view)
{
    for (size_t i = 0; i < rows->count; i++)
        if (status_row_is(&rows->list[i], view))
            return false;
    return !view->is_heard;
}

/* ---- for a pipe: the wide table, and then the name and the release, as in 0.3.0 ---- */

static void status_add_wide_silent(struct table *table, const char *endpoint,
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

/* Rows of servers that have answered come first, where scripts expect them. */
static int status_print_wide(const struct status_rows *rows)
{
    static const char *const heads[] = {"ENDPOINT", "ID",    "VERSION", "DB SIZE",
                                        "LEADER",   "ROUND", "SLOT",    "REVISION",
                                        "ERRORS",   "NAME",  "DECREE"};
    const Decree__V1__Diagnosis *best = rows->judgement.best;
    const struct status_row *end = rows->list + rows->count;
    bool has_answer = false;
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (const struct status_row *row = rows->list; row < end; row++) {
        const Decree__V1__MemberView *view = status_view_of(row, best);

        if (row->response == NULL)
            continue;
        has_answer = true;
        status_add_row(&table, row->endpoint, &row->response->base);
        table_add(&table, "%s", view != NULL ? shown_text(view->name).text : "-");
        table_add(&table, "%s",
                  row->diagnosis != NULL ? shown_text(row->diagnosis->version).text : "-");
    }
    for (const struct status_row *row = rows->list; row < end && has_answer; row++)
        if (row->response == NULL)
            status_add_wide_silent(&table, row->endpoint, status_view_of(row, best), row->error);
    for (size_t i = 0; best != NULL && i < best->n_members; i++) {
        const Decree__V1__MemberView *view = best->members[i];

        if (status_is_missed(rows, view))
            status_add_wide_silent(&table, view->n_client_urls > 0 ? view->client_urls[0] : "-",
                                   view, "down or cut off");
    }
    return table_print(&table);
}

/* ---- for a terminal: a table of 80 columns, with the problems below it ---- */

static void status_add_silent(struct table *table, const char *endpoint,
                              const Decree__V1__MemberView *view, const char *state)
{
    table_add(table, "%s", view != NULL ? shown_text(view->name).text : "-");
    table_add(table, "%s", state);
    for (size_t i = 0; i < 4; i++)
        table_add(table, "-");
    table_add(table, "%s", shown_text(url_address(endpoint)).text);
}

static void status_add_asked(struct table *table, const struct status_row *row,
                             const Decree__V1__MemberView *view)
{
    const Etcdserverpb__StatusResponse *response = row->response;
    bool leads;

    if (response == NULL || response->header == NULL) {
        status_add_silent(table, row->endpoint, view, "no answer");
        return;
    }
    leads = response->leader != 0 && response->leader == response->header->member_id;
    table_add(table, "%s", view != NULL ? shown_text(view->name).text : "-");
    table_add(table, "%s", leads ? "leader" : response->islearner ? "learner" : "voter");
    table_add(table, "%s", row->diagnosis != NULL ? shown_text(row->diagnosis->version).text : "-");
    table_add(table, "%s", shown_size((uint64_t)response->dbsizeinuse).text);
    table_add(table, "%" PRIu64, response->raftindex);
    table_add(table, "%" PRId64, response->header->revision);
    table_add(table, "%s", shown_text(url_address(row->endpoint)).text);
}

static void status_add_missed(struct table *table, const struct status_rows *rows)
{
    const Decree__V1__Diagnosis *best = rows->judgement.best;

    for (size_t i = 0; best != NULL && i < best->n_members && i < MARGIN_MEMBERS_MAX; i++) {
        const Decree__V1__MemberView *view = best->members[i];

        if (status_is_missed(rows, view))
            status_add_silent(table, view->n_client_urls > 0 ? view->client_urls[0] : "-", view,
                              judgement_absence(&rows->judgement, i));
    }
}

static void status_print_problems(const struct status_row *row, const Decree__V1__MemberView *view,
                                  size_t width)
{
    char text[SENTENCE_BYTES];

    for (size_t i = 0; row->response != NULL && i < row->response->n_errors; i++) {
        (void)snprintf(text, sizeof(text), "%s: %.800s", status_name(row->endpoint, view).text,
                       row->response->errors[i]);
        paragraph_print(stdout, NULL, text, width);
    }
}

/* Servers that have not answered are already named on standard error, with the reason. */
static int status_print_rows(const struct status_rows *rows, size_t width)
{
    static const char *const heads[] = {"NAME", "STATE",    "DECREE",  "STORE",
                                        "SLOT", "REVISION", "ENDPOINT"};
    const Decree__V1__Diagnosis *best = rows->judgement.best;
    size_t answered = 0;
    struct table table;
    int status;

    for (size_t i = 0; i < rows->count; i++)
        answered += rows->list[i].response != NULL;
    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < rows->count && answered > 0; i++)
        status_add_asked(&table, &rows->list[i], status_view_of(&rows->list[i], best));
    status_add_missed(&table, rows);
    status = table_print_within(&table, stdout, "lllrrrl", width);
    for (size_t i = 0; i < rows->count; i++)
        status_print_problems(&rows->list[i], status_view_of(&rows->list[i], best), width);
    return status;
}

static int status_show(const struct each_endpoint_settings *settings)
{
    static struct status_rows rows;
    int worst = each_endpoint_run(settings, status_gather, &rows);
    Decree__V1__Diagnosis *diagnoses[ENDPOINTS_MAX] = {NULL};
    size_t width = screen_size().columns;
    int status;

    for (size_t i = 0; i < rows.count; i++)
        diagnoses[i] = rows.list[i].diagnosis;
    judgement_of(&rows.judgement, diagnoses, rows.count);
    status = width > 0 ? status_print_rows(&rows, width) : status_print_wide(&rows);
    status = status == EXIT_OK ? output_finish() : status;
    if (judgement_is_grave(&rows.judgement)) {
        judgement_print_margin(&rows.judgement, stderr, width);
        judgement_print_findings(&rows.judgement, stderr, (struct findings_style){.width = width});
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
        status_options, status_parse_option, NULL, doc, each_endpoint_options, NULL, NULL};
    struct status_arguments arguments = {.each.client.native = native};
    const struct client_settings *client = &arguments.each.client;

    command_line_parse(&argp, command, argc, argv, &arguments);
    /* Scripts count the rows and columns that 0.2.0 prints, so a pipe gets more only with --names. */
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
