/* SPDX-License-Identifier: MIT */
/* status_names.c -- see status_names.h. */
#include "status_names.h"

#include <inttypes.h>
#include <stdio.h>

#include "commands.h"
#include "endpoint_commands.h"
#include "insight_calls.h"
#include "judgement_print.h"
#include "output_finish.h"
#include "screen.h"

struct status_row {
    char endpoint[ENDPOINT_URL_BYTES], error[SHOWN_BYTES];
    Etcdserverpb__StatusResponse *response; /* NULL if the server has not answered */
    /* This is NULL if the server has not answered, or is etcd or an earlier release of decree. */
    Decree__V1__Diagnosis *diagnosis;
};

struct status_rows {
    const struct each_endpoint_settings *settings;
    struct each_endpoint_heard heard;
    size_t count;
    struct status_row list[ENDPOINTS_MAX];
    struct judgement judgement;
};

static enum grpc_status status_call(void *, struct client *client, ProtobufCMessage **ret_message)
{
    return client_status(client, (Etcdserverpb__StatusResponse **)ret_message);
}

static int status_gather(void *context, struct client *client, const char *endpoint)
{
    Decree__V1__DiagnoseRequest request = DECREE__V1__DIAGNOSE_REQUEST__INIT;
    struct status_rows *rows = context;
    struct status_row *row = &rows->list[rows->count];
    ProtobufCMessage *message;
    enum grpc_status code = each_endpoint_call_next(rows->settings, &rows->heard, client,
                                                    status_call, NULL, &message);

    if (code == GRPC_OK && message == NULL)
        return EXIT_UNAVAILABLE;
    rows->count++;
    (void)snprintf(row->endpoint, sizeof(row->endpoint), "%s", endpoint);
    if (code != GRPC_OK) {
        shown_copy(row->error, sizeof(row->error), client_error_text(client));
        return client_failure(client, code);
    }
    row->response = (Etcdserverpb__StatusResponse *)message;
    (void)insight_ask_at(client,
                         row->response->header != NULL ? row->response->header->member_id : 0,
                         &request.base, (ProtobufCMessage **)&row->diagnosis);
    return EXIT_OK;
}

/* Returns the member's name, or the endpoint's address if view is NULL. */
static struct shown status_name(const char *endpoint, const Decree__V1__MemberView *view)
{
    return shown_text(view != NULL ? view->name : url_address(endpoint));
}

/* Returns the member of a row, or NULL. A silent address that several members share names none. */
static const Decree__V1__MemberView *status_view_of(const struct status_row *row,
                                                    const Decree__V1__Diagnosis *best)
{
    const Decree__V1__MemberView *view = NULL;

    if (best == NULL)
        return NULL;
    if (row->diagnosis != NULL && diagnosis_is_foreign(row->diagnosis, best))
        best = row->diagnosis;
    if (row->response != NULL)
        return row->response->header != NULL
                   ? diagnosis_view(best, row->response->header->member_id)
                   : NULL;
    for (size_t i = 0; i < best->n_members; i++) {
        if (!url_is_advertised(row->endpoint, best->members[i]))
            continue;
        if (view != NULL)
            return NULL;
        view = best->members[i];
    }
    return view;
}

/* Returns true if the member seems to be down: none of the endpoints is this member, and `view`,
 * which is another member's report on it, says that it is not heard. */
static bool status_is_missed(const struct status_rows *rows, const Decree__V1__MemberView *view)
{
    for (size_t i = 0; i < rows->count; i++)
        if (status_view_of(&rows->list[i], rows->judgement.best) == view)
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

/* Prints the wide table. Rows of servers that have answered come first, where scripts expect them. */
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

/* Prints the narrow table. Servers that have not answered are already named on standard error, with the reason. */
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

int status_show(const struct each_endpoint_settings *settings)
{
    static struct status_rows rows;
    Decree__V1__Diagnosis *diagnoses[ENDPOINTS_MAX] = {NULL};
    size_t width = screen_size().columns;
    int status, worst;

    rows.settings = settings;
    worst = each_endpoint_run(settings, status_gather, &rows);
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
