/* SPDX-License-Identifier: MIT */
/* memory_server.c -- the front over a memory backend, to be tried by programs and people.
 *
 *     memory_server [port=N] [room=N] [timeout=N] [progress=N] [snapshot_timeout=N] [quota=N] [budget=N] [pause=N] [held=1] [leaderless=1] [disk_full=1] [fail=N] [election=N] [step=N] [receiving=1]
 *
 * election: the election timeout, in milliseconds. On SIGUSR1 there is no leader any more. Prints
 * "listening on PORT", and at the end how often the backend was full; ends well on SIGTERM. room:
 * so many operations at a time, FULL past it. timeout: the server's own, in milliseconds. progress:
 * the time between the notifications of a watch, likewise; snapshot_timeout: of a client that does
 * not read a snapshot. cors, hosts: origins and names by commas, see etcd_front.h. held: nothing
 * that is asked of the backend is ever done. fail: of what the front allocates while it serves, the
 * Nth allocation finds no memory; the store is spared, for it may not go on without. step: so many
 * keys are read or deleted in a slice of long work. receiving: the member gets another one's
 * checkpoint. token, token_seconds, cost, audit, user_requests: see setting_table.h.
 * cut_off: the member hears no other one. repairing,
 * joining: it has lost its records, or is new and has not applied its own entry (2: as a voter).
 *
 * fail_start: like fail, but it counts the allocations while the front opens.
 * budget: bytes of incoming requests. pause: the milliseconds between two turns of the backend.
 *
 * SIGUSR2 switches memory_backend.lags, and prints its new value. SIGINT ends the server as SIGTERM
 * does, but it hardly waits for clients that stay connected.
 */
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etcd_front.h"
#include "memory_backend.h"
#include "sentence.h"

#define GRACE_MS 1000u
#define SHORT_GRACE_MS 10u

static unsigned long allocations_until_failure; /* 0: none fails */

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *memory, size_t size);

static bool fails(void)
{
    if (allocations_until_failure == 0 || --allocations_until_failure > 0)
        return false;
    errno = ENOMEM;
    return true;
}

void *__wrap_malloc(size_t size)
{
    return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return fails() ? NULL : __real_calloc(count, size);
}

void *__wrap_realloc(void *memory, size_t size)
{
    return fails() ? NULL : __real_realloc(memory, size);
}

static void *resize_of_store(void *context, void *memory, size_t size)
{
    (void)context;
    if (size > 0)
        return __real_realloc(memory, size);
    free(memory);
    return NULL;
}

struct program {
    uv_loop_t loop;
    uv_signal_t terminate, interrupt, lag, depose;
    uv_prepare_t tidying;
    uv_idle_t awake; /* while there is more to tidy */
    struct memory_backend backend;
    struct etcd_front *front;
};

static void on_awake(uv_idle_t *awake)
{
    (void)awake;
}

/* A bit each turn, as a member does it. */
static void on_tidying(uv_prepare_t *prepare)
{
    struct program *program = prepare->data;

    etcd_follow(etcd_front_services(program->front));
    if (kv_tidy(program->backend.kv))
        uv_idle_start(&program->awake, on_awake);
    else
        uv_idle_stop(&program->awake);
}

static void on_turns_ended(void *context)
{
    (void)context;
}

static void on_front_closed(void *context)
{
    struct program *program = context;

    uv_close((uv_handle_t *)&program->tidying, NULL);
    uv_close((uv_handle_t *)&program->awake, NULL);
    memory_backend_close(&program->backend);
    etcd_front_end_turns(program->front, on_turns_ended, NULL);
}

static void on_terminate(uv_signal_t *signal, int number)
{
    struct program *program = signal->data;

    uv_close((uv_handle_t *)&program->terminate, NULL);
    uv_close((uv_handle_t *)&program->interrupt, NULL);
    uv_close((uv_handle_t *)&program->lag, NULL);
    uv_close((uv_handle_t *)&program->depose, NULL);
    etcd_front_close(program->front, number == SIGINT ? SHORT_GRACE_MS : GRACE_MS, on_front_closed,
                     program);
}

static void on_depose(uv_signal_t *signal, int number)
{
    struct program *program = signal->data;

    (void)number;
    program->backend.leaderless = true;
}

static void on_lag(uv_signal_t *signal, int number)
{
    struct program *program = signal->data;

    (void)number;
    program->backend.lags = !program->backend.lags;
    printf("lags %d\n", program->backend.lags);
    fflush(stdout);
}

static void handle_signal(struct program *program, uv_signal_t *signal, uv_signal_cb handler,
                          int number)
{
    uv_signal_init(&program->loop, signal);
    signal->data = program;
    uv_signal_start(signal, handler, number);
}

static void write_line(void *context, enum decree_log_level level, const char *event,
                       const char *details)
{
    (void)context;
    (void)level;
    fprintf(stderr, "%s %s\n", event, details);
}

/* The number of the argument "name=number"; 0 without it. */
static unsigned long option(char **argv, const char *name)
{
    size_t size = strlen(name);

    for (char **at = argv + 1; *at != NULL; at++)
        if (strncmp(*at, name, size) == 0 && (*at)[size] == '=')
            return strtoul(*at + size + 1, NULL, 10);
    return 0;
}

/* The text of the argument "name=text"; NULL without it. */
static const char *text_option(char **argv, const char *name)
{
    size_t size = strlen(name);

    for (char **at = argv + 1; *at != NULL; at++)
        if (strncmp(*at, name, size) == 0 && (*at)[size] == '=')
            return *at + size + 1;
    return NULL;
}

static uint32_t option_or(char **argv, const char *name, uint64_t otherwise)
{
    return (uint32_t)(option(argv, name) != 0 ? option(argv, name) : otherwise);
}

static struct settings settings_of(char **argv)
{
    struct settings settings = {SETTINGS_DEFAULTS};

    if (text_option(argv, "token") != NULL)
        settings.auth_token = text_option(argv, "token");
    settings.token_seconds = option_or(argv, "token_seconds", settings.token_seconds);
    settings.bcrypt_cost = option_or(argv, "cost", 4);
    settings.audit_file = text_option(argv, "audit");
    settings.user_requests_max = option_or(argv, "user_requests", settings.user_requests_max);
    settings.cors = text_option(argv, "cors");
    settings.host_whitelist = text_option(argv, "hosts");
    settings.watch_progress_ms = option_or(argv, "progress", settings.watch_progress_ms);
    settings.election_ms = option_or(argv, "election", settings.election_ms);
    return settings;
}

static void set_standing(struct memory_backend *backend, char **argv)
{
    backend->is_cut_off = option(argv, "cut_off") != 0;
    if (option(argv, "repairing") != 0)
        backend->base.role = BACKEND_IN_DOUBT;
    if (option(argv, "joining") != 0) {
        backend->base.role = option(argv, "joining") == 1 ? BACKEND_JOINING : BACKEND_VOTER;
        backend->roster.members[0].id += ROSTER_SEATS;
    }
}

int main(int argc, char **argv)
{
    struct logger logger = {.level = DECREE_LOG_INFO, .write = write_line};
    struct program *program = calloc(1, sizeof(*program));
    struct http2_limits limits = {.request_bytes_max = option(argv, "budget")};
    struct etcd_front_options options = {.etcd = {.backend = &program->backend.base,
                                                  .settings = settings_of(argv),
                                                  .logger = &logger},
                                         .limits = &limits};
    struct kv_options store = {.resize = resize_of_store};
    uint16_t port = (uint16_t)option(argv, "port");
    char error_text[SENTENCE_BYTES];
    int error;

    (void)argc;
    store.keys_per_step = (uint32_t)option(argv, "step");
    options.etcd.request_timeout_ms = (uint32_t)option(argv, "timeout");
    options.etcd.snapshot_timeout_ms = (uint32_t)option(argv, "snapshot_timeout");
    signal(SIGPIPE, SIG_IGN);
    etcd_front_raise_descriptors();
    uv_loop_init(&program->loop);
    memory_backend_init(&program->backend, &program->loop, &store);
    if (option(argv, "room") != 0)
        program->backend.room = (uint32_t)option(argv, "room");
    kv_quota_init(&program->backend.quota, &program->backend.base, (int64_t)option(argv, "quota"));
    program->backend.pause_ms = (uint32_t)option(argv, "pause");
    program->backend.held = option(argv, "held") != 0;
    program->backend.leaderless = option(argv, "leaderless") != 0;
    program->backend.is_disk_full = option(argv, "disk_full") != 0;
    program->backend.receiving = option(argv, "receiving") != 0;
    set_standing(&program->backend, argv);
    allocations_until_failure = option(argv, "fail_start");
    if (etcd_front_open(&program->front, &program->loop, &options, error_text) != 0) {
        fprintf(stderr, "%s\n", error_text);
        uv_run(&program->loop, UV_RUN_NOWAIT); /* completes the closing of the front's handles */
        return 1;
    }
    error = etcd_front_listen(program->front, "127.0.0.1", port, NULL, &port);
    if (error != 0) {
        fprintf(stderr, "cannot listen: %s\n", uv_strerror(error));
        return 1;
    }
    uv_idle_init(&program->loop, &program->awake);
    uv_prepare_init(&program->loop, &program->tidying);
    program->tidying.data = program;
    uv_prepare_start(&program->tidying, on_tidying);
    handle_signal(program, &program->terminate, on_terminate, SIGTERM);
    handle_signal(program, &program->interrupt, on_terminate, SIGINT);
    handle_signal(program, &program->depose, on_depose, SIGUSR1);
    handle_signal(program, &program->lag, on_lag, SIGUSR2);
    allocations_until_failure = option(argv, "fail");
    printf("listening on %u\n", port);
    fflush(stdout);
    uv_run(&program->loop, UV_RUN_DEFAULT);
    printf("refused %lu\n", program->backend.refused);
    etcd_front_free(program->front);
    memory_backend_release(&program->backend);
    error = uv_loop_close(&program->loop);
    free(program);
    return error == 0 ? 0 : 1;
}
