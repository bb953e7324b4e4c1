/* SPDX-License-Identifier: MIT */
/* etcd.c -- creates, runs and stops etcd's services, and checks each call before its handler; see
 * etcd.h. */
#include "etcd.h"

#include <stdio.h>
#include <stdlib.h>

#include "answer.h"
#include "auth_state.h"
#include "auto_compactor.h"
#include "call_share.h"
#include "grpc_counters.h"
#include "health_service.h"
#include "kv_repair.h"
#include "lessor.h"
#include "lock_contender.h"
#include "members_service.h"
#include "memory_budget.h"
#include "publisher.h"
#include "read_shares.h"
#include "register_load.h"
#include "rights.h"
#include "services.h"
#include "snapshot_service.h"
#include "watch_hub.h"
#include "write_shares.h"

#define LEASE_SECONDS_MIN 2u
/* The default time limit of a request. It is etcd's: 5 s, plus two election timeouts of 1 s. */
#define REQUEST_TIMEOUT_MS 7000u
/* After this many election timeouts without a leader, the member ends the gRPC streams whose
 * clients have asked to require a leader. */
#define LEADERLESS_ELECTIONS 3u
/* The member checks for a leader this many times in LEADERLESS_ELECTIONS election timeouts. */
#define LEADERLESS_CHECKS 10u
/* The lack of a leader is logged at most once in this time. */
#define LEADERLESS_LOG_MS 60000u
/* As in etcd, a gRPC message may be this much larger than the size limit of a request. */
#define MESSAGE_OVERHEAD_BYTES ((size_t)512 * 1024)

struct etcd {
    struct services services;
    struct etcd_options options;
    struct tasks tasks;
    struct grpc_server *calls;
    struct auth_state auth;
    struct rights rights;
    struct lock_contenders contenders;
    struct large_answers large_answers;
    struct snapshot_pump snapshots;
    struct members_observers members_observers;
    struct register_load register_load;
    struct read_shares read_shares;
    struct write_shares write_shares;
    struct publisher publisher;
    struct auto_compactor compactor;
    struct task leader_check;
    uint32_t leaderless_ms;        /* the time without a leader that ends streams */
    uint64_t leaderless_since_ms;  /* the first check without a leader; 0: a leader is known */
    uint64_t leaderless_logged_ms; /* when the lack of a leader was last logged; 0: never */
    bool is_draining;
    const char *refusal; /* the backend_refusal() that the open calls know of */
};

/* ---- times without a leader ---- */

static bool is_leaderless_for_long(const struct etcd *etcd)
{
    return etcd->leaderless_since_ms != 0 &&
           tasks_now_ms(&etcd->tasks) - etcd->leaderless_since_ms >= etcd->leaderless_ms;
}

/* Logs once a minute why there is no leader. Otherwise a member that was started alone would look
 * ready, but serve nothing. */
static void log_leaderless(struct etcd *etcd, const char *reason)
{
    uint64_t now_ms = tasks_now_ms(&etcd->tasks);

    if (etcd->leaderless_logged_ms != 0 && now_ms - etcd->leaderless_logged_ms < LEADERLESS_LOG_MS)
        return;
    etcd->leaderless_logged_ms = now_ms;
    log_warn(etcd->options.logger, "no_leader", "reason=\"%s\"",
             reason != NULL ? reason : "the members have not agreed on one yet");
}

static void end_if_leader_required(struct grpc_call *call)
{
    if (call->requires_leader)
        etcd_fail(call, ETCD_NO_LEADER);
}

/* Checks regularly whether there is a leader. After a long time without one, it ends the streams
 * whose clients require a leader, so that those clients try another member. Each later check
 * also ends such streams that have begun since. Waiting Lock and Campaign calls are not ended,
 * because they are unary calls in etcd. */
static void check_for_leader(struct task *task)
{
    struct etcd *etcd = list_owner(task, struct etcd, leader_check);
    struct backend_status status;

    tasks_add_in(&etcd->tasks, task, etcd->leaderless_ms / LEADERLESS_CHECKS + 1);
    health_watches_renew(&etcd->services, etcd->calls);
    etcd->services.backend->ops->status(etcd->services.backend, &status);
    if (status.leader_id != 0) {
        etcd->leaderless_since_ms = 0;
    } else if (etcd->leaderless_since_ms == 0) {
        etcd->leaderless_since_ms = tasks_now_ms(&etcd->tasks);
    } else if (is_leaderless_for_long(etcd)) {
        log_leaderless(etcd,
                       status.catching_up != NULL ? status.catching_up : status.leaderless_reason);
        grpc_each_stream(etcd->calls, end_if_leader_required);
    }
}

/* ---- times with a lost file or a full disk ---- */

/* Returns true for the calls with which an operator examines the member, and saves its state. */
static bool is_for_operator(const struct grpc_call *call)
{
    const struct method *method = call_method(call);

    if (method->login == LOGIN_WITH_QUORUM)
        return call_meets_last_copy(call);
    return call->is_own || method->copies_store || method->alone == ALONE_ALWAYS ||
           (method->on_learner && method->need == RIGHTS_NOBODY);
}

/* A member that only lacks room still serves what needs no other member, as a learner does. */
static bool is_sent_away(const struct grpc_call *call)
{
    const struct backend *backend = call_backend(call);

    if (backend_refusal(backend) == NULL || is_for_operator(call))
        return false;
    return backend->has_lost_file || !call_method(call)->on_learner ||
           call_method(call)->login == LOGIN_WITH_QUORUM;
}

/* etcd's client repeats a write at another member only after one text. */
static void send_away(struct grpc_call *call)
{
    bool needs_text = !call->is_of_decree && !call->is_local && !grpc_is_stream(call) &&
                      !call_method(call)->is_repeatable && !call_meets_last_copy(call);

    grpc_fail(call, GRPC_UNAVAILABLE,
              needs_text ? GRPC_UNREACHABLE_TEXT : backend_refusal(call_backend(call)));
}

/* An open write goes on waiting, because its outcome is unknown. */
static void send_read_away(struct grpc_call *call)
{
    if (!call->is_over && call->is_taken && call_method(call)->is_repeatable &&
        !is_for_operator(call))
        send_away(call);
}

static void tell_stream_of_refusal(struct grpc_call *call)
{
    if (is_sent_away(call))
        grpc_fail(call, GRPC_UNAVAILABLE, backend_refusal(call_backend(call)));
}

static void follow_refusal(struct etcd *etcd)
{
    const char *refusal = backend_refusal(etcd->services.backend);

    if (etcd->refusal == refusal)
        return;
    etcd->refusal = refusal;
    health_watches_renew(&etcd->services, etcd->calls);
    grpc_each_undiverted(etcd->calls, tell_stream_of_refusal);
    if (refusal != NULL)
        grpc_each_timed(etcd->calls, send_read_away);
}

/* ---- admission ---- */

/* Returns true if a call that requires a leader may begin. Streams are admitted even without a
 * leader, unless it has been missing for long. The reason is that the clients of a dead leader
 * reconnect at once, while the other members are still electing a new one. */
static bool finds_leader(struct grpc_call *call)
{
    const struct services *services = grpc_context(call);
    struct backend_status status;

    if (grpc_is_stream(call) &&
        !is_leaderless_for_long(list_owner(services, struct etcd, services)))
        return true;
    services->backend->ops->status(services->backend, &status);
    return status.expects_leader;
}

/* Called if any read of the store has met a damaged value since this call began (kv_repair.h). If
 * the call's method returns values, its next message might contain the damaged one, so the call
 * is failed. */
static void on_damaged_read(struct grpc_call *call)
{
    if (call_method(call)->shows != SHOWS_VALUES)
        return;
    if (call->is_once_only || call->has_proposed)
        grpc_fail_unknown(call, kv_is_unreadable(call_kv(call))
                                    ? "the disk of this member has failed to read a file"
                                    : "a file of this member is damaged");
    else
        etcd_fail(call, ETCD_DAMAGED);
}

static void explain_timeout(const struct grpc_call *call, char *text, size_t size)
{
    struct backend_status status;
    const struct write_reason_row *reason;

    call_backend(call)->ops->status(call_backend(call), &status);
    reason = write_reason_row(status.write_reason);
    if (reason->verdict == WRITE_WAIT && !call_method(call)->is_repeatable)
        (void)snprintf(text, size, " (%s): %s", reason->name, reason->text);
}

static bool needs_store(const struct method *method)
{
    return strncmp(method->path, "/etcdserverpb.Cluster/", strlen("/etcdserverpb.Cluster/")) != 0 &&
           strncmp(method->path, "/decree.v1.Members/", strlen("/decree.v1.Members/")) != 0 &&
           method->handle != maintenance_status_call &&
           method->handle != maintenance_move_leader_call;
}

/* Returns true if a call may go on to its handler. Every call passes here first. */
static bool admit(struct grpc_call *call)
{
    const struct service_hooks *hooks = &call_services(call)->hooks;

    if (call->bad_version) {
        etcd_fail(call, ETCD_API_VERSION);
        return false;
    }
    if (call_backend(call)->embedded_release != nullptr && needs_store(call_method(call))) {
        grpc_fail(call, GRPC_FAILED_PRECONDITION,
                  "this command does not apply to a member that is embedded in a program; "
                  "use status, member, move-leader or snapshot save");
        return false;
    }
    if (is_sent_away(call)) {
        send_away(call);
        return false;
    }
    if (!call_method(call)->on_learner && learner_gate_refuses(call))
        return false;
    if (call->requires_leader && !finds_leader(call)) {
        etcd_fail(call, ETCD_NO_LEADER);
        return false;
    }
    if (!kv_is_complete(call_kv(call)) && call_method(call)->shows != SHOWS_NO_KEYS) {
        etcd_fail(call, ETCD_DAMAGED);
        return false;
    }
    if (hooks->admit != NULL) {
        enum admit_verdict admission = hooks->admit(call);

        if (admission != ADMISSION_GOES_ON)
            return admission == ADMISSION_TAKEN;
    }
    return call_identify(call) && rights_admit(call);
}

static bool only_reads(const struct grpc_call *call)
{
    return call_method(call)->is_probe || call_method(call)->metric == METHOD_READS;
}

/* ---- opening ---- */

static void fill_services(struct etcd *etcd)
{
    const struct etcd_options *options = &etcd->options;

    etcd->services = (struct services){
        .backend = options->backend,
        .tasks = &etcd->tasks,
        .ports = &options->ports,
        .settings = &options->settings,
        .auth = &etcd->auth,
        .rights = &etcd->rights,
        .snapshots = &etcd->snapshots,
        .contenders = &etcd->contenders,
        .large_answers = &etcd->large_answers,
        .members_observers = &etcd->members_observers,
        .register_load = &etcd->register_load,
        .read_shares = &etcd->read_shares,
        .write_shares = &etcd->write_shares,
        .shared_flags = options->shared_flags,
        .lease_seconds_min = options->lease_seconds_min > 0 ? options->lease_seconds_min
                                                            : LEASE_SECONDS_MIN,
        .request_timeout_ms = options->request_timeout_ms > 0 ? options->request_timeout_ms
                                                              : REQUEST_TIMEOUT_MS};
}

/* Creates the parts of the services. The interval of progress notifications gets a random addition,
 * so that the members do not all send them at once. */
static int make_parts(struct etcd *etcd)
{
    const struct etcd_options *options = &etcd->options;
    struct services *services = &etcd->services;
    uint32_t progress_ms = (uint32_t)options->settings.watch_progress_ms;
    uint64_t seed;
    int error;

    large_answers_init(&etcd->large_answers, services);
    read_shares_init(&etcd->read_shares, services, options->read_turn_ns);
    write_shares_init(&etcd->write_shares, services, options->light_bytes);
    rights_barrier_init(&etcd->rights.barrier, &etcd->tasks, options->backend);
    snapshot_pump_init(&etcd->snapshots, services, options->snapshot_timeout_ms);
    etcd->auth.backend = options->backend;
    etcd->auth.tasks = &etcd->tasks;
    etcd->auth.ports = &options->ports;
    etcd->auth.settings = &options->settings;
    etcd->auth.logger = options->logger;
    etcd->auth.root_hash = options->root_hash;
    error = auth_state_init(&etcd->auth);
    services->run = etcd_random(&options->ports);
    progress_ms += (uint32_t)(services->run % (progress_ms / 10 + 1));
    seed = etcd_random(&options->ports);
    etcd->contenders.by_made.seed = seed;
    lock_queues_init(&etcd->contenders.queues, options->backend, seed);
    services->watch_hub = watch_hub_new(options->backend, &etcd->tasks, seed, progress_ms);
    if (services->watch_hub != NULL && options->watch_fragment_bytes > 0)
        watch_hub_set_fragment_bytes(services->watch_hub, options->watch_fragment_bytes);
    services->lessor = lessor_new(options->backend, &etcd->tasks, etcd_random(&options->ports),
                                  services->request_timeout_ms);
    return services->watch_hub == NULL || services->lessor == NULL ? DECREE_NOMEM : error;
}

/* Checks that the rows of method_table are in the order of the gRPC server's methods. A call that
 * got another method's row would be checked against the wrong rights. */
static bool has_rows_in_order(const struct grpc_server *grpc)
{
    const struct grpc_method_counters *method;

    for (size_t i = 0; (method = grpc_method_counters(grpc, i)) != NULL; i++)
        if (method_table[i].path == NULL || strcmp(method_table[i].path, method->path) != 0)
            return false;
    return true;
}

static int make_calls(struct etcd *etcd)
{
    const struct member_memory *memory = etcd->options.backend->memory;
    const struct grpc_options options = {
        .context = &etcd->services,
        .services = method_services,
        .routes = method_routes,
        .admit = admit,
        .explain_timeout = explain_timeout,
        .only_reads = only_reads,
        .invalidations = etcd->options.backend->damaged_reads,
        .on_invalidation = on_damaged_read,
        .dismiss = call_dismiss,
        .client_key = call_client_key,
        .spool_heap = memory != NULL ? &memory->spool_heap : NULL,
        .message_bytes_max = (uint32_t)(etcd->options.settings.request_bytes_max +
                                        MESSAGE_OVERHEAD_BYTES),
        .request_timeout_ms = etcd->services.request_timeout_ms,
        .stream_unsent_bytes_max = etcd->options.stream_unsent_bytes_max};

    return grpc_server_new(&etcd->calls, &etcd->tasks, &options);
}

static int open_features(struct etcd *etcd)
{
    struct service_parts parts = {.services = &etcd->services,
                                  .hooks = &etcd->services.hooks,
                                  .calls = etcd->calls,
                                  .logger = etcd->options.logger};
    int error = 0;

    for (size_t i = 0; service_features[i] != NULL && error == 0; i++) {
        parts.port = etcd->options.feature_ports[i];
        error = service_features[i]->open(&parts, &etcd->services.features[i]);
    }
    return error;
}

int etcd_new(struct etcd **ret_etcd, const struct etcd_options *options)
{
    struct etcd *etcd = calloc(1, sizeof(*etcd));
    int error;

    assert(options->backend != NULL);
    assert(options->settings.txn_ops_max > 0);
    if (etcd == NULL)
        return DECREE_NOMEM;
    etcd->options = *options;
    tasks_init(&etcd->tasks, &options->ports.clock, options->turn_steps_max);
    fill_services(etcd);
    error = make_parts(etcd);
    if (error == 0)
        error = make_calls(etcd);
    if (error == 0 && options->backend->embedded_release == nullptr)
        error = open_features(etcd);
    if (error != 0) {
        tasks_stop(&etcd->tasks);
        etcd_free(etcd);
        return error;
    }
    assert(has_rows_in_order(etcd->calls));
    etcd->leaderless_ms = LEADERLESS_ELECTIONS * options->settings.election_ms;
    task_init(&etcd->leader_check, check_for_leader, NULL);
    tasks_add_in(&etcd->tasks, &etcd->leader_check, etcd->leaderless_ms / LEADERLESS_CHECKS + 1);
    *ret_etcd = etcd;
    return 0;
}

int etcd_serve(struct etcd *etcd, const char *name, const char *urls, size_t url_count)
{
    const struct etcd_options *options = &etcd->options;

    if (etcd->is_draining)
        return 0;
    publisher_open(&etcd->publisher, &etcd->tasks, options->backend, name, urls, url_count,
                   options->logger);
    return auto_compactor_open(&etcd->compactor, &etcd->tasks, options->backend,
                               &options->compaction, options->logger);
}

bool etcd_is_serving(const struct etcd *etcd)
{
    return etcd->publisher.is_serving;
}

struct grpc_server *etcd_calls(struct etcd *etcd)
{
    return etcd->calls;
}

struct tasks *etcd_tasks(struct etcd *etcd)
{
    return &etcd->tasks;
}

const struct services *etcd_services(const struct etcd *etcd)
{
    return &etcd->services;
}

/* ---- turns ---- */

/* Stops the features, tasks and watches, but only once the lessor has closed. The lessor is the
 * part that times the leases. The backend may still complete operations after this. A task that
 * such a completion adds is dropped, which frees it. */
static void stop_if_lessor_is_closed(struct etcd *etcd)
{
    if (!lessor_is_closed(etcd->services.lessor))
        return;
    for (size_t i = 0; service_features[i] != NULL; i++)
        if (etcd->services.features[i] != NULL && service_features[i]->stop != NULL)
            service_features[i]->stop(etcd->services.features[i]);
    tasks_stop(&etcd->tasks);
    rights_barrier_close(&etcd->rights.barrier);
    watch_hub_stop(etcd->services.watch_hub);
}

void etcd_follow(struct etcd *etcd)
{
    if (etcd_has_stopped(etcd))
        return;
    if (etcd->services.hooks.follow != NULL)
        etcd->services.hooks.follow(etcd->services.hooks.follower);
    follow_refusal(etcd);
    watch_hub_turn(etcd->services.watch_hub);
    lessor_turn(etcd->services.lessor);
    members_observers_turn(&etcd->services);
    publisher_follow(&etcd->publisher);
}

void etcd_turn(struct etcd *etcd)
{
    etcd_follow(etcd);
    read_shares_turn(&etcd->read_shares);
    write_shares_turn(&etcd->write_shares);
    tasks_turn(&etcd->tasks);
    if (etcd->is_draining && !etcd_has_stopped(etcd))
        stop_if_lessor_is_closed(etcd);
}

uint64_t etcd_next_ms(const struct etcd *etcd)
{
    return tasks_next_ms(&etcd->tasks);
}

/* ---- the end ---- */

static void end_own_work(struct etcd *etcd)
{
    etcd->is_draining = true;
    publisher_close(&etcd->publisher);
    auto_compactor_close(&etcd->compactor);
}

void etcd_drain(struct etcd *etcd)
{
    /* If this member was removed, send the new list of members to the clients that observe it,
     * before their streams end. */
    members_observers_turn(&etcd->services);
    end_own_work(etcd);
    grpc_end_streams(etcd->calls);
}

void etcd_stop(struct etcd *etcd, enum etcd_stopping how)
{
    if (etcd_has_stopped(etcd))
        return;
    end_own_work(etcd);
    grpc_locals_end_all(etcd->calls);
    lessor_close(etcd->services.lessor, how == ETCD_STOP_GENTLY);
    stop_if_lessor_is_closed(etcd);
}

bool etcd_has_stopped(const struct etcd *etcd)
{
    return etcd->tasks.is_stopped;
}

void etcd_free(struct etcd *etcd)
{
    if (etcd == NULL)
        return;
    assert(etcd_has_stopped(etcd));
    assert(etcd->contenders.count == 0 && etcd->snapshots.count == 0);
    grpc_server_free(etcd->calls);
    for (size_t i = 0; service_features[i] != NULL; i++)
        if (etcd->services.features[i] != NULL)
            service_features[i]->free(etcd->services.features[i]);
    watch_hub_free(etcd->services.watch_hub);
    lessor_free(etcd->services.lessor);
    id_table_release(&etcd->contenders.by_made, nullptr);
    lock_queues_release(&etcd->contenders.queues);
    large_answers_release(&etcd->large_answers);
    read_shares_release(&etcd->read_shares);
    write_shares_release(&etcd->write_shares);
    auth_state_release(&etcd->auth);
    free(etcd);
}
