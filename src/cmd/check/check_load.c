/* SPDX-License-Identifier: MIT */
/* check_load.c -- see check_load.h. Each writer takes the next free moment of the schedule, and sleeps until then. */
#include "check_load.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <uv.h>

#include "client_connection.h"
#include "commands.h"

#define MS_NS UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)
#define FAILURES_IN_A_ROW_MAX 3u
#define KEY_SPREAD UINT64_C(0x9e3779b97f4a7c15) /* odd, so different numbers give different keys */

struct check_run {
    const struct check_load *load;
    uint8_t *value;
    pthread_mutex_t mutex; /* guards the rest */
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

static void check_on_signal(int number)
{
    (void)number;
    check_is_stopped = true;
}

/* Missed moments are not made up for, so a stall lowers the throughput. Returns false at the end of the load. */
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
    Etcdserverpb__PutResponse *response = NULL;
    struct check_run *run = writer->run;
    uint64_t name = number * KEY_SPREAD, start_ns = uv_hrtime(), took_ns;
    enum grpc_status code;

    memcpy(writer->key.data + strlen(run->load->prefix), &name, sizeof(name));
    request.key = writer->key;
    request.value = (ProtobufCBinaryData){.len = run->load->value_bytes, .data = run->value};
    code = client_put(writer->client, &request, &response);
    took_ns = uv_hrtime() - start_ns;
    etcdserverpb__put_response__free_unpacked(response, NULL);
    pthread_mutex_lock(&run->mutex);
    if (code == GRPC_OK)
        check_tally_add_write(run->tally, (double)took_ns / 1e9);
    else
        check_tally_add_error(run->tally, client_error_text(writer->client));
    pthread_mutex_unlock(&run->mutex);
    return code == GRPC_OK;
}

/* One error fails the check. So a writer gives up, where a silent server would cost a timeout for each key. */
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
    fprintf(stderr, "decree check: %s\n", reason);
    return EXIT_FAILED;
}

/* A read opens the connection, so that the handshake does not count as the time of a write. */
static int check_connect(struct check_writer *writer, const struct client_settings *settings)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response = NULL;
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
    code = client_range(writer->client, &request, &response);
    etcdserverpb__range_response__free_unpacked(response, NULL);
    return code == GRPC_OK ? EXIT_OK : client_failure(writer->client, code);
}

/* The writers are spread over the endpoints. */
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

/* The mutex holds the writers back until all exist. */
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

int check_load_run(const struct check_load *load, const struct client_settings *settings,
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
