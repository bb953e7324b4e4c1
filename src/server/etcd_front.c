/* SPDX-License-Identifier: MIT */
/* etcd_front.c -- see etcd_front.h. */
#include "etcd_front.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "auth_state.h"
#include "deferred_calls.h"
#include "grpc_counters.h"
#include "leader_watch.h"
#include "learner_gate.h"
#include "lessor.h"
#include "lock_tasks.h"
#include "members_service.h"
#include "register_load.h"
#include "request_inflate.h"
#include "rights.h"
#include "sentence.h"
#include "services.h"
#include "snapshot_pump.h"
#include "txn_request.h"
#include "watch_hub.h"
#include "web.h"

#define DESCRIPTORS_AHEAD 32768u /* more than CONNECTIONS_MAX; 8 bytes each */
#define CONNECTIONS_MAX 20000u
#define RESERVED_DESCRIPTORS 256u
#define WATCH_PROGRESS_MS (10u * 60 * 1000)
#define LEASE_SECONDS_MIN 2u
#define REQUEST_TIMEOUT_MS 7000u
#define ELECTION_MS 1000u
#define LEADERLESS_ELECTIONS \
    3u /* election timeouts without a leader that end streams which require one */
#define LEADERLESS_LOG_MS 60000u
#define REQUEST_BYTES_DEFAULT ((size_t)3 * 512 * 1024)
#define MESSAGE_OVERHEAD_BYTES \
    ((size_t)512 * 1024) /* as etcd: what a request may be over its limit */

struct etcd_front {
    struct grpc_server *grpc;
    struct services services;
    struct web web;
    struct lock_tasks lock_tasks;
    struct deferred_calls deferred_calls;
    struct snapshot_pump snapshots;
    const struct logger *logger;
    struct leader_watch leader_watch;
    struct members_observers members_observers;
    uint64_t leaderless_logged_ms; /* when the log last had it; 0: never */
    unsigned closing_ports;
    void (*closed)(void *context);
    void *closed_context;
    struct auth_state auth;
    struct rights rights;
    struct register_load register_load;
};

#define ROUTE(path, name, ...) {path, &name},
static const struct grpc_route UNARY[] = {METHOD_TABLE(ROUTE, METHOD_SKIP, METHOD_SKIP){0}};
static const struct grpc_stream_route STREAMS[] = {
    METHOD_TABLE(METHOD_SKIP, ROUTE, METHOD_SKIP){0}};
static const struct grpc_route *const ROUTES[] = {UNARY, NULL};
static const struct grpc_stream_route *const STREAM_ROUTES[] = {STREAMS, NULL};

/* A new stream is admitted until the leader watch has run out, as open streams go on until then:
 * when a leader dies, its clients come to the other members at once, while these are still
 * electing. */
static bool finds_leader(struct grpc_call *call)
{
    const struct services *services = grpc_context(call);
    struct backend_status status;

    if (grpc_is_stream(call) && !leader_watch_is_over(services->leader_watch))
        return true;
    services->backend->ops->status(services->backend, &status);
    return status.expects_leader;
}

/* Every call passes here before its handler. */
static bool admit(struct grpc_call *call)
{
    if (call->bad_version) {
        etcd_fail(call, ETCD_API_VERSION);
        return false;
    }
    if (!call_method(call)->on_learner && learner_gate_refuses(call))
        return false;
    if (call->requires_leader && !finds_leader(call)) {
        etcd_fail(call, ETCD_NO_LEADER);
        return false;
    }
    return call_identify(call) && rights_admit(call);
}

static void end_if_leader_required(struct grpc_call *call)
{
    if (call->requires_leader)
        etcd_fail(call, ETCD_NO_LEADER);
}

/* Logs once a minute why writes wait: a member that was started alone looks ready and serves nothing. */
static void log_leaderless(struct etcd_front *front)
{
    uint64_t now_ms = uv_hrtime() / 1000000;
    struct backend_status status;

    if (front->leaderless_logged_ms != 0 &&
        now_ms - front->leaderless_logged_ms < LEADERLESS_LOG_MS)
        return;
    front->leaderless_logged_ms = now_ms;
    front->services.backend->ops->status(front->services.backend, &status);
    log_warn(front->logger, "no_leader", "reason=\"%s\"",
             status.leaderless_reason != NULL ? status.leaderless_reason
                                              : "the members have not agreed on one yet");
}

/* Ends the streams whose clients require a leader, so that these try another member. Lock and
 * Campaign are no streams in etcd, and go on. */
static void on_leaderless(void *context)
{
    struct etcd_front *front = context;

    log_leaderless(front);
    grpc_each_stream(front->grpc, end_if_leader_required);
}

/* Clients may not take the last descriptors: the node opens files and talks to its peers too. */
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

static void free_services(struct services *services)
{
    watch_hub_free(services->watch_hub);
    lessor_free(services->lessor);
    auth_state_release(services->auth);
}

/* Errors: NOMEM. */
static int make_services(struct services *services, const struct etcd_front_options *options)
{
    services->backend = options->backend;
    services->lease_seconds_min = options->lease_seconds_min > 0 ? options->lease_seconds_min
                                                                 : LEASE_SECONDS_MIN;
    services->request_bytes_max = options->request_bytes_max > 0 ? options->request_bytes_max
                                                                 : REQUEST_BYTES_DEFAULT;
    services->txn_ops_max = options->txn_ops_max > 0 ? options->txn_ops_max : TXN_OPS_DEFAULT;
    services->watch_hub = watch_hub_new(options->backend);
    services->lessor = lessor_new(options->backend);
    return services->watch_hub == NULL || services->lessor == NULL ? DECREE_NOMEM : 0;
}

/* Called for a front that did not open. */
static void on_web_closed(void *context)
{
    struct etcd_front *front = context;

    free_services(&front->services);
    web_release(&front->web);
    free(front);
}

/* A part of the interval is random, so that the members do not all send at once. */
static void start_watches(struct etcd_front *front, uv_loop_t *loop, uint32_t progress_ms)
{
    uint32_t ms = progress_ms > 0 ? progress_ms : WATCH_PROGRESS_MS;

    watch_hub_start(front->services.watch_hub, loop,
                    ms + (uint32_t)(uv_hrtime() / 1000 % (ms / 10 + 1)));
}

/* Called when the ports are open. The order matters: libuv gives the part that started last its
 * turn first. So the node, which the owner opens later, begins each turn; the lessor sees what the
 * node applied before the watches and the locks do; and the ports write last, when all of them have
 * answered. */
static void start_services(struct etcd_front *front, uv_loop_t *loop,
                           const struct etcd_front_options *options)
{
    struct services *services = &front->services;
    uint32_t request_ms = options->request_timeout_ms > 0 ? options->request_timeout_ms
                                                          : REQUEST_TIMEOUT_MS;
    uint32_t leaderless_ms = LEADERLESS_ELECTIONS *
                             (options->election_ms > 0 ? options->election_ms : ELECTION_MS);

    services->request_timeout_ms = request_ms;
    services->lock_tasks = &front->lock_tasks;
    services->deferred_calls = &front->deferred_calls;
    services->snapshots = &front->snapshots;
    services->leader_watch = &front->leader_watch;
    services->members_observers = &front->members_observers;
    services->shared_flags = options->shared_flags;
    services->rights = &front->rights;
    services->register_load = &front->register_load;
    front->web.auth = &front->auth;
    auth_state_start(&front->auth);
    front->rights.public_member_list = options->auth.public_member_list;
    rights_barrier_start(&front->rights.barrier, loop, options->backend);
    web_serve(&front->web, front->grpc, services->watch_hub);
    lock_tasks_start(&front->lock_tasks, loop, options->backend, services->watch_hub);
    start_watches(front, loop, options->watch_progress_ms);
    lessor_start(services->lessor, loop, request_ms);
    deferred_calls_start(&front->deferred_calls, loop);
    snapshot_pump_start(&front->snapshots, loop, options->backend, options->snapshot_timeout_ms);
    leader_watch_start(&front->leader_watch, loop, options->backend, leaderless_ms, on_leaderless,
                       front);
}

static int make_parts(struct etcd_front *front, uv_loop_t *loop,
                      const struct etcd_front_options *options, char *error_text)
{
    int error = auth_state_init(&front->auth, loop, options->backend, &options->auth,
                                options->logger, error_text);

    front->services.auth = &front->auth;
    if (error != 0)
        return error;
    error = make_services(&front->services, options);
    if (error == 0)
        error = web_open(&front->web, loop, options);
    if (error == DECREE_INVALID)
        return sentence_fail(
            error_text, error,
            "--cors: an origin must have no spaces and at most 200 characters, such as https://page.example");
    return sentence_explain(error_text, error);
}

/* A call with another method's row would need that method's right. */
static bool has_rows_in_order(const struct grpc_server *grpc)
{
    const struct grpc_method_counters *method;

    for (size_t i = 0; (method = grpc_method_counters(grpc, i)) != NULL; i++)
        if (method_table[i].path == NULL || strcmp(method_table[i].path, method->path) != 0)
            return false;
    return true;
}

int etcd_front_open(struct etcd_front **ret_front, uv_loop_t *loop,
                    const struct etcd_front_options *options, char *error_text)
{
    struct etcd_front *front = calloc(1, sizeof(*front));
    struct http2_limits limits = options->limits != NULL ? *options->limits
                                                         : (struct http2_limits){0};
    struct grpc_options grpc = {
        .services = method_services,
        .routes = ROUTES,
        .stream_routes = STREAM_ROUTES,
        .admit = admit,
        .dismiss = call_dismiss,
        .inflate = request_inflate,
        .limits = &limits,
        .logger = options->logger,
        .request_timeout_ms = options->request_timeout_ms,
    };
    int error;

    assert(options->backend != NULL);
    if (front == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    bound_connections(&limits, options->descriptors_taken);
    grpc.context = &front->services;
    error = make_parts(front, loop, options, error_text);
    if (error != 0) {
        free_services(&front->services);
        free(front);
        return error;
    }
    front->logger = options->logger;
    grpc.http1 = front->web.http1;
    grpc.stream_unsent_bytes_max = front->web.limits.unsent_bytes_max;
    grpc.message_bytes_max = (uint32_t)(front->services.request_bytes_max + MESSAGE_OVERHEAD_BYTES);
    error = grpc_open(&front->grpc, loop, &grpc);
    if (error != 0) {
        http1_close(front->web.http1, 0, on_web_closed, front);
        return sentence_explain(error_text, error);
    }
    assert(has_rows_in_order(front->grpc));
    start_services(front, loop, options);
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

struct auth_state *etcd_front_auth(struct etcd_front *front)
{
    return &front->auth;
}

void etcd_front_reopen_audit(struct etcd_front *front)
{
    audit_log_reopen(&front->auth.audit);
}

void etcd_front_flush(struct etcd_front *front)
{
    watch_hub_turn(front->services.watch_hub);
    lessor_turn(front->services.lessor);
    members_observers_turn(&front->services);
    grpc_flush(front->grpc);
}

void etcd_front_notify_watches(struct etcd_front *front)
{
    watch_hub_turn(front->services.watch_hub);
}

/* ---- closing: the ports, then the services, one after the other ---- */

static void on_snapshots_closed(void *context)
{
    struct etcd_front *front = context;

    watch_hub_close(front->services.watch_hub, front->closed, front->closed_context);
}

static void on_lessor_closed(void *context)
{
    struct etcd_front *front = context;

    snapshot_pump_close(&front->snapshots, on_snapshots_closed, front);
}

static void on_lock_tasks_closed(void *context)
{
    struct etcd_front *front = context;

    lessor_close(front->services.lessor, on_lessor_closed, front);
}

static void on_rights_closed(void *context)
{
    struct etcd_front *front = context;

    lock_tasks_close(&front->lock_tasks, on_lock_tasks_closed, front);
}

static void on_auth_closed(void *context)
{
    struct etcd_front *front = context;

    rights_barrier_close(&front->rights.barrier, on_rights_closed, front);
}

static void on_deferred_calls_closed(void *context)
{
    struct etcd_front *front = context;

    auth_state_close(&front->auth, on_auth_closed, front);
}

static void on_leader_watch_closed(void *context)
{
    struct etcd_front *front = context;

    deferred_calls_close(&front->deferred_calls, on_deferred_calls_closed, front);
}

static void on_port_closed(void *context)
{
    struct etcd_front *front = context;

    assert(front->closing_ports > 0);
    if (--front->closing_ports == 0)
        leader_watch_close(&front->leader_watch, on_leader_watch_closed, front);
}

void etcd_front_close(struct etcd_front *front, uint32_t grace_ms, void (*closed)(void *context),
                      void *context)
{
    members_observers_turn(&front->services); /* a removed member reports its successors */
    front->closed = closed;
    front->closed_context = context;
    front->closing_ports = front->web.metrics != NULL ? 2 : 1;
    if (front->web.metrics != NULL)
        http1_close(front->web.metrics, grace_ms, on_port_closed, front);
    grpc_close(front->grpc, grace_ms, on_port_closed, front);
}

void etcd_front_free(struct etcd_front *front)
{
    grpc_free(front->grpc);
    free_services(&front->services);
    web_release(&front->web);
    free(front);
}

/* The kernel doubles the table of descriptors when it is full. In a process with threads it then waits for
 * all cores, some 10 ms each time. */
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
