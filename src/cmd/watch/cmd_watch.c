/* SPDX-License-Identifier: MIT */
/* cmd_watch.c -- decree watch: one watch, or with -i one for each line of standard input. */
#include <argp.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "client.h"
#include "client_connection.h"
#include "client_options.h"
#include "client_watch.h"
#include "command_line.h"
#include "commands.h"
#include "environment.h"
#include "etcdctl_name.h"
#include "go_quote.h"
#include "output.h"
#include "output_finish.h"
#include "range_arguments.h"
#include "rpc.pb-c.h"
#include "text_lines.h"
#include "text_lookalike.h"
#include "user_program.h"

/* ---- the user's program ---- */

/* `decree watch` can run a program of the user for each event.
 *
 * The program finds the event in its environment, quoted as etcdctl does it: ETCD_WATCH_REVISION (of the
 * answer), ETCD_WATCH_EVENT_TYPE ("PUT" or "DELETE"), ETCD_WATCH_KEY and ETCD_WATCH_VALUE.
 */

#define VARIABLES 4u

static const char *watch_event_type(const Mvccpb__Event *event)
{
    return event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE ? "DELETE" : "PUT";
}

/* Returns "NAME=" and the bytes in quotes, or NULL when out of memory. */
static char *make_variable(const char *name, const void *data, size_t size)
{
    char *quoted = go_quote(data, size), *text = NULL;

    if (quoted != NULL && asprintf(&text, "%s=%s", name, quoted) < 0)
        text = NULL;
    free(quoted);
    return text;
}

static bool set_variables(const Mvccpb__Event *event, int64_t revision, char *variables[VARIABLES])
{
    const char *type = watch_event_type(event);

    if (asprintf(&variables[0], "ETCD_WATCH_REVISION=%" PRId64, revision) < 0)
        variables[0] = NULL;
    variables[1] = make_variable("ETCD_WATCH_EVENT_TYPE", type, strlen(type));
    variables[2] = make_variable("ETCD_WATCH_KEY", event->kv->key.data, event->kv->key.len);
    variables[3] = make_variable("ETCD_WATCH_VALUE", event->kv->value.data, event->kv->value.len);
    for (size_t i = 0; i < VARIABLES; i++)
        if (variables[i] == NULL)
            return false;
    return true;
}

static bool is_watch_variable(const char *variable)
{
    return strncmp(variable, "ETCD_WATCH_", strlen("ETCD_WATCH_")) == 0;
}

/* Starts the user's program. It gets this process's environment, in which the event's variables
 * replace any of the same names. */
static int start_program(char **program, char *variables[VARIABLES], pid_t *ret_pid)
{
    size_t count = 0, used = 0;
    char **environment;
    int error;

    while (environ[count] != NULL)
        count++;
    environment = calloc(count + VARIABLES + 1, sizeof(*environment));
    if (environment == NULL)
        return ENOMEM;
    for (size_t i = 0; i < count; i++)
        if (!is_watch_variable(environ[i]))
            environment[used++] = environ[i];
    memcpy(environment + used, variables, VARIABLES * sizeof(*variables));
    error = user_program_start(program, environment, NULL, ret_pid);
    free(environment);
    return error;
}

static int await_program(pid_t pid, const char *program)
{
    int outcome;

    while (waitpid(pid, &outcome, 0) < 0)
        if (errno != EINTR)
            return EXIT_FAILED;
    if (WIFEXITED(outcome) && WEXITSTATUS(outcome) == 0)
        return EXIT_OK;
    if (WIFEXITED(outcome))
        command_error("decree watch: '%s' exited with status %d\n", program, WEXITSTATUS(outcome));
    else
        command_error("decree watch: '%s' was ended by signal %d\n", program, WTERMSIG(outcome));
    return EXIT_FAILED;
}

/* Runs the program, whose words end with NULL, and waits for its end. Returns EXIT_OK, or EXIT_FAILED after an
 * error text on stderr. */
static int watch_program_run(char **program, const Mvccpb__Event *event, int64_t revision)
{
    char *variables[VARIABLES] = {NULL};
    int error = set_variables(event, revision, variables) ? 0 : ENOMEM;
    pid_t pid;

    if (error == 0)
        error = start_program(program, variables, &pid);
    for (size_t i = 0; i < VARIABLES; i++)
        free(variables[i]);
    if (error == 0)
        return await_program(pid, program[0]);
    return command_fail(EXIT_FAILED, "decree watch: cannot run '%s': %s\n", program[0],
                        strerror(error));
}

/* ---- one watch ---- */

/*
 * A task is one watch of `decree watch`. It prints its events, and may run a program for each.
 *
 * Several tasks may run at once, each with its own thread and client. Their output does not mix.
 */

struct watch_task {
    struct client_settings settings;
    struct range_arguments range;
    int64_t revision;
    bool prev_kv, progress_notify, no_put, no_delete, interactive;
    /* This is the program to run for each event, as an argv that ends with NULL. It may be NULL. */
    char **program;
};

/* ---- options ---- */

enum { OPTION_FILTER = 0x300 };

static const struct argp_option options[] = {
    {"rev", FIELD_KEY(watch_task, revision), "N", 0,
     "Start at revision N, so earlier events are printed first", 2},
    {"prev-kv", FIELD_KEY(watch_task, prev_kv), 0, 0, "Also print the value before each event", 2},
    {"filter", OPTION_FILTER, "noput|nodelete", 0, "Omit puts, or deletions", 2},
    {"progress-notify", FIELD_KEY(watch_task, progress_notify), 0, 0,
     "Also print a revision from time to time; all events up to it have been printed", 2},
    {"interactive", 'i', 0, 0,
     "Read lines `watch KEY ...` from standard input, and watch all these keys. The line `progress` prints "
     "the revision that each watch has reached",
     2},
    {0},
};

static const char doc[] =
    "Prints each change of KEY, or of the keys from KEY up to RANGE_END, without RANGE_END itself: PUT or DELETE, "
    "the key, and the value. COMMAND, if given, is run for each change, with ETCD_WATCH_REVISION, "
    "ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE in its environment. If the server fails, the watch "
    "continues at the next one, and no change is lost or repeated. Ctrl-C ends it.\v"
    "Examples:\n"
    "  decree watch city\n"
    "  decree watch user/ --prefix --rev 100 --prev-kv\n"
    "  decree watch config/ --prefix -- sh -c 'echo \"$ETCD_WATCH_KEY\"; make reload'\n"
    "  decree watch '' --prefix --filter noput --json\n"
    "  printf 'watch city\\nwatch user/ --prefix\\n' | decree watch -i\n"
    "\n"
    "Without KEY, ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END name the keys.\n"
    "\n"
    "Exit status: 0 ended by Ctrl-C; 1 the revision is compacted, or COMMAND failed; 64 wrong command line; 69 no "
    "server answered.";

static void parse_filter(struct watch_task *task, const char *text, struct argp_state *state)
{
    if (strcmp(text, "noput") == 0)
        task->no_put = true;
    else if (strcmp(text, "nodelete") == 0)
        task->no_delete = true;
    else
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "the filter must be noput or nodelete, not '%s'", text);
}

static void use_environment(struct watch_task *task)
{
    if (task->range.key != NULL || task->interactive)
        return;
    task->range.key = environment_literal("ETCDCTL_WATCH_KEY");
    if (task->range.key != NULL && !task->range.prefix && !task->range.from_key)
        task->range.end = environment_literal("ETCDCTL_WATCH_RANGE_END");
}

static void watch_check(struct watch_task *task, struct argp_state *state)
{
    use_environment(task);
    if (task->program != NULL && task->program[0] == NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "the command is missing after --");
    if (task->interactive && (task->range.key != NULL || task->program != NULL))
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "-i cannot be combined with KEY; the lines name the keys");
    if (!task->interactive && task->range.key == NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "the key is missing");
}

static error_t watch_parse_option(int key, char *argument, struct argp_state *state)
{
    struct watch_task *task = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        task->range.may_lack_key = true;
        state->child_inputs[0] = &task->range;
        state->child_inputs[1] = &task->settings;
        return 0;
    case OPTION_FILTER:
        parse_filter(task, argument, state);
        return 0;
    case 'i':
        task->interactive = true;
        return 0;
    case ARGP_KEY_SUCCESS:
        watch_check(task, state);
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

/* Parses the arguments of one watch. The arguments after the first "--" are the user's program,
 * and that "--" is overwritten with NULL. A usage error exits the process, as usual with argp.
 * `line` is the number of the input line, or 0 for the command line. */
static void watch_task_parse(struct watch_task *task, unsigned line, int argc, char **argv)
{
    static const struct argp_child children[] = {
        {&range_argp, 0, NULL, 0}, {&client_options_argp, 0, NULL, 0}, {0}};
    static const struct argp argp = {
        options, watch_parse_option, "KEY [RANGE_END] [-- COMMAND [ARG...]]\n-i",
        doc,     children,           NULL,
        NULL};
    const struct command_line_place place = {"decree watch", line, ETCDCTL_EXIT_ARGUMENTS};
    int count = 1;

    while (count < argc && strcmp(argv[count], "--") != 0)
        count++;
    if (count + 1 < argc || (count < argc && etcdctl_is_name()))
        task->program = &argv[count + 1];
    argv[count] = NULL;
    if (line > 0)
        command_line_parse_at(&argp, &place, "decree watch", count, argv, task);
    else
        command_line_parse(&argp, "decree watch", count, argv, task);
}

/* ---- printing ---- */

static void print_events(const Etcdserverpb__WatchResponse *response, bool hex)
{
    for (size_t i = 0; i < response->n_events; i++) {
        puts(watch_event_type(response->events[i]));
        output_pair(response->events[i]->prev_kv, hex);
        output_pair(response->events[i]->kv, hex);
    }
}

static int watch_print(const struct watch_task *task, const Etcdserverpb__WatchResponse *response)
{
    if (response->n_events == 0 && !response->canceled &&
        (!task->settings.native || task->settings.format <= OUTPUT_SIMPLE))
        printf("progress notify: %" PRId64 "\n", response->header->revision);
    if (!output_watch(task->settings.format, response))
        print_events(response, task->settings.hex);
    return output_finish();
}

/* ---- the watch ---- */

#define NOTICES_MAX 32u
#define NOTICE_BYTES 1024u
#define NOTICE_QUIET_NS UINT64_C(60000000000)

struct notice {
    char text[NOTICE_BYTES];
    uint64_t quiet_until_ns;
};

struct work {
    const struct watch_task *task;
    struct client *client;
    int status; /* the exit status from printing and from the program */
    bool is_canceled;
    struct notice notices[NOTICES_MAX];
};

static pthread_mutex_t output = PTHREAD_MUTEX_INITIALIZER;

static bool on_response(void *context, const Etcdserverpb__WatchResponse *response)
{
    struct work *work = context;
    int64_t revision = response->header != NULL ? response->header->revision : 0;

    if (response->header == NULL)
        return response->n_events == 0;
    pthread_mutex_lock(&output);
    work->status = watch_print(work->task, response);
    for (size_t i = 0; i < response->n_events && work->task->program != NULL; i++)
        if (work->status == EXIT_OK)
            work->status = watch_program_run(work->task->program, response->events[i], revision);
    /* If the program was invoked as etcdctl, a failure ends the other watches too. */
    if (work->status != EXIT_OK && etcdctl_is_name())
        _Exit(work->status);
    work->is_canceled = response->canceled;
    pthread_mutex_unlock(&output);
    return work->status == EXIT_OK;
}

/* Returns true if this notice may be printed now. The same text is printed at most once a minute,
 * as long as there is room to remember it. */
static bool watch_admit_notice(struct work *work, const char *text)
{
    uint64_t now_ns = uv_hrtime();
    struct notice *unused = NULL;

    for (size_t i = 0; i < NOTICES_MAX; i++) {
        if (work->notices[i].quiet_until_ns <= now_ns)
            unused = &work->notices[i];
        else if (strcmp(work->notices[i].text, text) == 0)
            return false;
    }
    if (unused == NULL)
        return false;
    snprintf(unused->text, sizeof(unused->text), "%s", text);
    unused->quiet_until_ns = now_ns + NOTICE_QUIET_NS;
    return true;
}

static void on_moved(void *context)
{
    struct work *work = context;
    char text[NOTICE_BYTES];

    snprintf(text, sizeof(text), "%s: %s", client_endpoint(work->client),
             client_error_text(work->client));
    if (watch_admit_notice(work, text))
        fprintf(stderr, "decree watch: %s; the watch continues at the next server\n", text);
}

/* Watches until the watch ends, and returns the exit status. */
static int watch_task_run(const struct watch_task *task, struct client *client)
{
    struct work work = {.task = task, .client = client};
    const struct client_watch_sink sink = {
        .context = &work, .take = on_response, .moved = on_moved};
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchCreateRequest__FilterType filters[2];
    enum grpc_status code;
    void *memory;

    if (!range_of(&task->range, &request.key, &request.range_end, &memory))
        return command_fail(EXIT_FAILED, "decree watch: out of memory\n");
    request.start_revision = task->revision;
    request.prev_kv = task->prev_kv;
    request.progress_notify = task->progress_notify;
    request.filters = filters;
    if (task->no_put)
        filters[request.n_filters++] = ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
    if (task->no_delete)
        filters[request.n_filters++] = ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE;
    code = client_watch(client, &request, &sink);
    free(memory);
    assert(code != GRPC_OK);
    if (work.status != EXIT_OK)
        return work.status;
    work.status = client_failure(client, code);
    return work.is_canceled ? etcdctl_status(work.status, ETCDCTL_EXIT_INTERRUPTED) : work.status;
}

/* ---- many watches ---- */

/* With -i, each line of standard input is one of these:
 *
 *     watch KEY [RANGE_END] [OPTION...] [-- COMMAND [ARG...]]
 *     progress
 *
 * line_words.h defines the quotes. Empty lines, and lines that begin with #, are skipped.
 *
 * Each watch has a thread. A line and its task live as long as the process. */

#define WATCHES_MAX 1024u
#define LINE_BYTES_MAX ((size_t)8 * 1024 * 1024)

struct line {
    struct line_words words;
    struct watch_task task;
    struct client *client;
    pthread_t thread;
    bool has_thread;
    int status;
    char text[];
};

struct lines {
    const struct client_settings *settings;
    struct text_lines input;
    struct line *items[WATCHES_MAX];
    size_t count;
};

static int watch_lines_report(const struct lines *lines, const char *problem, int status)
{
    return command_fail(status, "decree watch: line %u: %s\n", lines->input.number, problem);
}

/* Reports a wrong line of input, and returns the exit status for it. That status is EXIT_OK at a
 * terminal, or if the program was invoked as etcdctl. A typing mistake then leaves the other
 * watches running. */
static int watch_lines_refuse(const struct lines *lines, const char *problem)
{
    return watch_lines_report(lines, problem,
                              etcdctl_is_name() || isatty(STDIN_FILENO) ? EXIT_OK : EXIT_USAGE);
}

static void *watch_lines_run_one(void *argument)
{
    struct line *line = argument;

    line->status = watch_task_run(&line->task, line->client);
    return NULL;
}

static int watch_lines_begin(struct lines *lines, struct line *line)
{
    int status;

    if (line->words.count == 1 && environment_literal("ETCDCTL_WATCH_KEY") == NULL)
        return watch_lines_refuse(lines, "the key is missing");
    line->task.settings = *lines->settings;
    line->task.range.words = &line->words;
    watch_task_parse(&line->task, lines->input.number, line->words.count, line->words.items);
    if (line->task.interactive)
        return watch_lines_refuse(lines, "a line cannot have -i");
    status = client_connect(&line->task.settings, &line->client);
    if (status != EXIT_OK)
        return status;
    if (lines->count == WATCHES_MAX ||
        pthread_create(&line->thread, NULL, watch_lines_run_one, line) != 0)
        return watch_lines_report(lines, "cannot start another watch", EXIT_FAILED);
    line->has_thread = true;
    lines->items[lines->count++] = line;
    return EXIT_OK;
}

static int watch_lines_perform(struct lines *lines, struct line *line)
{
    const char *problem = line_words_split(&line->words, line->text);

    if (problem != NULL)
        return watch_lines_refuse(lines, problem);
    if (line->words.count == 0)
        return EXIT_OK;
    if (strcmp(line->words.items[0], "watch") == 0)
        return watch_lines_begin(lines, line);
    if (strcmp(line->words.items[0], "progress") != 0)
        return watch_lines_refuse(lines, "a line must begin with watch or progress");
    for (size_t i = 0; i < lines->count; i++)
        client_watch_request_progress(lines->items[i]->client);
    return EXIT_OK;
}

static void watch_lines_free_one(struct line *line)
{
    client_free(line->client);
    free(line);
}

static int watch_lines_on_line(struct lines *lines, const char *text)
{
    size_t size = text[0] == '#' ? 0 : text_trimmed_size(text, strlen(text));
    struct line *line = calloc(1, sizeof(*line) + size + 1);
    int status;

    if (line == NULL)
        return watch_lines_report(lines, "out of memory", EXIT_FAILED);
    memcpy(line->text, text, size);
    line->words.like_shell = !etcdctl_is_name();
    line_words_warn("decree watch", lines->input.number, line->text);
    status = watch_lines_perform(lines, line);
    if (!line->has_thread)
        watch_lines_free_one(line);
    return status;
}

static int wait_for_all(struct lines *lines)
{
    int worst = EXIT_OK;

    for (size_t i = 0; i < lines->count; i++) {
        pthread_join(lines->items[i]->thread, NULL);
        if (lines->items[i]->status > worst)
            worst = lines->items[i]->status;
        watch_lines_free_one(lines->items[i]);
    }
    return worst;
}

/*
 * Begins a watch for each line of stdin, and waits until all have ended. Returns the worst of their
 * exit statuses. The settings are the defaults for each line.
 */
static int watch_lines_run(const struct client_settings *settings)
{
    static struct lines lines;
    const char *text;
    int status = EXIT_OK;

    lines.settings = settings;
    lines.input = (struct text_lines){.descriptor = STDIN_FILENO, .line_bytes_max = LINE_BYTES_MAX};
    while (status == EXIT_OK && (text = text_lines_next(&lines.input)) != NULL)
        status = watch_lines_on_line(&lines, text_skip_blanks(text));
    if (lines.input.problem[0] != '\0')
        status = watch_lines_report(&lines, lines.input.problem,
                                    etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INPUT));
    if (status == EXIT_OK && etcdctl_is_name())
        status = watch_lines_report(&lines, "the input has ended", ETCDCTL_EXIT_INPUT);
    text_lines_release(&lines.input);
    return status != EXIT_OK ? status : wait_for_all(&lines);
}

/* ---- the command ---- */

int cmd_watch(int argc, char **argv)
{
    static struct watch_task task;
    struct client *client = NULL;
    int status;

    watch_task_parse(&task, 0, argc, argv);
    if (!etcdctl_is_name())
        command_end_on_signal();
    if (task.interactive)
        return watch_lines_run(&task.settings);
    status = client_connect(&task.settings, &client);
    if (status == EXIT_OK)
        status = watch_task_run(&task, client);
    client_free(client);
    return status;
}
