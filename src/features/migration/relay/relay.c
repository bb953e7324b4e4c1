/* SPDX-License-Identifier: MIT */
/* relay.c -- see relay.h. */
#include "relay.h"

#include <stdlib.h>

#include "caller.h"
#include "kv_auth.h"
#include "migration.pb-c.h"
#include "relayed_call.h"

/* Diverts the call to the relay if it must go to etcd, or wait. Returns true if it has done so. */
static bool relay_takes(struct relay *relay, struct grpc_call *call)
{
    const struct migration *migration = relay_migration(relay);

    if (call->is_own || !method_moves_with_store(call_method(call)) ||
        (migration_serves(migration) && !relayed_is_delayed(call, migration->delay_ms)))
        return false;
    /* The result is ignored. The check only keeps the token from expiring in decree. */
    if (call->has_token && kv_auth_is_enabled(call_kv(call)))
        (void)call_check_proof(call);
    grpc_detour(call);
    return true;
}

/* Refuses a request for a snapshot while the store's copy of etcd is partial or old. Returns true if it has answered the call. */
static bool relay_refuses_snapshot(const struct relay *relay, struct grpc_call *call)
{
    const struct migration *migration = relay_migration(relay);

    if (!call_method(call)->copies_store || migration_serves(migration) ||
        (migration->phase == MIGRATION_FOLLOWING && migration->is_partial == 0))
        return false;
    grpc_fail(
        call, GRPC_FAILED_PRECONDITION,
        "decree: this cluster migrates, and its store is no recent copy now; take the snapshot from etcd");
    return true;
}

static enum admit_verdict relay_admit(struct grpc_call *call)
{
    if (relay_takes(call_relay(call), call))
        return ADMISSION_TAKEN;
    return relay_refuses_snapshot(call_relay(call), call) ? ADMISSION_REFUSED : ADMISSION_GOES_ON;
}

static void end_local_stream(struct grpc_call *call)
{
    if (method_moves_with_store(call_method(call)))
        grpc_stream_end(call, GRPC_UNAVAILABLE, RELAYED_MOVED_TEXT);
}

/* Reacts to changes of the migration's state, and wakes the calls that wait for them. When the
 * local store stops serving, this ends the streams that it has served. In the phase CLOSED they
 * still stay open, because the hand-over to etcd may yet be undone. */
static void relay_turn(void *context)
{
    struct relay *relay = context;
    const struct migration *migration = relay_migration(relay);
    bool has_left = !migration_serves(migration) && migration->phase != MIGRATION_CLOSED;

    if (relay->is_active && relay->port.users != NULL &&
        relay->port.users->answered != relay->answered) {
        relay->answered = relay->port.users->answered;
        relayed_calls_wake_checks(relay);
    }
    if (migration->attempt == relay->attempt && migration->order == relay->order &&
        migration->delay_ms == relay->delay_ms)
        return;
    relay->paused_ms = migration->order == relay->order ? relay->paused_ms : 0;
    relay->attempt = migration->attempt;
    relay->order = migration->order;
    relay->delay_ms = migration->delay_ms;
    relay->is_active = !migration_serves(migration) || migration->delay_ms > 0;
    relay->hooks->admit = relay->is_active ? relay_admit : NULL;
    if (has_left && relay->has_local_streams)
        grpc_each_undiverted(relay->calls, end_local_stream);
    relay->has_local_streams = !has_left;
    relayed_calls_wake(relay);
    if (relay->port.context != NULL)
        relay->port.follow(relay->port.context);
}

static void relay_stop(void *relay)
{
    relayed_calls_end(relay);
}

/* Returns why the member cannot serve clients during a migration, or NULL. Clients are briefly
 * paused when they are switched from etcd to decree, or back. That counts as an outage only if etcd
 * cannot be reached, because then the pause cannot end. */
static const char *relay_outage(const struct services *services)
{
    const struct relay *relay = services->features[service_feature_place(&migration_services)];
    const struct migration *migration = relay_migration(relay);

    if (relay->port.context == NULL || migration_serves(migration))
        return NULL;
    if (!migration_relays(migration) && !migration_pauses(migration))
        return "it cannot pass calls on to etcd until a migration has copied etcd's users";
    if (relay->port.trouble(relay->port.context)[0] == '\0')
        return NULL;
    return "it cannot pass calls on to etcd, and `decree migrate --status` at this member shows why";
}

/* Returns a warning if the old etcd has, or may have, accepted writes since decree took over, or
 * NULL. fence_guard() in mover/fence.c checks etcd, and this function reads its findings from
 * migration->note. */
static const char *fence_danger(const struct services *services)
{
    const struct migration *migration = kv_migration(services->backend->ops->kv(services->backend));
    Decree__V1__MigrationProgress *note;
    const char *danger = NULL;

    if (migration->phase != MIGRATION_SERVING)
        return NULL;
    note = decree__v1__migration_progress__unpack(NULL, migration->note.size, migration->note.data);
    if (note != NULL && note->stray_revisions > 0)
        danger = "the old etcd has changed after the cut-over; see `decree migrate --status`";
    else if (note != NULL && (note->fence_lifts > 0 || note->etcd_is_open))
        danger = "the old etcd was open after the cut-over; see `decree migrate --status`";
    else if (note != NULL && note->trouble[0] != '\0')
        danger = "the fence of the old etcd cannot be tested; see `decree migrate --status`";
    decree__v1__migration_progress__free_unpacked(note, NULL);
    return danger;
}

static int relay_open(const struct service_parts *parts, void **ret_relay)
{
    int error = relayed_calls_set_detour(parts->calls);
    struct relay *relay = error == 0 ? malloc(sizeof(*relay)) : NULL;

    if (relay == NULL)
        return DECREE_NOMEM;
    *relay = (struct relay){.services = parts->services,
                            .hooks = parts->hooks,
                            .calls = parts->calls,
                            .has_local_streams = true};
    if (parts->port != NULL)
        relay->port = *(const struct relay_port *)parts->port;
    list_init(&relay->relayed_calls);
    parts->hooks->follow = relay_turn;
    parts->hooks->follower = relay;
    parts->hooks->outage = relay_outage;
    parts->hooks->danger = fence_danger;
    *ret_relay = relay;
    return 0;
}

const struct service_feature migration_services = {relay_open, relay_stop, free};
