/* SPDX-License-Identifier: MIT */
/* etcd_front.c -- opens, runs and closes a member's client port; see etcd_front.h. */
#include "etcd_front.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "grpc_port.h"
#include "memory_budget.h"
#include "request_inflate.h"
#include "sentence.h"
#include "server_feature.h"
#include "system_ports.h"
#include "task_loop.h"
#include "web.h"

/* The kernel's table of file descriptors is grown to this size in advance. That is more than
 * CONNECTIONS_MAX, and costs 8 bytes for each. */
#define DESCRIPTORS_AHEAD 32768u
#define CONNECTIONS_MAX 20000u
/* Clients cannot use this many of the process's file descriptors. They are reserved for the node's
 * files and its connections to peers. */
#define RESERVED_DESCRIPTORS 256u

struct etcd_front {
    struct etcd *etcd;
    struct task_loop task_loop;
    struct system_ports system;
    struct front_features features;
    struct grpc_port *grpc;
    struct web web;
    unsigned closing_ports;
    struct task closing; /* waits until the services have stopped */
    void (*closed)(void *context);
    void *closed_context;
};

/* Sets the limit for client connections, unless it is set already. The limit is derived from the
 * process's limit for descriptors, and leaves some of them for the node's files and its peers. */
static void bound_connections(struct http2_limits *limits, uint32_t taken)
{
    struct rlimit descriptors;
    uint64_t most;

    if (limits->connections_max != 0 || getrlimit(RLIMIT_NOFILE, &descriptors) != 0)
        return;
    assert(taken <= descriptors.rlim_cur);
    descriptors.rlim_cur -= taken;
    most = descriptors.rlim_cur > 2 * RESERVED_DESCRIPTORS
               ? descriptors.rlim_cur - RESERVED_DESCRIPTORS
               : descriptors.rlim_cur / 2;
    limits->connections_max = most < CONNECTIONS_MAX ? (uint32_t)most : CONNECTIONS_MAX;
}

static int make_services(struct etcd_front *front, uv_loop_t *loop,
                         const struct etcd_front_options *options, char *error_text)
{
    const struct member_memory *memory = options->etcd.backend->memory;
    const struct front_parts parts = {loop, options->data_dir, &front->web};
    struct etcd_options etcd = options->etcd;
    int error;

    etcd.ports.clock = task_loop_init(&front->task_loop, loop);
    etcd.stream_unsent_bytes_max = memory != NULL ? (size_t)memory->budget.stream_answers : 0;
    error = front_features_init(&front->features, options->features, &parts, &etcd);
    if (error != 0)
        return sentence_explain(error_text, error);
    error = system_ports_init(&front->system, loop, &etcd, error_text);
    if (error != 0)
        return error;
    error = etcd_new(&front->etcd, &etcd);
    if (error == 0)
        error = web_open(&front->web, loop, options);
    if (error == DECREE_INVALID)
        return sentence_fail(
            error_text, error,
            "--cors: an origin must have no spaces and at most 200 characters, such as https://page.example");
    return sentence_explain(error_text, error);
}

static void free_services(struct etcd_front *front)
{
    if (front->etcd != NULL)
        etcd_stop(front->etcd, ETCD_STOP_AT_ONCE);
    etcd_free(front->etcd);
    system_ports_release(&front->system);
    front_features_release(&front->features);
}

/* Frees a client port that has failed to open. */
static void on_web_closed(void *context)
{
    struct etcd_front *front = context;

    web_release(&front->web);
    free(front);
}

static void turn_services(void *etcd)
{
    etcd_turn(etcd);
}

int etcd_front_open(struct etcd_front **ret_front, uv_loop_t *loop,
                    const struct etcd_front_options *options, char *error_text)
{
    struct etcd_front *front = calloc(1, sizeof(*front));
    struct http2_limits limits = options->limits != NULL ? *options->limits
                                                         : (struct http2_limits){0};
    struct grpc_port_options port = {
        .inflate = request_inflate, .limits = &limits, .logger = options->etcd.logger};
    int error;

    if (front == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    bound_connections(&limits, options->descriptors_taken);
    error = make_services(front, loop, options, error_text);
    if (error != 0) {
        free_services(front);
        free(front);
        return error;
    }
    port.http1 = front->web.http1;
    error = grpc_open_for(&front->grpc, loop, etcd_calls(front->etcd), &port);
    if (error != 0) {
        free_services(front);
        http1_close(front->web.http1, 0, on_web_closed, front);
        return sentence_explain(error_text, error);
    }
    /* The order of these calls matters, because loop parts run in the reverse order of their start.
     * The owner opens the node last, so the node runs first in each turn. The services run next.
     * The gRPC and HTTP servers were started above, so they run last, and write the services'
     * answers. */
    task_loop_start(&front->task_loop, etcd_tasks(front->etcd), turn_services, front->etcd);
    system_ports_start(&front->system, loop, &front->task_loop.part);
    front_features_start(&front->features);
    web_serve(&front->web, front->etcd, front->grpc, &front->system);
    *ret_front = front;
    return 0;
}

int etcd_front_listen(struct etcd_front *front, const char *host, uint16_t port,
                      const struct tls_policy *tls, uint16_t *ret_port)
{
    return grpc_listen(front->grpc, host, port, tls, ret_port);
}

int etcd_front_listen_metrics(struct etcd_front *front, const char *host, uint16_t port,
                              const struct tls_policy *tls, uint16_t *ret_port)
{
    return web_listen_metrics(&front->web, host, port, tls, ret_port);
}

struct etcd *etcd_front_services(struct etcd_front *front)
{
    return front->etcd;
}

void etcd_front_reopen_audit(struct etcd_front *front)
{
    audit_log_reopen(&front->system.audit);
}

void etcd_front_flush(struct etcd_front *front)
{
    grpc_flush(front->grpc);
}

/* ---- closing: the ports, then the services ---- */

static void await_services(struct task *task)
{
    struct etcd_front *front = list_owner(task, struct etcd_front, closing);

    if (!etcd_has_stopped(front->etcd)) {
        tasks_poll(etcd_tasks(front->etcd), task);
        return;
    }
    system_ports_close(&front->system);
    front_features_close(&front->features, front->closed, front->closed_context);
}

static void on_port_closed(void *context)
{
    struct etcd_front *front = context;

    assert(front->closing_ports > 0);
    if (--front->closing_ports > 0)
        return;
    etcd_stop(front->etcd, ETCD_STOP_GENTLY);
    task_init(&front->closing, await_services, NULL);
    front->closing.outlasts_stop = true;
    tasks_add(etcd_tasks(front->etcd), &front->closing);
}

void etcd_front_close(struct etcd_front *front, uint32_t grace_ms, void (*closed)(void *context),
                      void *context)
{
    etcd_drain(front->etcd);
    front->closed = closed;
    front->closed_context = context;
    front->closing_ports = front->web.metrics != NULL ? 2 : 1;
    if (front->web.metrics != NULL)
        http1_close(front->web.metrics, grace_ms, on_port_closed, front);
    grpc_close(front->grpc, grace_ms, on_port_closed, front);
}

void etcd_front_end_turns(struct etcd_front *front, void (*ended)(void *context), void *context)
{
    assert(etcd_has_stopped(front->etcd));
    loop_part_close(&front->task_loop.part, ended, context);
}

void etcd_front_free(struct etcd_front *front)
{
    grpc_free(front->grpc);
    free_services(front);
    web_release(&front->web);
    free(front);
}

/* Grows the kernel's table of descriptors in advance. Otherwise the kernel doubles it whenever it
 * is full, which stalls a process with threads for some 10 ms each time. */
static void front_grow_descriptor_table(rlim_t limit)
{
    rlim_t count = limit < DESCRIPTORS_AHEAD ? limit : DESCRIPTORS_AHEAD;
    int last = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, (int)count - 1);

    if (last >= 0)
        close(last);
}

uint64_t etcd_front_raise_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 0;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    getrlimit(RLIMIT_NOFILE, &limit);
    front_grow_descriptor_table(limit.rlim_cur);
    return limit.rlim_cur;
}
