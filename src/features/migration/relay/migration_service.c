/* SPDX-License-Identifier: MIT */
/* migration_service.c -- the gRPC service decree.v1.Migration. It proposes the operator's orders,
 * and reports the migration's state. */
#include <stdio.h>

#include "kv_auth.h"
#include "kv_propose.h"
#include "memory_budget.h"
#include "migration.h"
#include "migration.pb-c.h"
#include "migration_methods.h"
#include "relay.h"

METHODS_DECLARE(MIGRATION_METHODS)

#define PAUSE_MS_DEFAULT 1500u
#define URLS_MAX 64u
#define URL_BYTES_MAX 255u
#define FAILURE_BYTES 1024u
#define STAMP_BYTES 16u /* stamp_source() adds at most this many bytes. */

static char *loose(const char *text)
{
    return (char *)(uintptr_t)text;
}

struct migration_obstacles {
    bool lacks_part; /* A member is built without this feature, so any order would stop it. */
    /* The fence needs the cluster's identity. A member that is refused for its release lacks some
     * commands of a migration, and might get them from another member. */
    bool cannot_migrate;
    bool cannot_leap;
};

static struct migration_obstacles find_obstacles(struct backend *backend)
{
    const struct roster *roster = backend->ops->roster(backend);
    struct migration_obstacles found = {.cannot_migrate = roster == NULL || roster->identity == 0};

    for (uint32_t i = 0; roster != NULL && i < roster->count; i++) {
        struct engine_progress progress = backend->ops->progress(backend, roster->members[i].id);

        found.lacks_part |= progress.lacks_part;
        found.cannot_migrate |= progress.is_old_release;
        found.cannot_leap |= progress.cannot_leap;
    }
    return found;
}

static Decree__V1__MigrationRoom describe_room(const struct grpc_call *call)
{
    const struct relay_port *port = &call_relay(call)->port;
    struct backend *backend = call_backend(call);
    Decree__V1__MigrationRoom room = DECREE__V1__MIGRATION_ROOM__INIT;
    struct backend_status status;
    struct kv_stats stats;
    struct kv_user user;
    size_t alarm_count;
    struct migration_obstacles obstacles = find_obstacles(backend);

    backend->ops->status(backend, &status);
    kv_stats(call_kv(call), &stats);
    (void)kv_alarms(call_kv(call), &alarm_count);
    room.cluster_id = backend->cluster_id;
    room.quota_bytes = status.storage_quota_bytes;
    room.state_bytes = backend->memory != NULL ? backend->memory->budget.state : 0;
    room.disk_bytes = port->context != NULL ? port->disk_bytes(port->context) : 0;
    room.request_bytes = call_settings(call)->request_bytes_max;
    room.txn_ops = call_settings(call)->txn_ops_max;
    room.keys = stats.keys;
    room.leases = stats.leases;
    room.alarms = alarm_count;
    room.has_users = kv_user_at(call_kv(call), 0, &user);
    room.all_can_migrate = !obstacles.cannot_migrate && !obstacles.lacks_part;
    return room;
}

static const char *serving_side(const struct migration *migration)
{
    if (migration_serves(migration))
        return "decree";
    return migration_pauses(migration) ? "nobody" : "etcd";
}

static void reply_report(struct grpc_call *call)
{
    const struct relay_port *port = &call_relay(call)->port;
    const struct migration *migration = kv_migration(call_kv(call));
    Decree__V1__MigrationSource *source = decree__v1__migration_source__unpack(
        NULL, migration->source.size, migration->source.data);
    Decree__V1__MigrationReport report = DECREE__V1__MIGRATION_REPORT__INIT;
    Decree__V1__MigrationRoom room = describe_room(call);
    char failure[FAILURE_BYTES] = "";

    if (migration->failure.size > 0)
        (void)snprintf(failure, sizeof(failure), "%.*s", (int)migration->failure.size,
                       (const char *)migration->failure.data);
    report.phase = loose(migration_phase_name(migration));
    report.serves = loose(serving_side(migration));
    report.attempt = migration->attempt;
    report.order = migration->order;
    report.wants_cut_over = migration->wants_cut_over != 0;
    report.n_etcd_urls = source != NULL ? source->n_urls : 0;
    report.etcd_urls = source != NULL ? source->urls : NULL;
    report.etcd_cluster_id = migration->source_id;
    report.revision = kv_revision(call_kv(call));
    report.keeps_history = migration->holds != 0 && migration_serves(migration);
    report.tail_revisions = report.keeps_history ? report.revision + 1 - (int64_t)migration->floor
                                                 : 0;
    report.failure = failure;
    report.has_whole_store = migration_has_whole_store(migration);
    report.refuses_calls = !migration_serves(migration) && !migration_pauses(migration) &&
                           !migration_relays(migration);
    report.owes_renewals = migration->owes_renewals != 0;
    report.progress = decree__v1__migration_progress__unpack(NULL, migration->note.size,
                                                             migration->note.data);
    /* A write may have waited at this member for longer than the pause that the mover has measured.
     * Report the longer time, unless the migration has ended and the mover's measurement was
     * erased. */
    if (report.progress != NULL && migration->note.size > 0 &&
        report.progress->paused_ms < call_relay(call)->paused_ms)
        report.progress->paused_ms = call_relay(call)->paused_ms;
    if (port->context != NULL && !migration_serves(migration))
        report.relay_trouble = loose(port->trouble(port->context));
    report.room = &room;
    grpc_reply(call, &report.base);
    decree__v1__migration_progress__free_unpacked(report.progress, NULL);
    decree__v1__migration_source__free_unpacked(source, NULL);
}

int migration_status_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MigrationStatusRequest *request = grpc_decode(
        call, &decree__v1__migration_status_request__descriptor, message, size);

    if (request != NULL && request->linearizable)
        return async_call_read(call, reply_report);
    if (request != NULL)
        reply_report(call);
    return 0;
}

static void on_ordered(struct grpc_call *call, const struct kv_result *)
{
    reply_report(call);
}

static bool source_is_usable(const Decree__V1__MigrationSource *source)
{
    for (size_t i = 0; i < source->n_urls; i++)
        if (source->urls[i][0] == '\0' || strlen(source->urls[i]) > URL_BYTES_MAX)
            return false;
    return source->n_urls > 0 && source->n_urls <= URLS_MAX &&
           decree__v1__migration_source__get_packed_size(source) <=
               MIGRATION_TEXT_BYTES_MAX - STAMP_BYTES;
}

/* Checks the operator's order. Returns false if it is invalid, and the call has been answered with an error. */
static bool admit_order(struct grpc_call *call, const Decree__V1__MigrationOrder *order)
{
    bool begins = order->kind == DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW ||
                  order->kind == DECREE__V1__MIGRATION_ORDER__KIND__BACK;
    bool abandons = order->kind == DECREE__V1__MIGRATION_ORDER__KIND__ABANDON;
    struct migration_obstacles obstacles = find_obstacles(call_backend(call));

    if (order->kind < DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW ||
        order->kind > DECREE__V1__MIGRATION_ORDER__KIND__ABANDON)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "decree: the order has no known kind");
    else if (order->source != NULL ? !begins || !source_is_usable(order->source)
                                   : order->kind == DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW)
        grpc_fail(
            call, GRPC_INVALID_ARGUMENT,
            "decree: only FOLLOW and BACK have a source, with 1 to 64 URLs and at most 1 MiB");
    else if (call_relay(call)->port.context == NULL)
        grpc_fail(call, GRPC_UNIMPLEMENTED, "decree: this server cannot migrate");
    else if (kv_migration(call_kv(call))->attempt == 0 && obstacles.lacks_part)
        grpc_fail(
            call, GRPC_FAILED_PRECONDITION,
            "decree: a member is built without the part 'migration'; give all members a build that has it");
    else if (abandons
                 ? obstacles.cannot_migrate || obstacles.cannot_leap
                 : begins && kv_migration(call_kv(call))->attempt == 0 && obstacles.cannot_migrate)
        grpc_fail(
            call, GRPC_FAILED_PRECONDITION,
            "decree: a member has not started yet, or runs too old a release; start or upgrade all members");
    return grpc_is_awaited(call);
}

_Static_assert((long)DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW == (long)MIGRATION_FOLLOW &&
                   (long)DECREE__V1__MIGRATION_ORDER__KIND__FINISH == (long)MIGRATION_FINISH,
               "orders have the same numbers in both");

/* Sets the identity with which this cluster marks the alarms and locks that it puts on etcd. If the
 * order only corrects the source of a running migration, the earlier identity is kept. */
static void stamp_source(const struct grpc_call *call, Decree__V1__MigrationSource *source)
{
    struct backend *backend = call_backend(call);
    const struct roster *roster = backend->ops->roster(backend);
    struct kv_bytes bytes = kv_migration(call_kv(call))->source;
    Decree__V1__MigrationSource *former =
        bytes.size > 0 ? decree__v1__migration_source__unpack(NULL, bytes.size, bytes.data) : NULL;

    source->fence_identity = former != NULL   ? former->fence_identity
                             : roster != NULL ? roster->identity
                                              : 0;
    decree__v1__migration_source__free_unpacked(former, NULL);
}

int migration_order_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__MigrationOrder *order = grpc_decode(
        call, &decree__v1__migration_order__descriptor, message, size);
    const struct etcd_ports *ports = call_services(call)->ports;
    struct command command = {.op = COMMAND_EXTENSION};
    uint64_t *numbers = command.u.extension.numbers;
    size_t bytes;
    uint8_t *source;
    int error;

    if (order == NULL || !admit_order(call, order))
        return 0;
    command.u.extension.kind = (uint8_t)order->kind;
    numbers[0] = order->pause_ms > 0 ? (uint32_t)order->pause_ms : PAUSE_MS_DEFAULT;
    numbers[1] = (uint32_t)order->quiet_ms;
    numbers[2] = order->ignore_clients != 0;
    if (order->kind == DECREE__V1__MIGRATION_ORDER__KIND__FOLLOW)
        numbers[0] = order->cluster_id;
    if (order->kind == DECREE__V1__MIGRATION_ORDER__KIND__ABANDON) {
        command.u.extension.kind = MIGRATION_ABANDON;
        numbers[0] = MIGRATION_LEAPS | (order->force != 0 ? MIGRATION_TAKES_PARTIAL : 0);
    }
    if (order->source != NULL)
        stamp_source(call, order->source);
    bytes = order->source != NULL ? decree__v1__migration_source__get_packed_size(order->source)
                                  : 0;
    source = malloc(bytes + 1);
    if (source == NULL || (order->kind == DECREE__V1__MIGRATION_ORDER__KIND__BACK &&
                           !ports->random(ports->context, numbers + 1, 2 * sizeof(numbers[0])))) {
        free(source);
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    if (order->source != NULL)
        command.u.extension.data = (struct kv_bytes){
            source, decree__v1__migration_source__pack(order->source, source)};
    error = kv_propose(call, &command, on_ordered);
    explicit_bzero(source, bytes);
    free(source);
    return error;
}

int migration_login_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    return auth_authenticate_call(call, message, size);
}
