/* SPDX-License-Identifier: MIT */
/* watch_task.c -- the options of a watch, and the watch. */
#include "watch_task.h"

#include <argp.h>
#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "client_connection.h"
#include "client_watch.h"
#include "command_line.h"
#include "commands.h"
#include "environment.h"
#include "output.h"
#include "output_finish.h"
#include "watch_program.h"

/* ---- options ---- */

enum { OPTION_REV = 0x300, OPTION_PREV_KV, OPTION_PROGRESS_NOTIFY, OPTION_FILTER };

static const struct argp_option options[] = {
    {"rev", OPTION_REV, "N", 0, "Start at revision N, so earlier events are printed first", 2},
    {"prev-kv", OPTION_PREV_KV, 0, 0, "Also print the value before each event", 2},
    {"filter", OPTION_FILTER, "noput|nodelete", 0, "Omit puts, or deletions", 2},
    {"progress-notify", OPTION_PROGRESS_NOTIFY, 0, 0,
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
    if (task->range.key == NULL && getenv("ETCDCTL_WATCH_KEY") != NULL && !etcdctl_is_name())
        task->range.key = "";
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
    case OPTION_REV:
        task->revision = command_line_go_number(argument, "--rev", state);
        return 0;
    case OPTION_PREV_KV:
        task->prev_kv = true;
        return 0;
    case OPTION_PROGRESS_NOTIFY:
        task->progress_notify = true;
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
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

void watch_task_parse(struct watch_task *task, unsigned line, int argc, char **argv)
{
    static const struct argp_child children[] = {
        {&range_argp, 0, NULL, 0}, {&client_options_argp, 0, NULL, 0}, {0}};
    static const struct argp argp = {
        options, watch_parse_option, "KEY [RANGE_END] [-- COMMAND [ARG...]]\n-i",
        doc,     children,           NULL,
        NULL};
    const struct command_line_place place = {"decree watch", line, ETCDCTL_EXIT_ARGUMENTS,
                                             GO_DASHES_NONE};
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
    int status; /* of what was printed and run */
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
    if (work->status != EXIT_OK && etcdctl_is_name()) /* ends the other watches too */
        _Exit(work->status);
    work->is_canceled = response->canceled;
    pthread_mutex_unlock(&output);
    return work->status == EXIT_OK;
}

/* Returns true for each text once a minute, while there is room to remember it. */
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

static int watch(struct work *work)
{
    const struct watch_task *task = work->task;
    const struct client_watch_sink sink = {.context = work, .take = on_response, .moved = on_moved};
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchCreateRequest__FilterType filters[2];
    enum grpc_status code;
    void *memory;

    if (!range_of(&task->range, &request.key, &request.range_end, &memory)) {
        fprintf(stderr, "decree watch: out of memory\n");
        return EXIT_FAILED;
    }
    request.start_revision = task->revision;
    request.prev_kv = task->prev_kv;
    request.progress_notify = task->progress_notify;
    request.filters = filters;
    if (task->no_put)
        filters[request.n_filters++] = ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
    if (task->no_delete)
        filters[request.n_filters++] = ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE;
    code = client_watch(work->client, &request, &sink);
    free(memory);
    assert(code != GRPC_OK);
    if (work->status != EXIT_OK)
        return work->status;
    work->status = client_failure(work->client, code);
    return work->is_canceled ? etcdctl_status(work->status, ETCDCTL_EXIT_INTERRUPTED)
                             : work->status;
}

int watch_task_run(const struct watch_task *task, struct client *client)
{
    struct work work = {.task = task, .client = client};

    return watch(&work);
}
