/* SPDX-License-Identifier: MIT */
/* rpc_server.c -- gRPC and HTTP/1.1 on one port, to be tried by programs and people.
 *
 *     rpc_server [grpc=0] [http1=0] [header=N] [body=N] [request=N] [unread=N] [idle=N] [unsent=N]
 *                [fields=N] [streams=N] [connections=N] [budget=N] [control=N] [grace=N] [fail=N] [log=1]
 *                [cert=FILE key=FILE [ca=FILE] [plain=1]]
 *
 * Prints "listening on PORT"; ends well on SIGTERM. fail: of what is allocated while it serves, the
 * Nth allocation finds no memory. The other numbers are limits of HTTP/1.1 and HTTP/2. log: warnings are
 * printed too.
 */
#include "rpc_server.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentence.h"

#define GRACE_MS 1000u

static _Thread_local unsigned long allocations_until_failure; /* 0: none fails */

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *memory, size_t size);

static bool fails(void)
{
    return allocations_until_failure > 0 && --allocations_until_failure == 0;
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

/* Returns the text of the argument "name=text", or NULL. */
static const char *text_option(char **argv, const char *name)
{
    size_t size = strlen(name);

    for (char **at = argv + 1; *at != NULL; at++)
        if (strncmp(*at, name, size) == 0 && (*at)[size] == '=')
            return *at + size + 1;
    return NULL;
}

static unsigned long option(char **argv, const char *name, unsigned long without)
{
    const char *text = text_option(argv, name);

    return text != NULL ? strtoul(text, NULL, 10) : without;
}

static void print_event(void *context, enum decree_log_level level, const char *event,
                        const char *details)
{
    (void)context;
    (void)level;
    printf("%s %s\n", event, details);
    fflush(stdout);
}

static const struct logger *logger_of(char **argv)
{
    static const struct logger logger = {.level = DECREE_LOG_WARN, .write = print_event};

    return option(argv, "log", 0) != 0 ? &logger : NULL;
}

static int open_tls(struct tls_policy *tls, char **argv)
{
    struct tls_settings settings = {.label = "client",
                                    .cert_file = text_option(argv, "cert"),
                                    .key_file = text_option(argv, "key"),
                                    .ca_file = text_option(argv, "ca"),
                                    .logger = logger_of(argv)};
    char error_text[SENTENCE_BYTES];

    tls->allows_plain = option(argv, "plain", 0) != 0;
    return settings.cert_file != NULL ? tls_context_open(&tls->context, &settings, error_text) : 0;
}

static void on_closed(void *context)
{
    (void)context;
}

static void on_terminate(uv_signal_t *signal, int number)
{
    struct rpc_server *server = signal->data;

    (void)number;
    uv_close((uv_handle_t *)signal, NULL);
    if (server->grpc != NULL)
        grpc_close(server->grpc, server->grace_ms, on_closed, server);
    else
        http1_close(server->http1, server->grace_ms, on_closed, server);
}

static bool admit(struct grpc_call *call)
{
    (void)call;
    return true;
}

static int open_http1(struct rpc_server *server, char **argv)
{
    struct http1_limits limits = {
        .header_bytes_max = (uint32_t)option(argv, "header", 0),
        .header_count_max = (uint32_t)option(argv, "fields", 0),
        .body_bytes_max = (uint32_t)option(argv, "body", 0),
        .unsent_bytes_max = option(argv, "unsent", 0),
        .request_ms = (uint32_t)option(argv, "request", 0),
        .unread_ms = (uint32_t)option(argv, "unread", 0),
        .idle_ms = (uint32_t)option(argv, "idle", 0),
    };
    struct http1_options options = {.context = server,
                                    .routes = rpc_server_http1_routes,
                                    .limits = &limits,
                                    .logger = logger_of(argv)};

    return http1_open(&server->http1, &server->loop, &options);
}

static int open_grpc(struct rpc_server *server, char **argv)
{
    struct http2_limits limits = {
        .connections_max = (uint32_t)option(argv, "connections", 0),
        .request_bytes_max = option(argv, "budget", 0),
        .control_frames_max = (uint32_t)option(argv, "control", 0),
        .connection_streams_max = (uint32_t)option(argv, "streams", 0),
        .header_bytes_max = (uint32_t)option(argv, "header", 0),
        .header_count_max = (uint32_t)option(argv, "fields", 0),
        .request_ms = (uint32_t)option(argv, "request", 0),
        .ping_gap_ms_min = (uint32_t)option(argv, "gap", 0),
    };
    struct grpc_options options = {.context = server,
                                   .services = rpc_server_services,
                                   .routes = rpc_server_routes,
                                   .request_timeout_ms = 1000,
                                   .admit = admit};
    struct grpc_port_options port = {
        .limits = &limits, .logger = logger_of(argv), .http1 = server->http1};

    return grpc_open(&server->grpc, &server->loop, &options, &port);
}

static int listen_on(struct rpc_server *server, const struct tls_policy *tls)
{
    uint16_t port = 0;
    int error = server->grpc != NULL ? grpc_listen(server->grpc, "127.0.0.1", 0, tls, &port)
                                     : http1_listen(server->http1, "127.0.0.1", 0, tls, &port);

    printf("listening on %u\n", (unsigned)port);
    fflush(stdout);
    return error;
}

int main(int argc, char **argv)
{
    struct rpc_server *server = calloc(1, sizeof(*server));
    struct tls_policy tls = {0};

    (void)argc;
    signal(SIGPIPE, SIG_IGN);
    server->grace_ms = (uint32_t)option(argv, "grace", GRACE_MS);
    uv_loop_init(&server->loop);
    if (option(argv, "http1", 1) != 0 && open_http1(server, argv) != 0)
        return 1;
    if (option(argv, "grpc", 1) != 0 && open_grpc(server, argv) != 0)
        return 1;
    if (open_tls(&tls, argv) != 0 || listen_on(server, &tls) != 0)
        return 1;
    uv_signal_init(&server->loop, &server->terminate);
    server->terminate.data = server;
    uv_signal_start(&server->terminate, on_terminate, SIGTERM);
    allocations_until_failure = option(argv, "fail", 0);
    uv_run(&server->loop, UV_RUN_DEFAULT);
    if (server->grpc != NULL)
        grpc_free(server->grpc);
    if (server->http1 != NULL)
        http1_free(server->http1);
    if (uv_loop_close(&server->loop) != 0)
        return 1;
    tls_context_free(tls.context);
    free(server);
    return 0;
}
