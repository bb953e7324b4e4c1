/* SPDX-License-Identifier: MIT */
/* load_view.c -- see load_view.h. The members' reports cover different lengths of time. So each
 * member's totals are turned into rates before the members are added up. */
#include "load_view.h"

#include <inttypes.h>
#include <stdlib.h>

#include "exit_status.h"
#include "judgement_print.h"
#include "message_json.h"
#include "table.h"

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

static size_t section_of(const struct survey_member *member, enum load_section section,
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
                     enum load_section section, const struct survey_member *member,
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
    const struct survey *survey = view->survey;
    const ProtobufCMessage *const *messages = NULL;
    struct view_rows rows = {NULL, 0};
    size_t most = 1;

    for (size_t i = 0; i < survey->count; i++)
        most += section_of(&survey->members[i], section, &messages);
    rows.list = calloc(most, sizeof(*rows.list));
    if (rows.list == NULL) {
        (void)command_fail(EXIT_FAILED, "decree: out of memory\n");
        return rows;
    }
    for (size_t i = 0; i < survey->count; i++)
        for (size_t j = 0, count = section_of(&survey->members[i], section, &messages); j < count;
             j++)
            rows_add(&rows, view, section, &survey->members[i], messages[j]);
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

int load_view_print(const struct load_view *view, enum load_section section, FILE *stream)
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
static void print_row_json(const struct view_row *row)
{
    const ProtobufCMessageDescriptor *descriptor = row->message->descriptor;
    bool is_load = descriptor == &decree__v1__load_row__descriptor;
    size_t amount = 0;

    printf("{\"members\":");
    string_json_print(stdout, row->members);
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        const void *value = (const char *)row->message + field->offset;

        printf(",\"%s\":", field->name);
        if (field->type == PROTOBUF_C_TYPE_STRING) {
            string_json_print(stdout, *(char *const *)value);
        } else if (field->type == PROTOBUF_C_TYPE_BOOL) {
            printf("%s", *(const protobuf_c_boolean *)value ? "true" : "false");
        } else if (is_load && amount < 4) {
            printf("%" PRIu64 ",\"%s_per_second\":%.1f", row->sums[amount], field->name,
                   row->rates[amount]);
            amount++;
        } else {
            printf("%" PRIu64, *(const uint64_t *)value);
        }
    }
    putchar('}');
}

int load_view_print_json(const struct load_view *view, enum load_section section)
{
    struct view_rows rows = rows_of(view, section);

    if (rows.list == NULL)
        return EXIT_FAILED;
    printf(",\"%s\":[", SECTION_ROWS[section].name);
    for (size_t i = 0; i < rows.count; i++) {
        printf("%s", i > 0 ? "," : "");
        print_row_json(&rows.list[i]);
    }
    putchar(']');
    free(rows.list);
    return EXIT_OK;
}
