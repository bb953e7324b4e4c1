/* SPDX-License-Identifier: MIT */
/* serve.c -- opens all parts of a member, and runs its loop until serve_stop.c has closed them.
 *
 * The node and the client port share one loop. In each turn, the node applies commands, which
 * completes clients' calls. The responses are written right afterwards, before the loop waits
 * for events.
 *
 * The Paxos log has the commands of two state machines: the store and the ordered log. Every
 * member keeps both machines, even if it serves only one of them to clients.
 */
#include "serve.h"

#include <assert.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth_state.h"
#include "base_extras.h"
#include "base_image.h"
#include "console.h"
#include "data_files.h"
#include "etcd_front.h"
#include "failed_journal.h"
#include "failpoint_port.h"
#include "host_store.h"
#include "kv_auth.h"
#include "kv_extension.h"
#include "line_server.h"
#include "log_service.h"
#include "machines.h"
#include "member_exchange.h"
#include "member_extras.h"
#include "os.h"
#include "publisher.h"
#include "repair_limit.h"
#include "replica_admit.h"
#include "serve_listen.h"
#include "serve_parts.h"
#include "serve_warnings.h"
#include "services.h"
#include "snapshot_file.h"
#include "spinner.h"
#include "start.h"
#include "start_report.h"
#include "store_checks.h"

/* A long start reports its progress to systemd at this interval (start_report.h). */
#define START_REPORT_MS 5000u
/* A start with --accept-damaged-values waits at most this long for the checkpoint that records the
 * losses. */
#define ACCEPTING_NS_MAX UINT64_C(60000000000)
/* As in etcd, a request times out after 5 s plus two election timeouts. */
#define REQUEST_TIMEOUT_BASE_MS 5000u
#define VALUE_BYTES_DEFAULT ((size_t)2 << 20)
#define VALUE_OVERHEAD_BYTES ((size_t)512 << 10)

/* ---- callbacks ---- */

static void on_member_loading(void *context, const char *text)
{
    struct member *member = context;

    start_report_detail(&member->start_report, text);
}

static int on_member_replayed(void *context, const struct engine *engine)
{
    struct member *member = context;
    const struct serve_options *options = member->options;

    if (options->settings.accepts_damage || options->settings.force_new_cluster ||
        options->has_tried_votes)
        return 0;
    return host_store_try_votes(&member->store, engine);
}

static void on_member_hangup(uv_signal_t *handle, int number)
{
    struct member *member = handle->data;

    if (member->stopping)
        return;
    log_info(member->options->logger, "reloading", "signal=%d", number);
    serve_tls_reload(&member->tls);
    if (serve_has_front(member))
        etcd_front_reopen_audit(member->front);
}

static void on_member_roster(void *context)
{
    struct member *member = context;

    kv_backend_follow_roster(&member->store.backend);
    if (member->store.backend.base.role == BACKEND_GONE)
        serve_close_front(member);
}

/* ---- starting ---- */

/* Does the store's periodic work. Before that it updates two counts: the registers count towards
 * the store's quota, and the registers and the ordered log count towards the member's memory. */
static uint64_t member_upkeep(struct kv_backend *backend)
{
    struct member *member = list_owner(backend, struct member, store.backend);
    struct ordered_log_stats log;

    backend->quota.register_bytes = backend->node.context != NULL
                                        ? host_kept_register_bytes(member->host)
                                        : 0;
    ordered_log_stats(member->log_backend.items, &log);
    member->memory.other_bytes = log.memory_bytes + backend->quota.register_bytes;
    store_checks_turn(&member->checks);
    return host_store_upkeep(&member->store, uv_now(&member->loop) * UINT64_C(1000000));
}

static bool member_has_open_port(const struct member *member)
{
    return member->options->has_open_peer_port ||
           (member->options->has_exposed_peer_port && member->tls.peers_admit_clients);
}

static void member_notice_auth(struct member *member)
{
    const struct serve_options *options = member->options;
    char text[SENTENCE_BYTES];

    if (member->has_seen_auth || !kv_auth_is_enabled(member->store.backend.stores.kv))
        return;
    member->has_seen_auth = true;
    serve_warn_of_plain_auth(options);
    if (options->on_auth != nullptr && !member->stopping &&
        options->on_auth(options, member_has_open_port(member),
                         options->is_newcomer &&
                             !etcd_is_serving(etcd_front_services(member->front)),
                         text) != 0)
        serve_on_fate(member, ENGINE_FATE_FAILED, text);
}

static void member_notice_reset(struct member *member)
{
    const struct serve_options *options = member->options;

    if (options->settings.root_password_file == NULL || member->has_reset_root ||
        member->front == NULL ||
        etcd_services(etcd_front_services(member->front))->auth->root_hash != NULL)
        return;
    member->has_reset_root = true;
    if (options->on_root_reset != NULL)
        options->on_root_reset(options->data_dir);
}

/* Stops the member and deletes its slab files, if a peer's state only fits on the disk without them
 * (disk_pressure.h). The next start finds them missing, and fetches that state. */
static void member_give_up_store(struct member *member)
{
    if (!member->store.watch.pressure.gives_up || member->stopping)
        return;
    log_warn(
        member->options->logger, "store_given_up",
        "path=%s bytes=%" PRIu64
        " reason=\"a quorum of peers has a later state, which fits the disk only in the place of this one\""
        " effect=\"the member deletes its slab files, reports them as missing, and fetches that state\"",
        member->options->data_dir, member->store.folder.disk_bytes);
    member->store.gives_up = true;
    serve_stop(member);
}

/* Ends a member that has lost a file, once its state is not the last copy. A closed port sends every
 * kind of client away, and the next start repairs what it can. */
static void member_end_after_loss(struct member *member)
{
    char text[SENTENCE_BYTES];

    if (member->stopping || !member->store.backend.base.has_lost_file ||
        !host_is_dispensable(member->host))
        return;
    (void)snprintf(
        text, sizeof(text),
        "%.600s; the other members have the data and a quorum, so this one ends. Start "
        "it again, with its files if they still exist. If the start is refused, replace the member",
        host_lost_file(member->host));
    serve_on_fate(member, ENGINE_FATE_FAILED, text);
}

static void after_node_turn(void *context)
{
    struct member *member = context;

    kv_backend_after_turn(&member->store.backend);
    if (serve_has_front(member))
        etcd_front_flush(member->front);
    if (member->log_service != NULL)
        log_service_flush(member->log_service);
    if (member->options->founding != NULL)
        member->options->founding->after_turn(member->options->founding->context, member->host);
    member_notice_auth(member);
    member_notice_reset(member);
    member_give_up_store(member);
    member_end_after_loss(member);
    serve_follow_limit(member);
    serve_warn_of_lost_lines(member->options->logger, uv_now(&member->loop));
    serve_tell_ready(member);
}

static int init_loop(struct member *member, char *error_text)
{
    if (uv_loop_init(&member->loop) != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot set up an event loop");
    spinner_start(&member->spinner, &member->loop);
    spinner_set_limit(&member->spinner, serve_spin_ns(member->options));
    for (size_t i = 0; i < 2; i++) {
        uv_signal_init(&member->loop, &member->signals[i]);
        member->signals[i].data = member;
    }
    /* A SIGHUP during the start waits until the loop runs. */
    uv_signal_init(&member->loop, &member->hangup);
    member->hangup.data = member;
    uv_signal_start(&member->hangup, on_member_hangup, SIGHUP);
    return 0;
}

/* Starts to handle SIGTERM and SIGINT, once all parts are open. Until then there is nothing to
 * finish, so a signal ends the process at once. */
static void start_signals(struct member *member)
{
    uv_signal_start(&member->signals[0], serve_on_signal, SIGTERM);
    uv_signal_start(&member->signals[1], serve_on_signal, SIGINT);
}

/* Returns the limit for a command, which may be a little larger than the request that it is made
 * from. Returns 0 if the default limit is enough. */
static uint32_t value_bytes_max(const struct serve_options *options)
{
    size_t bytes = options->settings.request_bytes_max + VALUE_OVERHEAD_BYTES;

    return bytes > VALUE_BYTES_DEFAULT ? (uint32_t)bytes : 0;
}

static struct kv_backend_rules member_rules(const struct serve_options *options)
{
    return (struct kv_backend_rules){.accepts_damage = options->settings.accepts_damage,
                                     .strict = options->settings.strict_changes,
                                     .learners_max = options->settings.learners_max,
                                     .election_ms = options->settings.election_ms};
}

/* Returns true if a joining member has published its client URLs. The member becomes a voter
 * only after that. So clients can learn the new URLs before the members that it replaces close
 * their ports. */
static bool member_has_published(void *context, const struct roster_member *joining)
{
    struct member *member = context;
    struct backend *backend = &member->store.backend.base;

    return publisher_find(backend->ops->kv(backend), joining->public_id) != NULL;
}

static void on_member_query(void *context, const char *query, size_t size)
{
    struct member *member = context;

    replica_admitter_on_query(&member->admitter, query, size);
}

static enum engine_rank member_rank(const char *lead)
{
    if (strcmp(lead, "first") == 0)
        return ENGINE_RANK_FIRST;
    return strcmp(lead, "last") == 0 ? ENGINE_RANK_LAST : ENGINE_RANK_NORMAL;
}

static struct host_member_options member_roster_options(struct member *member)
{
    const struct serve_options *options = member->options;
    struct host_member_options members = {.can_change = true,
                                          .holder = HOLDER_SERVER,
                                          .join = options->join,
                                          .join_exactly = options->join_exactly,
                                          .admission = options->admission,
                                          .force_new_cluster = options->settings.force_new_cluster,
                                          .recovery_leap = kv_leap_to_clock((uint64_t)os_wall_ms()),
                                          .has_base = member->begins_with_base,
                                          .lacks_base = member->lacks_base,
                                          .lacks_part = kv_extension == NULL,
                                          .has_open_port = member_has_open_port(member),
                                          .public_id = backend_cluster_id(member->token),
                                          .varies_ids = options->founding == NULL,
                                          .rank = member_rank(options->settings.lead),
                                          .on_roster = on_member_roster,
                                          .on_fate = serve_on_fate,
                                          .may_promote = member_has_published,
                                          .on_query = on_member_query,
                                          .context = member};

    for (uint32_t i = 0; i < options->cluster.count; i++)
        members.public_ids[i] = backend_member_id(member->token, options->cluster.members[i].name);
    if (options->founding != NULL) {
        memcpy(members.public_ids, options->founding->member_ids,
               sizeof(options->founding->member_ids));
        members.public_id = options->founding->cluster_id;
        members.founds_by_quorum = true; /* These founders have already agreed with each other. */
    }
    return members;
}

static struct host_memory member_node_memory(const struct member_memory *memory)
{
    return (struct host_memory){.proposal_bytes = memory->budget.proposals,
                                .vote_bytes = memory->budget.votes,
                                .log_bytes = memory->budget.log,
                                .link_bytes = memory->budget.link,
                                .salvage = memory->stores};
}

/* After the loss of a file the process stays, because it may have the last copy of the data. */
static void on_journal_failed(void *context, const char *sentence)
{
    struct member *member = context;

    if (file_watch_has_loss(member->store.needed_files))
        return;
    process_features_on_sudden_end(member->features, sentence);
    failed_journal_exit(NULL, sentence);
}

static int member_open_node(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    struct peer_address more_listen[SERVE_ADDRESSES_MAX];
    struct host_options host = {
        .cluster = options->cluster,
        .network = peer_network_find(options->settings.transport),
        .tls = member->tls.peers,
        .self = options->self,
        .members = member_roster_options(member),
        .cluster_token = member->token,
        .data_dir = options->data_dir,
        .fs = options->fs,
        .listen_host = options->peers.count > 0 ? options->peers.list[0].host : NULL,
        .listen_port = options->peers.list[0].port,
        .more_listen = more_listen,
        .more_listen_count = serve_more_peers(options, more_listen),
        .value_bytes_max = value_bytes_max(options),
        .machine = machines_all(&member->machines),
        .exchange = member_exchange_init(&member->exchange, &member->machines,
                                         &member->store.backend),
        .checks = store_checks_init(&member->checks, &member->store, &member->log_backend,
                                    &options->settings),
        .prepare_quorum = options->settings.prepare_quorum,
        .vote_quorum = options->settings.vote_quorum,
        .heartbeat_ms = options->settings.heartbeat_ms,
        .election_ms = options->settings.election_ms,
        .register_versions = options->settings.register_versions,
        .journal_bytes = (uint64_t)options->settings.journal_bytes,
        .segment_bytes_max = host_store_segment_bytes_max(&member->store),
        .announces_promptly = true, /* so other members' watches get events soon */
        .peers_poll = serve_spin_ns(options) > 0,
        .cached_writes = options->settings.cached_writes,
        .journal_failed = on_journal_failed,
        .journal_failed_context = member,
        .watch = member->store.needed_files,
        .memory = member_node_memory(&member->memory),
        .failpoints = member->failpoints,
        .logger = options->logger,
        .loading = on_member_loading,
        .loading_context = member,
        .check_replay = on_member_replayed,
        .after_turn = after_node_turn,
        .after_turn_context = member,
        .spinner = &member->spinner,
    };
    int error = host_open(&member->host, &member->loop, &host, error_text);

    if (error != 0)
        return host_store_explain(&member->store, error, error_text);
    process_features_on_folder_locked(member->features);
    if (options->on_journal_open != NULL)
        options->on_journal_open(options);
    member->store.backend.upkeep = member_upkeep;
    host_store_attach(&member->store, member->host, etcd_front_services(member->front),
                      member_rules(options));
    log_backend_attach(&member->log_backend, member->host);
    if (!member->stopping)
        replica_admitter_open(&member->admitter, &member->loop, member->host, &options->replicas,
                              member->tls.peers.context, options->logger);
    return host_store_check(&member->store, error_text);
}

static int member_listen(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    char urls[SERVE_URLS_BYTES];
    int error = serve_listen(member->front, options, member->tls.clients.context, member->ports,
                             error_text);

    if (error != 0)
        return error;
    serve_listen_watch(&member->listen_watches, &member->loop, options);
    serve_client_urls(options, member->ports, urls);
    error = kv_backend_set_client_urls(&member->store.backend, urls);
    return sentence_explain(error_text, error);
}

/* Opens the client ports once this member has compared its state with its peers for the first time.
 * The member may be stopped meanwhile. */
static int member_listen_when_checked(struct member *member, char *error_text)
{
    while (!member->front_is_closing && !host_comparison(member->host).is_checked)
        uv_run(&member->loop, UV_RUN_ONCE);
    if (member->front_is_closing)
        return 0;
    log_info(member->options->logger, "initial_check", "node=%s agreed_slot=%" PRIu64,
             cluster_spec_name(&member->options->cluster, member->options->self),
             host_comparison(member->host).agreed);
    return member_listen(member, error_text);
}

/* After a start with --accept-damaged-values, this waits until a checkpoint has recorded the
 * losses. The operator gives that flag only once, so the member should serve no client while a
 * restart would still need the flag. The wait has a limit, because a full disk may hold up the
 * checkpoint. */
static void member_await_accepted_damage(struct member *member)
{
    uint64_t end_ns = uv_hrtime() + ACCEPTING_NS_MAX;

    while (!member->stopping && uv_hrtime() < end_ns &&
           kv_backend_is_accepting_damage(&member->store.backend)) {
        uv_run(&member->loop, UV_RUN_NOWAIT);
        uv_sleep(1);
    }
}

static int open_front(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    const struct memory_budget *budget = &member->memory.budget;
    uint32_t election_ms = options->settings.election_ms;
    struct http2_limits limits = {
        .connection_streams_max = options->settings.connection_streams_max,
        .streams_max = budget->streams,
        .header_bytes_max = options->settings.header_bytes_max,
        .header_count_max = options->settings.header_count_max,
        .request_bytes_max = (size_t)budget->requests,
        .answer_bytes_max = (size_t)budget->answers,
        .connection_answer_bytes_max = (size_t)budget->connection_answers,
        .watch_bytes_max = (size_t)budget->watches,
        .request_ms = options->settings.request_read_ms,
        .ping_interval_ms = (uint32_t)options->settings.ping_interval_ms,
        .ping_timeout_ms = (uint32_t)options->settings.ping_timeout_ms,
        .ping_gap_ms_min = (uint32_t)options->settings.ping_gap_ms_min};
    struct etcd_front_options front = {
        .etcd = {.backend = &member->store.backend.base,
                 .settings = options->settings,
                 .logger = options->logger,
                 .request_timeout_ms = REQUEST_TIMEOUT_BASE_MS + 2 * election_ms,
                 .lease_seconds_min = (3 * election_ms + 1999) / 2000, /* 1.5 election timeouts */
                 .shared_flags = options->shared_flags,
                 .compaction = options->compaction},
        .limits = &limits,
        .descriptors_taken = options->log_host != NULL ? line_server_connections_default() : 0,
        .client_tls = member->tls.clients.context,
        .peer_tls = member->tls.peers.context,
        .console = options->console,
        .data_dir = options->data_dir,
        .features = member->features,
    };
    int error;

    error = etcd_front_open(&member->front, &member->loop, &front, error_text);
    if (error != 0 || options->settings.check_at_start || options->settings.accepts_damage)
        return error;
    return member_listen(member, error_text);
}

static int open_log(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    int error = log_service_open(&member->log_service, &member->loop, &member->log_backend,
                                 etcd_services(etcd_front_services(member->front))->auth,
                                 options->logger);

    if (error != 0)
        return sentence_explain(error_text, error);
    error = log_service_listen(member->log_service, options->log_host, options->log_port,
                               &member->tls.clients, &member->log_port);
    if (error != 0)
        return sentence_fail(error_text, DECREE_IO,
                             "cannot listen for the log's clients on %s:%u: %s", options->log_host,
                             (unsigned)options->log_port, uv_strerror(error));
    return 0;
}

static int open_failpoints(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    struct failpoints_options failpoints = {
        .self = options->self,
        .member_count = options->cluster.count,
        .name = cluster_spec_name(&options->cluster, options->self),
        .logger = options->logger};
    int error = failpoints_new(&member->failpoints, &failpoints);

    if (error != 0)
        return sentence_explain(error_text, error);
    member->store.failpoints = member->failpoints;
    log_warn(
        options->logger, "failpoints_on",
        "node=%s reason=\"every program on this host can stop this member, without a certificate or a login\"",
        failpoints.name);
    return failpoint_port_open(&member->failpoint_port, &member->loop, member->failpoints,
                               &options->cluster, options->failpoints_host,
                               options->failpoints_port, options->logger, error_text);
}

static void member_log_console(const struct member *member)
{
    char urls[SERVE_URLS_BYTES];

    serve_client_urls(member->options, member->ports, urls);
    console_log_url(member->options->console, urls, member->options->logger);
}

static int open_all(struct member *member, char *error_text)
{
    /* The client port opens first. If its address is taken, the member fails before the node sends
     * anything. */
    int error = open_front(member, error_text);

    if (error == 0 && member->options->failpoints_host != NULL)
        error = open_failpoints(member, error_text);
    if (error == 0 && member->options->log_host != NULL)
        error = open_log(member, error_text);
    if (error == 0)
        error = sentence_explain(error_text, serve_tls_watch(&member->tls, &member->loop));
    /* The node's first turn may stop the member, and nothing would close a handle that opens later. */
    if (error == 0)
        error = member_open_node(member, error_text);
    if (error == 0)
        member_await_accepted_damage(member);
    if (error == 0 && member->options->settings.check_at_start)
        error = member_listen_when_checked(member, error_text);
    else if (error == 0 && member->options->settings.accepts_damage && !member->front_is_closing)
        error = member_listen(member, error_text);
    if (error != 0)
        return error;
    error = etcd_serve(etcd_front_services(member->front),
                       member->options->public_name != NULL
                           ? member->options->public_name
                           : cluster_spec_name(&member->options->cluster, member->options->self),
                       member->store.backend.client_urls, member->store.backend.client_url_count);
    return sentence_explain(error_text, error);
}

/* Returns true if the restored state (base.snapshot) must not be loaded, because a checkpoint has
 * replaced it. If a repair has set that checkpoint aside since, base.snapshot is usable again,
 * unless it is only a list of slab files. Those files may be gone. */
static bool base_is_obsolete(const struct member *member)
{
    const char *data_dir = member->options->data_dir;

    return member->begins_with_base &&
           (data_files_have_checkpoint(data_dir) ||
            (member->lacks_base && base_image_form(data_dir) == BASE_IS_LIST));
}

static int member_run(struct member *member, char *error_text)
{
    int error = open_all(member, error_text);

    start_report_end(&member->start_report);
    if (error != 0) {
        serve_stop(member);
    } else if (!member->stopping) {
        start_signals(member);
        if (base_is_obsolete(member))
            (void)snapshot_base_shrink(member->options->data_dir);
        for (const char *const *name = member->options->needed_files; name != NULL && *name != NULL;
             name++)
            file_watch_add(member->store.needed_files, member->options->data_dir, *name,
                           FILE_OPTIONAL | FILE_KEPT);
        serve_warn_of_hosts(member->options, &member->tls);
        member_notice_auth(member);
    }
    if (error == 0 && !member->stopping) {
        member_log_console(member);
        serve_print_ready(member);
    }
    uv_run(&member->loop, UV_RUN_DEFAULT);
    if (error == 0 && member->fate != ENGINE_FATE_NONE && member->fate != ENGINE_FATE_REMOVED)
        return sentence_fail(error_text,
                             member->store.backend.base.has_lost_file ? DECREE_IO : DECREE_IDENTITY,
                             "%s", member->fate_text);
    if (error == 0)
        log_info(member->options->logger, "stopped", "node=%s",
                 cluster_spec_name(&member->options->cluster, member->options->self));
    return error;
}

/* Returns true if a checkpoint has replaced the restored state (base.snapshot). The checkpoint may
 * be absent now, because an unfinished repair has set it aside with the slab files. */
static bool base_is_replaced(const char *data_dir)
{
    struct store_error ignored;
    struct member_metadata metadata;

    return data_files_have_checkpoint(data_dir) ||
           ((snapshot_base_is_shrunk(data_dir) || base_image_form(data_dir) == BASE_IS_LIST) &&
            start_read_metadata(fs_system(), data_dir, &metadata, &ignored) == 0 &&
            metadata.repair_incarnation != 0);
}

/* Loads the restored state (base.snapshot) into the store. Normally the store deletes the slab
 * files of earlier starts when it writes its first new one. If the journal is missing or
 * incomplete, so that the start will be refused, that deletion is postponed. The old slab files
 * may then have the last copy of writes since the restore. */
static int member_load_base(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    int error;

    member->store.sweeps_later = data_files_lack_journal(options->fs, options->data_dir);
    member->store.folder.must_sweep = !member->store.sweeps_later;
    error = host_store_load_base(&member->store, error_text);
    if (error == 0)
        log_info(options->logger, "restored", "node=%s data=%s revision=%" PRId64,
                 cluster_spec_name(&options->cluster, options->self), options->data_dir,
                 kv_revision(member->store.backend.stores.kv));
    return error;
}

static int init_machines(struct member *member, bool restored, char *error_text)
{
    const struct serve_options *options = member->options;
    struct decree_machine store;
    int error = host_store_init(&member->store, options->data_dir, &member->memory,
                                HOST_STORE_SERVES);

    if (error == DECREE_NOMEM)
        return sentence_fail(error_text, error, HOST_STORE_NO_ROOM);
    if (error != 0)
        return sentence_explain(error_text, error);
    error = host_store_use_disks(&member->store, options->fs, options->journal_dir, error_text);
    if (error != 0)
        return error;
    member->begins_with_base = restored;
    if (restored)
        member->store.backend.base.restored_sum = snapshot_base_source(options->data_dir);
    member->lacks_base = restored && base_is_replaced(options->data_dir);
    if (restored && !member->lacks_base)
        error = member_load_base(member, error_text);
    if (error != 0)
        return error;
    kv_backend_set_quota(&member->store.backend, options->settings.quota_bytes);
    store = host_store_machine(&member->store, options->settings.accepts_damage);
    machines_init(&member->machines);
    machines_add(&member->machines, COMMAND_MACHINE_KV, &store);
    error = log_backend_init(&member->log_backend, &options->cluster, options->self,
                             &member->machines);
    member->log_backend.store = &member->store.backend.base;
    member->extras = member_extras_source(&member->log_backend);
    member->store.backend.base.extras = &member->extras;
    if (error == 0 && restored && !member->lacks_base)
        return base_extras_load(options->data_dir, &member->log_backend.items, error_text);
    return sentence_explain(error_text, error);
}

static int open_store(struct member *member, char *error_text)
{
    const struct serve_options *options = member->options;
    bool restored;
    int error;

    if (member_memory_init(&member->memory, &options->memory_limit,
                           options->settings.request_bytes_max, options->data_dir,
                           options->logger) != 0)
        return sentence_explain(error_text, DECREE_NOMEM);
    member_memory_log(&member->memory);
    error = snapshot_base_find(options->data_dir, options->cluster_token, member->token, &restored,
                               error_text);
    return error == 0 ? init_machines(member, restored, error_text) : error;
}

/* Returns why the stopped member must start again, or NULL if it stays stopped. */
static const char *restart_reason(const struct member *member, int error)
{
    if (member->has_signal || file_watch_has_loss(member->store.needed_files))
        return NULL;
    if (repair_helps(member->fate) || (member->store.gives_up && error == 0))
        return "the start repairs the data folder";
    if (member->outgrows_limit && member->fate == ENGINE_FATE_NONE && error == 0)
        return "the limit of memory is lower";
    return NULL;
}

/* Drops --reset-root-password once the password has been proposed. A restart within this process
 * must not repeat the reset, because the password's file may be gone by then, or root may have a
 * newer password. */
static void forget_used_password(struct member *member, struct settings *settings)
{
    member_notice_reset(member);
    if (member->has_reset_root)
        settings->root_password_file = NULL;
}

/* Runs the member once, and sets *reason if it must start again. The function updates `options` for
 * that start. */
static int serve_once(struct serve_options *options, struct process_features *features,
                      const char **reason, char *error_text)
{
    struct member *member = calloc(1, sizeof(*member));
    int error;

    assert(options->clients.count > 0);
    assert(options->cluster_token != NULL);
    if (member == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    member->options = options;
    member->features = features;
    error = init_loop(member, error_text);
    if (error != 0)
        goto out;
    start_report_begin(&member->start_report, START_REPORT_MS);
    error = serve_tls_open(&member->tls, &options->tls, options->logger, error_text);
    if (error == 0)
        error = open_store(member, error_text);
    if (error == 0) {
        error = member_run(member, error_text);
        *reason = restart_reason(member, error);
        options->has_tried_votes = member->store.is_used_up;
        forget_used_password(member, &options->settings);
    } else {
        start_report_end(&member->start_report);
        serve_stop(member);
        uv_run(&member->loop, UV_RUN_DEFAULT);
    }
    if (member->front != NULL)
        etcd_front_free(member->front);
    failpoints_free(member->failpoints);
    host_store_release(&member->store);
    log_backend_release(&member->log_backend);
    member_memory_release(&member->memory);
    serve_tls_release(&member->tls);
    uv_loop_close(&member->loop);
out:
    free(member);
    return error;
}

/* Reads the limit of memory again for the next start within this process. */
static void renew_memory_limit(struct serve_options *options)
{
    struct memory_limit limit = memory_limit_find("", options->memory_limit.option_bytes);

    if (limit.is_uncertain || limit.bytes == options->memory_limit.bytes)
        return;
    options->memory_limit = limit;
    member_memory_prepare_process(&limit);
}

static int serve_and_repair(struct serve_options *options, struct process_features *features,
                            char *error_text)
{
    struct repair_limit limit = {.count = 0};

    for (;;) {
        bool had_tried_votes = options->has_tried_votes;
        const char *reason = NULL;
        int error = serve_once(options, features, &reason, error_text);

        if (options->has_tried_votes && !had_tried_votes)
            continue;
        if (reason == NULL)
            return error;
        if (error != 0 && !repair_limit_allows(&limit))
            return sentence_fail(error_text, error, REPAIR_LIMIT_TEXT);
        /* A restart must not repeat --force-new-cluster, because the new cluster may have more
         * members by now. Nor has the operator accepted damage that arose since the start. */
        options->settings.force_new_cluster = false;
        options->settings.accepts_damage = false;
        options->founding = NULL;
        renew_memory_limit(options);
        log_info(options->logger, "restarting", "node=%s reason=\"%s\"",
                 cluster_spec_name(&options->cluster, options->self), reason);
    }
}

int serve_run(struct serve_options *options, char *error_text)
{
    struct process_features features = {{NULL}};
    struct serve_options logged = *options;
    int error = sentence_explain(
        error_text, process_features_open(&features, options->data_dir, &logged.logger));

    if (error == 0)
        error = serve_and_repair(&logged, &features, error_text);
    options->settings = logged.settings;
    process_features_close(&features, error != 0 ? error_text : NULL);
    return error;
}
