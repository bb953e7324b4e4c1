/* SPDX-License-Identifier: MIT */
/* cmd_top.c -- decree top: shows which clients, methods and keys load the cluster. */
#include <inttypes.h>
#include <stdlib.h>

#include "command_line.h"
#include "exit_status.h"
#include "insight_command_rows.h"
#include "judgement_print.h"
#include "message_json.h"
#include "output_finish.h"
#include "screen.h"
#include "status_poll.h"
#include "table.h"

/* ---- merging and sorting the members' load reports, for tables or JSON ---- */

/* The members' reports cover different lengths of time. So each member's totals are turned into
 * rates before the members are added up. */

enum load_section {
    SECTION_MEMBERS = 1,
    SECTION_FLOWS,
    SECTION_CLIENTS,
    SECTION_CONNECTIONS,
    SECTION_USERS,
    SECTION_METHODS,
    SECTION_PREFIXES,
    SECTION_SLOWEST,
    SECTION_WATCHERS,
    SECTIONS
};

enum load_order { ORDER_LOAD = 0, ORDER_CALLS, ORDER_BYTES, ORDER_TIME };

struct load_view {
    /* the members and their answers, which are LoadReports */
    const struct status_poll *status_poll;
    enum load_order order;
    size_t limit; /* the most rows of a section */
    size_t width; /* the width of the terminal; 0: there is none */
};

/* To sort rows by load, calls and time are converted to bytes. Each call counts as CALL_BYTES
 * bytes, and each millisecond as MS_BYTES bytes. */
#define CALL_BYTES 1024.0
#define MS_BYTES 256.0

struct view_row {
    const ProtobufCMessage *message; /* a LoadRow, a SlowRequest or a LaggingWatcher */
    char members[SHOWN_BYTES];
    double rank;
    /* These are the totals of calls, bytes received, bytes sent and milliseconds. */
    uint64_t sums[4];
    double rates[4];
};

struct view_rows {
    struct view_row *list;
    size_t count;
};

static const struct {
    /* These are the section's name in JSON, and its field in LoadReport. */
    const char *name, *field;
    /* If the section's rows are named by a single column, this is its heading. Otherwise it is
     * NULL. */
    const char *head;
} SECTION_ROWS[SECTIONS] = {
    [SECTION_MEMBERS] = {"totals", "total", "MEMBER"},
    [SECTION_FLOWS] = {"flows", "flows", NULL},
    [SECTION_CLIENTS] = {"clients", "clients", "CLIENT"},
    [SECTION_CONNECTIONS] = {"connections", "connections", "CONNECTION"},
    [SECTION_USERS] = {"users", "users", "USER"},
    [SECTION_METHODS] = {"methods", "methods", "METHOD"},
    [SECTION_PREFIXES] = {"prefixes", "prefixes", "PREFIX"},
    [SECTION_SLOWEST] = {"slowest", "slowest", NULL},
    [SECTION_WATCHERS] = {"watchers", "watchers", NULL},
};

/* ---- merging ---- */

static size_t section_of(const struct polled_member *member, enum load_section section,
                         const ProtobufCMessage *const **ret_messages)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        &decree__v1__load_report__descriptor, SECTION_ROWS[section].field);
    const char *report = (const char *)member->answer;
    size_t count;

    if (report == NULL)
        return 0;
    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        *ret_messages = (const void *)(report + field->offset);
        return **ret_messages != NULL;
    }
    memcpy(ret_messages, report + field->offset, sizeof(*ret_messages));
    memcpy(&count, report + field->quantifier_offset, sizeof(count));
    return count;
}

static bool rows_match(const Decree__V1__LoadRow *a, const Decree__V1__LoadRow *b)
{
    return strcmp(a->client, b->client) == 0 && strcmp(a->user, b->user) == 0 &&
           strcmp(a->method, b->method) == 0 && strcmp(a->prefix, b->prefix) == 0;
}

static void row_add_load(struct view_row *row, const Decree__V1__LoadRow *load, uint64_t covered_ms,
                         enum load_order order)
{
    const uint64_t amounts[] = {load->calls, load->received_bytes, load->sent_bytes, load->ms};
    const double *rates = row->rates;

    for (size_t i = 0; i < 4; i++) {
        row->sums[i] += amounts[i];
        row->rates[i] += (double)amounts[i] * 1000 / (double)(covered_ms > 0 ? covered_ms : 1);
    }
    row->rank = order == ORDER_CALLS   ? rates[0]
                : order == ORDER_BYTES ? rates[1] + rates[2]
                : order == ORDER_TIME
                    ? rates[3]
                    : rates[0] * CALL_BYTES + rates[1] + rates[2] + rates[3] * MS_BYTES;
}

static void rows_add(struct view_rows *rows, const struct load_view *view,
                     enum load_section section, const struct polled_member *member,
                     const ProtobufCMessage *message)
{
    bool merges = section > SECTION_MEMBERS && section < SECTION_SLOWEST;
    size_t at = merges ? 0 : rows->count;
    struct view_row *row;

    while (at < rows->count &&
           !rows_match((const void *)rows->list[at].message, (const void *)message))
        at++;
    rows->count += at == rows->count;
    row = &rows->list[at];
    row->message = message;
    names_append(row->members, member->name.text);
    if (section == SECTION_SLOWEST)
        row->rank = (double)((const Decree__V1__SlowRequest *)message)->ms;
    else if (section == SECTION_WATCHERS)
        row->rank = (double)((const Decree__V1__LaggingWatcher *)message)->revisions_behind;
    else
        row_add_load(row, (const void *)message,
                     ((const Decree__V1__LoadReport *)member->answer)->covered_ms, view->order);
}

static int compare_rows(const void *a, const void *b)
{
    double first = ((const struct view_row *)a)->rank, second = ((const struct view_row *)b)->rank;

    return (first < second) - (first > second);
}

/* Merges and sorts the section's rows of all members. The caller frees the list. It is NULL if an error has been printed. */
static struct view_rows rows_of(const struct load_view *view, enum load_section section)
{
    const struct status_poll *status_poll = view->status_poll;
    const ProtobufCMessage *const *messages = NULL;
    struct view_rows rows = {NULL, 0};
    size_t most = 1;

    for (size_t i = 0; i < status_poll->count; i++)
        most += section_of(&status_poll->members[i], section, &messages);
    rows.list = calloc(most, sizeof(*rows.list));
    if (rows.list == NULL) {
        (void)command_fail(EXIT_FAILED, "decree: out of memory\n");
        return rows;
    }
    for (size_t i = 0; i < status_poll->count; i++)
        for (size_t j = 0, count = section_of(&status_poll->members[i], section, &messages);
             j < count; j++)
            rows_add(&rows, view, section, &status_poll->members[i], messages[j]);
    qsort(rows.list, rows.count, sizeof(*rows.list), compare_rows);
    if (section != SECTION_MEMBERS && rows.count > view->limit)
        rows.count = view->limit;
    return rows;
}

/* ---- tables ---- */

static const char *or_dash(const char *text)
{
    return text[0] != '\0' ? text : "-";
}

static void add_rates(struct table *table, const struct view_row *row)
{
    table_add(table, row->rates[0] < 10 ? "%7.1f" : "%7.0f", row->rates[0]);
    table_add(table, "%7s", shown_size((uint64_t)row->rates[1]).text);
    table_add(table, "%7s", shown_size((uint64_t)row->rates[2]).text);
    table_add(table, "%6s", shown_time((uint64_t)(row->rates[3] * 1000)).text);
}

static int print_loads(const struct view_rows *rows, enum load_section section, FILE *stream,
                       size_t width)
{
    const char *const heads[] = {"CALLS/S", "IN/S", "OUT/S",
                                 "TIME/S",  "EACH", SECTION_ROWS[section].head};
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (const struct view_row *row = rows->list; row < rows->list + rows->count; row++) {
        const Decree__V1__LoadRow *load = (const void *)row->message;

        add_rates(&table, row);
        table_add(&table, "%6s",
                  row->sums[0] > 0 ? shown_time(row->sums[3] * 1000 / row->sums[0]).text : "-");
        table_add(&table, "%s%s%s%s%s", section == SECTION_MEMBERS ? row->members : "",
                  load->client, load->user, load->method, load->prefix);
    }
    return table_print_within(&table, stream, "rrrrrl", width);
}

static int print_flows(const struct view_rows *rows, FILE *stream, size_t width)
{
    static const char *const heads[] = {"CALLS/S", "IN/S",   "OUT/S",  "TIME/S", "CLIENT",
                                        "USER",    "METHOD", "PREFIX", "AT"};
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (const struct view_row *row = rows->list; row < rows->list + rows->count; row++) {
        const Decree__V1__LoadRow *load = (const void *)row->message;

        add_rates(&table, row);
        table_add(&table, "%s", or_dash(load->client));
        table_add(&table, "%s", or_dash(load->user));
        table_add(&table, "%s", load->method);
        table_add(&table, "%s", or_dash(load->prefix));
        table_add(&table, "%s", row->members);
    }
    return table_print_within(&table, stream, "rrrRlllll", width);
}

static void add_range(struct table *table, const char *key, const char *range_end)
{
    if (strcmp(key, "\\x00") == 0 && strcmp(range_end, key) == 0)
        table_add(table, "(all keys)");
    else
        table_add(table, "%s%s%s", or_dash(key), range_end[0] != '\0' ? " .. " : "", range_end);
}

static int print_slowest(const struct view_rows *rows, FILE *stream, size_t width)
{
    static const char *const heads[] = {"SLOWEST", "IN",     "OUT", "ENDED", "CLIENT",
                                        "USER",    "METHOD", "AT",  "KEYS"};
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (const struct view_row *row = rows->list; row < rows->list + rows->count; row++) {
        const Decree__V1__SlowRequest *request = (const void *)row->message;
        bool is_ok = strcmp(request->status, "OK") == 0;

        table_add(&table, "%s", shown_time(request->ms * 1000).text);
        table_add(&table, "%7s", shown_size(request->received_bytes).text);
        table_add(&table, "%7s", shown_size(request->sent_bytes).text);
        table_add(&table, "%s", shown_date(request->ended_at_ms).text + strlen("2026-03-01 "));
        table_add(&table, "%s", or_dash(request->client));
        table_add(&table, "%s", or_dash(request->user));
        table_add(&table, "%s%s%s", request->method, is_ok ? "" : ": ",
                  is_ok ? "" : request->status);
        table_add(&table, "%s", row->members);
        add_range(&table, request->key, request->range_end);
    }
    return table_print_within(&table, stream, "rRRLlllll", width);
}

static int print_watchers(const struct view_rows *rows, FILE *stream, size_t width)
{
    static const char *const heads[] = {"REVISIONS BEHIND", "WATCHER", "USER", "WHY", "AT", "KEYS"};
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (const struct view_row *row = rows->list; row < rows->list + rows->count; row++) {
        const Decree__V1__LaggingWatcher *watcher = (const void *)row->message;

        table_add(&table, "%" PRIu64, watcher->revisions_behind);
        table_add(&table, "%s", or_dash(watcher->client));
        table_add(&table, "%s", or_dash(watcher->user));
        table_add(&table, "%s", watcher->is_blocked ? "does not read" : "reads the history");
        table_add(&table, "%s", row->members);
        add_range(&table, watcher->key, watcher->range_end);
    }
    return table_print_within(&table, stream, "rlllll", width);
}

/* Prints an empty line and the section, or nothing if it has no rows. Returns the exit status. */
static int load_view_print(const struct load_view *view, enum load_section section, FILE *stream)
{
    struct view_rows rows = rows_of(view, section);
    int status = rows.list != NULL ? EXIT_OK : EXIT_FAILED;

    if (rows.count > 0) {
        fputc('\n', stream);
        status = section == SECTION_FLOWS      ? print_flows(&rows, stream, view->width)
                 : section == SECTION_SLOWEST  ? print_slowest(&rows, stream, view->width)
                 : section == SECTION_WATCHERS ? print_watchers(&rows, stream, view->width)
                                               : print_loads(&rows, section, stream, view->width);
    }
    free(rows.list);
    return status;
}

/* ---- JSON ---- */

/* Prints a row as a JSON object. Its message must have no fields other than strings, 64-bit
 * numbers and booleans. For a LoadRow, it prints the sums over all members instead of the
 * message's own numbers. */
static void put_row_json(struct json_writer *json, const struct view_row *row)
{
    const ProtobufCMessageDescriptor *descriptor = row->message->descriptor;
    bool is_load = descriptor == &decree__v1__load_row__descriptor;
    size_t amount = 0;

    json_begin_object(json, NULL);
    json_put_text(json, "members", row->members);
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        const void *value = (const char *)row->message + field->offset;
        char rate[64];

        if (field->type == PROTOBUF_C_TYPE_STRING) {
            json_put_text(json, field->name, *(char *const *)value);
        } else if (field->type == PROTOBUF_C_TYPE_BOOL) {
            json_put_bool(json, field->name, *(const protobuf_c_boolean *)value);
        } else if (is_load && amount < 4) {
            (void)snprintf(rate, sizeof(rate), "%s_per_second", field->name);
            json_put_unsigned(json, field->name, row->sums[amount]);
            json_put_real(json, rate, row->rates[amount++], 1);
        } else {
            json_put_unsigned(json, field->name, *(const uint64_t *)value);
        }
    }
    json_end_object(json);
}

/* Adds the section as a field of a JSON object. Returns the exit status. */
static int load_view_put_json(const struct load_view *view, struct json_writer *json,
                              enum load_section section)
{
    struct view_rows rows = rows_of(view, section);

    if (rows.list == NULL)
        return EXIT_FAILED;
    json_begin_array(json, SECTION_ROWS[section].name);
    for (size_t i = 0; i < rows.count; i++)
        put_row_json(json, &rows.list[i]);
    json_end_array(json);
    free(rows.list);
    return EXIT_OK;
}

/* ---- the command ---- */

#define WINDOW_MS_DEFAULT 10000u
/* This limits the time span that `decree top` can show. Members keep only the load of the last
 * minute. */
#define WINDOW_MS_MAX 60000u
#define INTERVAL_MS_DEFAULT 2000u
#define ROWS_DEFAULT 10u
#define ROWS_MAX 10000u
#define FINDINGS_ON_SCREEN 3u

enum { KEY_BY = 0x100, KEY_SORT, KEY_WINDOW, KEY_INTERVAL, KEY_LIMIT };

struct top_arguments {
    /* This field must be first; see command_line_default(). */
    struct status_poll_settings status_poll;
    enum load_section only; /* the only section to show; 0: all */
    enum load_order order;
    uint64_t window_ms, interval_ms;
    size_t limit; /* 0: not given */
    bool is_once;
};

static const char top_doc[] =
    "Shows the load of all members by client, user, method and prefix, the slowest requests, and watchers that lag. "
    "On a terminal it repeats that until q or Ctrl-C; otherwise it prints once. With authentication on, it needs "
    "root.\v"
    "Examples:\n"
    "  decree top\n"
    "  decree top --window 1m --sort bytes --once\n"
    "  decree top --by connection\n"
    "  decree top --json\n"
    "\n"
    "TIME/S adds up how long the calls of one second took, waiting included, and EACH is the mean of a call. A flow is "
    "all calls of one host and user with one method and prefix. Under load, members count a sample of the small calls, "
    "so the numbers are estimates. A narrow terminal gets fewer figures, and rows of two lines if that is not enough.\n"
    "\n"
    "Exit status: 0 a member answered; 1 the members refused; 64 wrong command line; 69 no member answered.";

static const struct argp_option top_options[] = {
    {"by", KEY_BY, "TABLE", 0,
     "Show one table: member, flow, client, connection, user, method, prefix, slowest or watcher",
     1},
    {"sort", KEY_SORT, "load|calls|bytes|time", 0,
     "Order of the rows (default load, which weighs the three others)", 1},
    {"window", KEY_WINDOW, "TIME", 0, "Time that the rates cover, up to 1m (default 10s)", 1},
    {"interval", KEY_INTERVAL, "TIME", 0, "Time between two screens (default 2s)", 1},
    {"limit", KEY_LIMIT, "N", 0, "Rows of each table (default 10, or as many as fit)", 1},
    {"once", FIELD_KEY(top_arguments, is_once), 0, 0, "Print once, also on a terminal", 1},
    {0},
};

static int parse_choice(const char *text, const char *const *words, struct argp_state *state)
{
    char all[SHOWN_BYTES] = "";

    for (int i = 0; words[i] != NULL; i++) {
        if (strcmp(text, words[i]) == 0)
            return i;
        names_append(all, words[i]);
    }
    argp_error(state, "'%s' is not one of %s", text, all);
    return 0;
}

static error_t top_parse_option(int key, char *argument, struct argp_state *state)
{
    static const char *const tables[] = {"member", "flow",   "client",  "connection", "user",
                                         "method", "prefix", "slowest", "watcher",    NULL};
    static const char *const orders[] = {"load", "calls", "bytes", "time", NULL};
    struct top_arguments *arguments = state->input;

    switch (key) {
    case KEY_BY:
        arguments->only = (enum load_section)(SECTION_MEMBERS +
                                              parse_choice(argument, tables, state));
        return 0;
    case KEY_SORT:
        arguments->order = (enum load_order)parse_choice(argument, orders, state);
        return 0;
    case KEY_WINDOW:
        arguments->window_ms = command_line_duration(argument, state);
        if (arguments->window_ms > WINDOW_MS_MAX)
            argp_error(state,
                       "members keep their load for 1m; `decree events --figures` has an hour");
        return 0;
    case KEY_INTERVAL:
        arguments->interval_ms = command_line_duration(argument, state);
        return 0;
    case KEY_LIMIT:
        arguments->limit = (size_t)command_line_number(argument, "--limit", 1, ROWS_MAX, state);
        return 0;
    default:
        return command_line_default(top_options, key, argument, state);
    }
}

/* Prints the tables. A small screen shows only the beginning, so the most useful tables come first. */
static int top_print(const struct top_arguments *arguments, const struct load_view *view,
                     struct screen_size size, FILE *stream)
{
    static const enum load_section usual[] = {SECTION_FLOWS,    SECTION_WATCHERS, SECTION_SLOWEST,
                                              SECTION_CLIENTS,  SECTION_USERS,    SECTION_METHODS,
                                              SECTION_PREFIXES, SECTION_MEMBERS};
    static struct judgement judgement;
    bool has_load = false;
    int status = EXIT_OK;

    status_poll_judge(view->status_poll, &judgement);
    judgement_print_margin(&judgement, stream, size.columns);
    judgement_print_findings(&judgement, stream,
                             (struct findings_style){size.columns,
                                                     size.rows > 0 ? FINDINGS_ON_SCREEN : 0,
                                                     .has_notices = true});
    status_poll_print_errors(view->status_poll, stream, size.columns);
    for (size_t i = 0; i < view->status_poll->count; i++) {
        const Decree__V1__LoadReport *report = (const void *)view->status_poll->members[i].answer;

        has_load = has_load || (report != NULL && report->total != NULL);
    }
    if (!has_load)
        fprintf(stream, "No calls were counted in the last %s.\n",
                shown_time(arguments->window_ms * 1000).text);
    if (arguments->only != 0)
        return load_view_print(view, arguments->only, stream);
    for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]) && status == EXIT_OK; i++)
        status = load_view_print(view, usual[i], stream);
    return status;
}

static int top_print_json(const struct top_arguments *arguments, const struct load_view *view)
{
    static struct judgement judgement;
    struct json_writer json = json_line_begin_object();
    int status = EXIT_OK;

    status_poll_judge(view->status_poll, &judgement);
    judgement_put_json(&json, &judgement);
    json_begin_array(&json, "members");
    for (size_t i = 0; i < view->status_poll->count; i++) {
        status_poll_begin_json(&json, &view->status_poll->members[i]);
        json_end_object(&json);
    }
    json_end_array(&json);
    for (enum load_section section = SECTION_MEMBERS; section < SECTIONS; section++)
        if (status == EXIT_OK && (arguments->only == 0 || arguments->only == section))
            status = load_view_put_json(view, &json, section);
    json_line_end_object(&json);
    return status;
}

static size_t count_lines(const char *text)
{
    size_t count = 0;

    for (; *text != '\0'; text++)
        count += *text == '\n';
    return count;
}

/* Draws the screen. Unless the user has set a limit, the tables are cut to the largest number of
 * rows at which all fit on the terminal, but not below two. */
static int top_draw(const struct top_arguments *arguments, struct load_view view)
{
    struct screen_size size = screen_size();

    view.width = size.columns;
    for (view.limit = arguments->limit > 0 ? arguments->limit : size.rows;; view.limit--) {
        char *text = NULL;
        size_t bytes;
        FILE *stream = open_memstream(&text, &bytes);
        int status = stream != NULL ? top_print(arguments, &view, size, stream) : EXIT_FAILED;
        bool is_done;

        if (stream == NULL || fclose(stream) != 0)
            status = command_fail(EXIT_FAILED, "decree: out of memory\n");
        is_done = status != EXIT_OK || arguments->limit > 0 || view.limit <= 2 ||
                  count_lines(text) < size.rows;
        if (is_done && status == EXIT_OK)
            screen_draw(text);
        free(text);
        if (is_done)
            return status;
    }
}

static int top_run(const struct top_arguments *arguments, struct status_poll *status_poll)
{
    Decree__V1__LoadRequest request = DECREE__V1__LOAD_REQUEST__INIT;
    struct screen_size size = screen_size();
    struct load_view view = {status_poll, arguments->order,
                             arguments->limit > 0 ? arguments->limit : ROWS_DEFAULT, size.columns};
    int status;

    request.seconds = (uint32_t)((arguments->window_ms + 999) / 1000);
    status = status_poll_ask(status_poll, &request.base);
    if (status == EXIT_OK)
        status = status_poll_check(status_poll);
    if (status != EXIT_OK)
        return status;
    if (status_poll->settings.client.format == OUTPUT_JSON)
        return top_print_json(arguments, &view);
    if (arguments->is_once || size.rows == 0)
        return top_print(arguments, &view, (struct screen_size){size.columns, 0}, stdout);
    screen_begin();
    while (status == EXIT_OK && (status = top_draw(arguments, view)) == EXIT_OK &&
           screen_wait(arguments->interval_ms))
        status = status_poll_ask(status_poll, &request.base);
    return status;
}

int cmd_top(int argc, char **argv)
{
    static const struct argp argp = {.options = top_options,
                                     .parser = top_parse_option,
                                     .doc = top_doc,
                                     .children = status_poll_options};
    struct top_arguments arguments = {.status_poll.client.native = true,
                                      .window_ms = WINDOW_MS_DEFAULT,
                                      .interval_ms = INTERVAL_MS_DEFAULT};
    struct status_poll *status_poll = NULL;
    int status;

    command_line_parse(&argp, "decree top", argc, argv, &arguments);
    status = status_poll_open(&status_poll, &arguments.status_poll);
    if (status == EXIT_OK)
        status = top_run(&arguments, status_poll);
    status_poll_free(status_poll);
    return status == EXIT_OK ? output_finish() : status;
}
