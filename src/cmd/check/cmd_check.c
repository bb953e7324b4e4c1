/* SPDX-License-Identifier: MIT */
/* cmd_check.c -- decree check perf and decree check datascale, with the loads and the output of etcdctl. */
#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <uv.h>

#include "advice.h"
#include "check_tally.h"
#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "each_endpoint.h"
#include "http_get.h"
#include "range_arguments.h"
#include "time_units.h"

/* ---- the load ---- */

/* This describes the load of `decree check`. It writes new keys through many clients, each with its
 * own thread and connection. All writers share one schedule: each takes the next time that is due,
 * and sleeps until then. */

struct check_load {
    const char *prefix;
    uint32_t clients;
    size_t key_bytes, value_bytes; /* key_bytes does not count the prefix, and is at least 8. */
    /* The load writes at this rate for duration_ms. If the rate is 0, it makes `writes` writes
     * without pauses. */
    uint32_t writes_per_s;
    uint64_t duration_ms, writes;
};

#define FAILURES_IN_A_ROW_MAX 3u
/* A write's number is multiplied by this to make its key. The factor is odd, so different numbers
 * give different keys. */
#define KEY_SPREAD UINT64_C(0x9e3779b97f4a7c15)

struct check_run {
    const struct check_load *load;
    uint8_t *value;
    pthread_mutex_t mutex; /* guards the following fields */
    uint64_t begun, next_ns, end_ns;
    struct check_tally *tally;
};

struct check_writer {
    struct check_run *run;
    struct client *client;
    ProtobufCBinaryData key;
    pthread_t thread;
};

static atomic_bool check_is_stopped;

static void check_on_signal(int)
{
    check_is_stopped = true;
}

/* Sleeps until the next write is due, and sets its number. Returns false at the end of the load.
 * Missed writes are not made up for, so a stall lowers the throughput. */
static bool check_await_turn(struct check_run *run, uint64_t *number)
{
    uint64_t now_ns, due_ns;
    bool has_turn;

    pthread_mutex_lock(&run->mutex);
    now_ns = uv_hrtime();
    due_ns = run->next_ns > now_ns ? run->next_ns : now_ns;
    *number = run->begun++;
    if (run->load->writes_per_s > 0) {
        run->next_ns = due_ns + SECOND_NS / run->load->writes_per_s;
        has_turn = due_ns < run->end_ns;
    } else {
        has_turn = *number < run->load->writes;
    }
    pthread_mutex_unlock(&run->mutex);
    if (has_turn && due_ns > now_ns)
        uv_sleep((unsigned)((due_ns - now_ns) / MS_NS));
    return has_turn && !check_is_stopped;
}

static bool check_write_key(struct check_writer *writer, uint64_t number)
{
    Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
    struct check_run *run = writer->run;
    uint64_t name = number * KEY_SPREAD, start_ns = uv_hrtime(), took_ns;
    enum grpc_status code;

    memcpy(writer->key.data + strlen(run->load->prefix), &name, sizeof(name));
    request.key = writer->key;
    request.value = (ProtobufCBinaryData){.len = run->load->value_bytes, .data = run->value};
    code = client_request_only(writer->client, &request.base);
    took_ns = uv_hrtime() - start_ns;
    pthread_mutex_lock(&run->mutex);
    if (code == GRPC_OK)
        check_tally_add_write(run->tally, (double)took_ns / 1e9);
    else
        check_tally_add_error(run->tally, client_error_text(writer->client));
    pthread_mutex_unlock(&run->mutex);
    return code == GRPC_OK;
}

/* The thread of a writer. It gives up after a few errors in a row, because a silent server would
 * otherwise cost a timeout for each key. Giving up does not change the verdict, since a single
 * error already fails the check. */
static void *check_write(void *context)
{
    struct check_writer *writer = context;
    unsigned failures = 0;
    uint64_t number;

    while (failures < FAILURES_IN_A_ROW_MAX && check_await_turn(writer->run, &number))
        failures = check_write_key(writer, number) ? 0 : failures + 1;
    return NULL;
}

static int check_load_fail(const char *reason)
{
    command_error("decree check: %s\n", reason);
    return EXIT_FAILED;
}

/* Connects a writer. It makes a read first, so that the handshake does not count as the time of a
 * write. */
static int check_connect(struct check_writer *writer, const struct client_settings *settings)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    const struct check_load *load = writer->run->load;
    int status = client_connect(settings, &writer->client);
    enum grpc_status code;

    if (status != EXIT_OK)
        return status;
    writer->key.len = strlen(load->prefix) + load->key_bytes;
    writer->key.data = calloc(writer->key.len, 1);
    if (writer->key.data == NULL)
        return check_load_fail("out of memory");
    memcpy(writer->key.data, load->prefix, strlen(load->prefix) + 1);
    request.key = writer->key;
    code = client_request_only(writer->client, &request.base);
    return code == GRPC_OK ? EXIT_OK : client_failure(writer->client, code);
}

/* Connects all writers, and spreads them evenly over the endpoints. */
static int check_connect_all(struct check_run *run, struct check_writer *writers,
                             struct client_settings settings)
{
    struct endpoints endpoints;
    struct rlimit files;
    int status = client_endpoints(&settings, &endpoints);

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    for (size_t i = 0; i < run->load->clients && status == EXIT_OK; i++) {
        writers[i].run = run;
        settings.chosen = endpoints.items[i % endpoints.count].url;
        status = check_connect(&writers[i], &settings);
        if (status != EXIT_OK && i >= endpoints.count)
            fprintf(
                stderr,
                "Only %zu of %u clients have connected. Raise `ulimit -n`, or choose a smaller --load.\n",
                i, run->load->clients);
    }
    return status;
}

/* Starts a thread for each writer, and waits for their end. The mutex holds the writers back until
 * all exist. */
static int check_write_all(struct check_run *run, struct check_writer *writers)
{
    void (*on_interrupt)(int) = signal(SIGINT, check_on_signal);
    void (*on_terminate)(int) = signal(SIGTERM, check_on_signal);
    uint32_t started = 0;
    uint64_t start_ns;

    pthread_mutex_lock(&run->mutex);
    while (started < run->load->clients &&
           pthread_create(&writers[started].thread, NULL, check_write, &writers[started]) == 0)
        started++;
    if (started < run->load->clients)
        check_is_stopped = true;
    start_ns = uv_hrtime();
    run->end_ns = start_ns + run->load->duration_ms * MS_NS;
    pthread_mutex_unlock(&run->mutex);
    for (uint32_t i = 0; i < started; i++)
        pthread_join(writers[i].thread, NULL);
    run->tally->elapsed_s = (double)(uv_hrtime() - start_ns) / 1e9;
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_terminate);
    if (started < run->load->clients)
        return check_load_fail("cannot start a thread for each client; choose a smaller --load");
    return check_is_stopped ? check_load_fail("interrupted") : EXIT_OK;
}

/* Runs the load. Returns 0, or an exit status after an error text on stderr. SIGINT and SIGTERM end
 * the load as a failure, so that the caller can delete the keys. A failed write is only counted in
 * `tally`, and does not change the result. */
static int check_load_run(const struct check_load *load, const struct client_settings *settings,
                          struct check_tally *tally)
{
    struct check_run run = {.load = load,
                            .value = calloc(load->value_bytes, 1),
                            .mutex = PTHREAD_MUTEX_INITIALIZER,
                            .tally = tally};
    struct check_writer *writers = calloc(load->clients, sizeof(*writers));
    int status;

    assert(load->key_bytes >= sizeof(uint64_t));
    status = writers == NULL || run.value == NULL ? check_load_fail("out of memory")
                                                  : check_connect_all(&run, writers, *settings);
    if (status == EXIT_OK)
        status = check_write_all(&run, writers);
    for (uint32_t i = 0; writers != NULL && i < load->clients; i++) {
        client_free(writers[i].client);
        free(writers[i].key.data);
    }
    free(writers);
    free(run.value);
    return status;
}

/* ---- the command line ---- */

#define TIMEOUT_MS_DEFAULT 30000u
#define MEMORY_METRIC "process_resident_memory_bytes"

enum { KEY_DURATION = 0x300, KEY_LOAD, KEY_PREFIX };

static const struct check_size {
    const char *letter, *name;
    uint32_t clients, writes_per_s, keys;
} sizes[] = {
    {"s", "small", 50, 150, 10000},
    {"m", "medium", 200, 1000, 100000},
    {"l", "large", 500, 8000, 1000000},
    {"xl", "xLarge", 1000, 15000, 3000000},
};

struct check {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const struct check_size *size;
    bool compacts, defragments;
    struct check_load load;
    struct check_tally tally;
    struct client *client;
    ProtobufCBinaryData first, end; /* the range of the keys with the prefix */
};

static const struct argp_option options[] = {
    /* --duration must be first, because `check datascale` leaves it out. */
    {"duration", KEY_DURATION, "TIME", 0, "Write for this time (default 60s)", 1},
    {"load", KEY_LOAD, "s|m|l|xl", 0,
     "Size of the load, with 50, 200, 500 or 1000 clients (default s)", 1},
    {"prefix", KEY_PREFIX, "PREFIX", 0,
     "Write under this prefix, which must have no keys (default /etcdctl-check-perf/ or /etcdctl-check-datascale/)",
     1},
    {"auto-compact", FIELD_KEY(check, compacts), "BOOL", OPTION_ARG_OPTIONAL,
     "Afterwards, discard the history of the whole store", 1},
    {"auto-defrag", FIELD_KEY(check, defragments), "BOOL", OPTION_ARG_OPTIONAL,
     "Afterwards, defragment each endpoint", 1},
    {0},
};

#define CHECK_DOC                                                                                \
    "The keys are deleted at the end, also after Ctrl-C. Their history counts toward the quota " \
    "until a compaction. The default of --timeout is 30s.\n\n"                                   \
    "Exit status: 0 passed; 1 failed; 64 wrong command line; 69 a server did not answer."

static const char perf_doc[] =
    "Writes 150, 1000, 8000 or 15000 keys a second. The check passes if the cluster takes more than 90% of that, no "
    "write fails or takes more than 500 ms, and the standard deviation is at most 100 ms.\v"
    "Examples:\n"
    "  decree check perf --load m --duration 10s\n\n" CHECK_DOC;

static const char datascale_doc[] =
    "Writes 10,000, 100,000, 1 million or 3 million keys of 1 KiB, and prints how much the memory of the first "
    "endpoint has grown, from its /metrics.\v"
    "Examples:\n"
    "  decree check datascale --load m --auto-compact\n\n" CHECK_DOC;

static const char help[] = "Usage: decree check perf [OPTION...]\n"
                           "  or:  decree check datascale [OPTION...]\n"
                           "Puts a cluster under load, as etcdctl does.\n"
                           "\n"
                           "  perf       check that the cluster keeps up with a rate of writes\n"
                           "  datascale  measure the memory that a number of keys takes\n"
                           "\n"
                           "Examples:\n"
                           "  decree check perf --load m\n"
                           "\n"
                           "`decree check perf --help` and so on list the options.\n";

static const struct check_size *check_parse_size(const char *text, struct argp_state *state)
{
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
        if (strcmp(text, sizes[i].letter) == 0 || strcmp(text, sizes[i].name) == 0)
            return &sizes[i];
    command_line_fail(state, ETCDCTL_EXIT_FEATURE, "--load must be s, m, l or xl, not '%s'", text);
}

static error_t check_parse_option(int key, char *argument, struct argp_state *state)
{
    struct check *check = state->input;

    switch (key) {
    case KEY_DURATION:
        check->load.duration_ms = command_line_duration(argument, state);
        return 0;
    case KEY_LOAD:
        check->size = check_parse_size(argument, state);
        return 0;
    case KEY_PREFIX:
        if (argument[0] == '\0')
            argp_error(state, "--prefix is empty, so the check would delete all keys");
        check->load.prefix = argument;
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

/* ---- before and after the load ---- */

static int check_prefix_is_free(const struct check *check)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    enum grpc_status code;
    bool has_keys;

    request.key = check->first;
    request.range_end = check->end;
    request.count_only = true;
    code = client_range(check->client, &request, &response);
    if (code != GRPC_OK)
        return client_failure(check->client, code);
    has_keys = response->count > 0;
    etcdserverpb__range_response__free_unpacked(response, NULL);
    if (has_keys)
        advice_print(
            stderr,
            "decree check: the prefix '%s' has keys; choose another --prefix, or delete them with "
            "`decree del --prefix`\n",
            check->load.prefix);
    return has_keys ? etcdctl_status(EXIT_FAILED, ETCDCTL_EXIT_INPUT) : EXIT_OK;
}

static int check_delete(const struct check *check, int64_t *ret_revision)
{
    Etcdserverpb__DeleteRangeRequest request = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    Etcdserverpb__DeleteRangeResponse *response;
    enum grpc_status code;

    request.key = check->first;
    request.range_end = check->end;
    code = client_delete_range(check->client, &request, &response);
    if (code == GRPC_UNAVAILABLE) /* the connection was idle during the load, and may have ended */
        code = client_delete_range(check->client, &request, &response);
    if (code != GRPC_OK) {
        printf("FAIL: Cleanup failed during key deletion: ERROR(%s)\n",
               client_error_text(check->client));
        return client_failure(check->client, code);
    }
    *ret_revision = response->header != NULL ? response->header->revision : 0;
    etcdserverpb__delete_range_response__free_unpacked(response, NULL);
    return EXIT_OK;
}

static int check_compact(const struct check *check, int64_t revision)
{
    Etcdserverpb__CompactionRequest request = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
    enum grpc_status code;

    request.revision = revision;
    request.physical = true;
    printf("Compacting with revision %" PRId64 "\n", revision);
    code = client_request_only(check->client, &request.base);
    if (code != GRPC_OK)
        return client_failure(check->client, code);
    printf("Compacted with revision %" PRId64 "\n", revision);
    return EXIT_OK;
}

static int check_defragment(void *, struct client *client, const char *endpoint)
{
    enum grpc_status code;

    printf("Defragmenting \"%s\"\n", endpoint);
    code = client_defragment(client);
    if (code != GRPC_OK)
        return client_failure(client, code);
    printf("Defragmented \"%s\"\n", endpoint);
    return EXIT_OK;
}

/* Deletes the keys of the load, and then compacts and defragments if the user has asked for that.
 * After a failed load it only deletes the keys. */
static int check_clean_up(const struct check *check, int load_status)
{
    const struct each_endpoint_settings each = {.client = check->settings};
    int64_t revision = 0;
    int status = check_delete(check, &revision);

    if (load_status != EXIT_OK)
        return load_status;
    if (status == EXIT_OK && check->compacts)
        status = check_compact(check, revision);
    if (status == EXIT_OK && check->defragments)
        status = each_endpoint_run(&each, check_defragment, NULL);
    return status;
}

/* ---- the checks ---- */

static int check_measure_speed(struct check *check)
{
    int load_status, status;

    check->load.writes_per_s = check->size->writes_per_s;
    fprintf(stderr, "Writing %u keys a second for %g s.\n", check->load.writes_per_s,
            (double)check->load.duration_ms / 1000);
    load_status = check_load_run(&check->load, &check->settings, &check->tally);
    status = check_clean_up(check, load_status);
    if (load_status == EXIT_OK &&
        !check_tally_judge_speed(&check->tally, check->load.writes_per_s, stdout))
        return EXIT_FAILED;
    return status;
}

/* Returns the text that follows `start` in a page of metrics, or "" if the page lacks it. */
static const char *check_find_metric(const struct http_answer *answer, const char *start)
{
    const char *line = answer->status == 200 ? strstr(answer->body, start) : NULL;

    return line != NULL ? line + strlen(start) : "";
}

/* Reads the memory of the member *id, which may take several calls behind a balancer. If *id is 0,
 * it is set to the member that answers. */
static int check_read_memory(const struct check *check, const char *when, uint64_t *id,
                             double *bytes)
{
    const struct endpoint *endpoint = client_first_endpoint(check->client);
    struct http_answer answer;
    unsigned calls = 0;
    uint64_t answered;

    do {
        http_get(endpoint, "/metrics", check->settings.timeout_ms, &answer);
        answered = strtoull(check_find_metric(&answer, "\netcd_server_id{server_id=\""), NULL, 16);
        *id = *id != 0 ? *id : answered;
        *bytes = answered == *id ? strtod(check_find_metric(&answer, "\n" MEMORY_METRIC " "), NULL)
                                 : 0;
        http_answer_release(&answer);
    } while (answered != 0 && answered != *id && ++calls < CLIENT_SEARCH_CALLS_MAX);
    if (*bytes > 0)
        return EXIT_OK;
    fprintf(stderr, "decree check: %s/metrics: %s\n", endpoint->url,
            answer.status == 0 ? answer.reason : "the answer has no " MEMORY_METRIC);
    printf("FAIL: Could not read " MEMORY_METRIC " %s the put operations.\n", when);
    return EXIT_FAILED;
}

static int check_measure_memory(struct check *check)
{
    double before, after = 0;
    uint64_t id = 0;
    int status = check_read_memory(check, "before", &id, &before);

    if (status != EXIT_OK)
        return status;
    check->load.writes = check->size->keys;
    printf(
        "Start data scale check for work load [%u key-value pairs, %zu bytes per key-value, %u concurrent clients].\n",
        check->size->keys, check->load.key_bytes + check->load.value_bytes, check->load.clients);
    status = check_load_run(&check->load, &check->settings, &check->tally);
    if (status == EXIT_OK)
        status = check_read_memory(check, "after", &id, &after);
    status = check_clean_up(check, status);
    if (!check_tally_judge_errors(&check->tally, stdout))
        return EXIT_FAILED;
    if (status == EXIT_OK)
        printf("PASS: Approximate system memory used : %.2f MB.\n", (after - before) / (1 << 20));
    return status;
}

static int check_perform(struct check *check, int (*measure)(struct check *check))
{
    const struct range_arguments range = {.key = check->load.prefix, .prefix = true};
    void *memory;
    int status;

    if (!range_of(&range, &check->first, &check->end, &memory))
        return command_fail(EXIT_FAILED, "decree check: out of memory\n");
    setlinebuf(stdout);
    if (check->settings.timeout_ms == 0)
        check->settings.timeout_ms = TIMEOUT_MS_DEFAULT;
    check->load.clients = check->size->clients;
    status = client_connect(&check->settings, &check->client);
    if (status == EXIT_OK)
        status = check_prefix_is_free(check);
    if (status == EXIT_OK)
        status = measure(check);
    client_free(check->client);
    free(memory);
    return status;
}

static int check_perf(int argc, char **argv)
{
    static const struct argp argp = {
        options, check_parse_option, NULL, perf_doc, client_options_alone, NULL, NULL};
    struct check check = {.size = &sizes[0],
                          .load = {.prefix = "/etcdctl-check-perf/",
                                   .key_bytes = 256,
                                   .value_bytes = 1024,
                                   .duration_ms = 60000}};

    command_line_parse(&argp, "decree check perf", argc, argv, &check);
    return check_perform(&check, check_measure_speed);
}

static int check_datascale(int argc, char **argv)
{
    static const struct argp argp = {
        &options[1], check_parse_option, NULL, datascale_doc, client_options_alone, NULL, NULL};
    struct check check = {
        .size = &sizes[0],
        .load = {.prefix = "/etcdctl-check-datascale/", .key_bytes = 512, .value_bytes = 512}};

    command_line_parse(&argp, "decree check datascale", argc, argv, &check);
    return check_perform(&check, check_measure_memory);
}

int cmd_check(int argc, char **argv)
{
    static const struct command_part parts[] = {
        {"perf", check_perf}, {"datascale", check_datascale}, {NULL, NULL}};

    return command_run_part("check", parts, help, argc, argv);
}
