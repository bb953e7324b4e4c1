/* SPDX-License-Identifier: MIT */
/* migration_host.c -- see migration_host.h. */
#include "migration_host.h"

#include <inttypes.h>
#include <stdio.h>

#include "checksum.h"
#include "member_event.h"
#include "method_table.h"
#include "migration.h"
#include "unnamed_file.h"

#define TICK_MS 50u
#define DIAL_MS 2000u
#define PING_MS 6000u    /* etcd drops a client that pings more often than every 5 s */
#define FAILING_MS 3000u /* without a good answer; then the member of etcd may be cut off */

struct relay_call {
    struct grpc_client_call call;
    struct migration_host *host;
    struct relay_request request; /* owner is NULL after a cancellation */
};

static const struct migration *host_migration(const struct migration_host *host)
{
    return kv_migration(host->options.backend->ops->kv(host->options.backend));
}

/* ---- calls ---- */

static void on_relayed_message(struct grpc_client_call *call, const uint8_t *message, size_t size)
{
    struct relay_call *relayed = call->context;

    relayed->host->failing_since_ms = 0;
    relayed->request.message(relayed->request.owner, message, size);
}

static void on_relayed_piece(struct grpc_client_call *call, const uint8_t *data, size_t size,
                             bool is_last)
{
    struct relay_call *relayed = call->context;

    relayed->host->failing_since_ms = 0;
    relayed->request.piece(relayed->request.owner, data, size, is_last);
}

static void note_outcome(struct migration_host *host, const struct reply *reply)
{
    uint64_t now_ms = uv_now(host->options.loop);

    if (reply->code != GRPC_UNAVAILABLE && strstr(reply->text, "for learner") == NULL)
        return;
    if (host->failing_since_ms == 0)
        host->failing_since_ms = now_ms;
    if (host->is_ready && (now_ms - host->failing_since_ms >= FAILING_MS ||
                           strstr(reply->text, "for learner") != NULL))
        grpc_client_close(host->connection, "that member of etcd does not serve");
}

static void on_relayed_done(struct grpc_client_call *call)
{
    struct relay_call *relayed = call->context;

    relayed->host->call_count--;
    note_outcome(relayed->host, &call->reply);
    if (relayed->request.owner != NULL)
        relayed->request.ended(relayed->request.owner, call->reply.code, call->reply.text);
    reply_release(&call->reply);
    free(relayed);
}

static struct relay_call *relay_begin(void *context, const struct relay_request *request)
{
    struct migration_host *host = context;
    struct relay_call *relayed = host->is_ready && host->is_opened_for_source
                                     ? malloc(sizeof(*relayed))
                                     : NULL;
    size_t count = host->call_count;

    if (relayed == NULL)
        return NULL;
    *relayed = (struct relay_call){.host = host, .request = *request};
    relayed->call = (struct grpc_client_call){
        .path = request->path,
        .timeout_ms = request->timeout_ms,
        .requires_leader = request->requires_leader,
        .token = request->token,
        .is_of_gateway = request->hides_certificate,
        .api_version = method_path_has_data(request->path) ? RELAY_API_VERSION : NULL,
        .done = on_relayed_done,
        .message = on_relayed_message,
        .piece = request->piece != NULL ? on_relayed_piece : NULL,
        .context = relayed};
    host->call_count++;
    grpc_client_start(host->connection, &relayed->call);
    return host->call_count > count ? relayed : NULL;
}

static int relay_send(struct relay_call *relayed, const uint8_t *message, size_t size)
{
    return grpc_client_send(relayed->host->connection, &relayed->call, message, size);
}

static void relay_half_close(struct relay_call *relayed)
{
    grpc_client_half_close(relayed->host->connection, &relayed->call);
}

static void relay_cancel(struct relay_call *relayed)
{
    relayed->request.owner = NULL;
    grpc_client_cancel(relayed->host->connection, &relayed->call, GRPC_CANCELLED, "");
}

/* ---- the connection ---- */

static void on_connected(void *context)
{
    struct migration_host *host = context;

    host->is_ready = true;
    host->failing_since_ms = 0;
    host->trouble[0] = '\0';
}

static void note_trouble(struct migration_host *host, const char *reason)
{
    if (host->source != NULL && host->is_opened_for_source)
        (void)snprintf(host->trouble, sizeof(host->trouble), "%.255s: %.400s",
                       host->source->urls[host->at++ % host->source->n_urls], reason);
}

static void on_disconnected(void *context, const char *reason)
{
    struct migration_host *host = context;

    note_trouble(host, reason);
    host->connection = NULL;
    host->is_ready = false;
    loop_part_let_go(&host->part);
}

static void connect_to_etcd(struct migration_host *host)
{
    const struct grpc_client_sink sink = {host, on_connected, on_disconnected};
    char reason[LINK_TEXT_BYTES] = "out of memory";
    struct endpoint endpoint;

    if (!source_tls_fits(&host->tls, host->source))
        source_tls_release(&host->tls);
    host->is_opened_for_source = true;
    host->dialled_ms = host->pinged_ms = uv_now(host->options.loop);
    if (source_tls_endpoint(&host->tls, host->source,
                            host->source->urls[host->at % host->source->n_urls], &endpoint, reason))
        host->connection = grpc_client_open(host->options.loop, &endpoint, &sink);
    if (host->connection != NULL)
        loop_part_hold(&host->part);
    else
        note_trouble(host, reason);
}

/* A connection outlasts the cut-over until its calls have ended, because their outcome matters. */
static void keep_connection(struct migration_host *host)
{
    const struct migration *migration = host_migration(host);
    bool is_wanted = host->source != NULL &&
                     (!migration_serves(migration) || migration->phase == MIGRATION_RETURNING);
    uint64_t now_ms = uv_now(host->options.loop);

    if (host->connection == NULL) {
        if (is_wanted)
            connect_to_etcd(host);
    } else if (!host->is_opened_for_source || (!is_wanted && host->call_count == 0)) {
        grpc_client_close(host->connection, "decree has closed its connection to etcd");
    } else if (!host->is_ready) {
        if (now_ms - host->dialled_ms > DIAL_MS)
            grpc_client_close(host->connection, "no answer in time");
    } else if (now_ms - host->pinged_ms >= PING_MS) {
        host->pinged_ms = now_ms;
        if (grpc_client_is_silent(host->connection))
            grpc_client_close(host->connection, "etcd does not answer pings");
        else if (host->call_count > 0)
            grpc_client_ping(host->connection);
    }
}

/* ---- following the state ---- */

static void keep_threads(struct migration_host *host, bool are_wanted)
{
    static bool (*const steps[])(struct mover *) = {mover_step, mover_tend, mover_tell_users};

    for (size_t i = 0; i < 3; i++) {
        host->options.step = steps[i];
        if (are_wanted && host->threads[i] == NULL) {
            host->threads[i] = mover_thread_start(&host->options);
        } else if (!are_wanted && host->threads[i] != NULL) {
            mover_thread_stop(host->threads[i]);
            host->threads[i] = NULL;
        }
    }
}

static void on_tick(void *context)
{
    struct migration_host *host = context;
    bool has_migration = host_migration(host)->phase != MIGRATION_NONE;

    keep_threads(host, has_migration);
    keep_connection(host);
    if (!has_migration && host->connection == NULL)
        loop_part_stop_timer(&host->part);
}

static void take_source(struct migration_host *host, struct kv_bytes bytes)
{
    uint64_t sum = checksum(bytes.data, bytes.size, 0);

    if (sum == host->source_sum)
        return;
    decree__v1__migration_source__free_unpacked(host->source, NULL);
    host->source = decree__v1__migration_source__unpack(NULL, bytes.size, bytes.data);
    if (host->source != NULL && host->source->n_urls == 0) {
        decree__v1__migration_source__free_unpacked(host->source, NULL);
        host->source = NULL;
    }
    host->source_sum = sum;
    host->is_opened_for_source = false;
    host->at = (size_t)(host->options.backend->member_id %
                        ENDPOINTS_MAX); /* members spread over those of etcd */
}

static void host_follow(void *context)
{
    struct migration_host *host = context;
    const struct migration *migration = host_migration(host);

    if (!host->is_started || host->part.is_closing)
        return;
    if (migration->phase != host->phase) {
        log_info(host->options.logger, "migration", "phase=%s attempt=%" PRIu64,
                 migration_phase_name(migration), migration->attempt);
        member_event_tell(
            host->options.logger,
            &(struct member_event){MEMBER_MIGRATION, .text = migration_phase_name(migration)});
    }
    host->phase = migration->phase;
    take_source(host, migration->source);
    loop_part_set_timer(&host->part, 0, TICK_MS);
    for (size_t i = 0; i < 2; i++)
        if (host->threads[i] != NULL)
            mover_thread_bring_news(host->threads[i]);
}

static void host_ask_users(void *context)
{
    struct migration_host *host = context;

    if (host->threads[2] != NULL)
        mover_thread_bring_news(host->threads[2]);
}

static const char *host_trouble(void *context)
{
    return ((struct migration_host *)context)->trouble;
}

static uint64_t host_disk_bytes(void *context)
{
    return unnamed_file_room(((struct migration_host *)context)->options.folder);
}

struct relay_port migration_host_init(struct migration_host *host, uv_loop_t *loop,
                                      struct backend *backend, const char *folder,
                                      const struct logger *logger)
{
    host->options = (struct mover_thread_options){.loop = loop,
                                                  .owner = &host->part,
                                                  .backend = backend,
                                                  .folder = folder,
                                                  .logger = logger,
                                                  .users = &host->users};
    return (struct relay_port){.context = folder != NULL ? host : NULL,
                               .begin = relay_begin,
                               .send = relay_send,
                               .half_close = relay_half_close,
                               .cancel = relay_cancel,
                               .follow = host_follow,
                               .users = &host->users,
                               .ask_users = host_ask_users,
                               .trouble = host_trouble,
                               .disk_bytes = host_disk_bytes};
}

void migration_host_start(struct migration_host *host)
{
    static const struct loop_part_calls calls = {.timer = on_tick};

    loop_part_start(&host->part, host->options.loop, &calls, host);
    host->is_started = true;
}

void migration_host_close(struct migration_host *host, void (*closed)(void *context), void *context)
{
    keep_threads(host, false);
    if (host->connection != NULL)
        grpc_client_close(host->connection, "etcdserver: server stopped");
    loop_part_close(&host->part, closed, context);
}

void migration_host_release(struct migration_host *host)
{
    decree__v1__migration_source__free_unpacked(host->source, NULL);
    source_tls_release(&host->tls);
    kv_free(host->users.kv);
}
