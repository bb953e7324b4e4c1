/* SPDX-License-Identifier: MIT */
/* cmd_top.c -- decree top: shows which clients, methods and keys load the cluster. */
#include <stdlib.h>

#include "command_line.h"
#include "insight_command_rows.h"
#include "judgement_print.h"
#include "load_view.h"
#include "output_finish.h"
#include "screen.h"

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
    struct survey_settings survey; /* This field must be first; see command_line_default(). */
    enum load_section only;        /* the only section to show; 0: all */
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

    survey_judge(view->survey, &judgement);
    judgement_print_margin(&judgement, stream, size.columns);
    judgement_print_findings(&judgement, stream,
                             (struct findings_style){size.columns,
                                                     size.rows > 0 ? FINDINGS_ON_SCREEN : 0,
                                                     .has_notices = true});
    survey_print_errors(view->survey, stream, size.columns);
    for (size_t i = 0; i < view->survey->count; i++) {
        const Decree__V1__LoadReport *report = (const void *)view->survey->members[i].answer;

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
    int status = EXIT_OK;

    survey_judge(view->survey, &judgement);
    putchar('{');
    judgement_print_json(&judgement);
    printf(",\"members\":[");
    for (size_t i = 0; i < view->survey->count; i++) {
        printf("%s", i > 0 ? "," : "");
        survey_print_json_open(&view->survey->members[i]);
        putchar('}');
    }
    putchar(']');
    for (enum load_section section = SECTION_MEMBERS; section < SECTIONS; section++)
        if (status == EXIT_OK && (arguments->only == 0 || arguments->only == section))
            status = load_view_print_json(view, section);
    puts("}");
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

static int top_run(const struct top_arguments *arguments, struct survey *survey)
{
    Decree__V1__LoadRequest request = DECREE__V1__LOAD_REQUEST__INIT;
    struct screen_size size = screen_size();
    struct load_view view = {survey, arguments->order,
                             arguments->limit > 0 ? arguments->limit : ROWS_DEFAULT, size.columns};
    int status;

    request.seconds = (uint32_t)((arguments->window_ms + 999) / 1000);
    status = survey_ask(survey, &request.base);
    if (status == EXIT_OK)
        status = survey_check(survey);
    if (status != EXIT_OK)
        return status;
    if (survey->settings.client.format == OUTPUT_JSON)
        return top_print_json(arguments, &view);
    if (arguments->is_once || size.rows == 0)
        return top_print(arguments, &view, (struct screen_size){size.columns, 0}, stdout);
    screen_begin();
    while (status == EXIT_OK && (status = top_draw(arguments, view)) == EXIT_OK &&
           screen_wait(arguments->interval_ms))
        status = survey_ask(survey, &request.base);
    return status;
}

int cmd_top(int argc, char **argv)
{
    static const struct argp argp = {.options = top_options,
                                     .parser = top_parse_option,
                                     .doc = top_doc,
                                     .children = survey_options};
    struct top_arguments arguments = {.survey.client.native = true,
                                      .window_ms = WINDOW_MS_DEFAULT,
                                      .interval_ms = INTERVAL_MS_DEFAULT};
    struct survey *survey = NULL;
    int status;

    command_line_parse(&argp, "decree top", argc, argv, &arguments);
    status = survey_open(&survey, &arguments.survey);
    if (status == EXIT_OK)
        status = top_run(&arguments, survey);
    survey_free(survey);
    return status == EXIT_OK ? output_finish() : status;
}
