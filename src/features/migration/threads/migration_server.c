/* SPDX-License-Identifier: MIT */
/* migration_server.c -- the I/O of a migration in a member: the connections over which calls pass to
 * etcd (relay_link.h), and the three threads that carry the migration out (mover.h). All of it
 * exists only while the cluster has a migration. */
#include <inttypes.h>

#include "member_event.h"
#include "migration.h"
#include "mover_thread.h"
#include "relay_link.h"
#include "server_feature.h"
#include "unnamed_file.h"

struct migration_host { /* all zero at first */
    struct mover_thread_options options;
    struct loop_part part;
    bool is_started;
    uint64_t phase;                  /* the phase that was logged last */
    struct mover_thread *threads[3]; /* NULL: not running */
    struct relay_users users;

    /* Since this time, reading etcd's users has failed. It is 0 if the last read succeeded. */
    uint64_t users_failing_since_ms;
    uint64_t users_asked_ms;
    struct relay_link link;
    struct relay_port port;
};

#define TICK_MS 50u
/* The member reports that it cannot read etcd's users only after the reads have failed for this
 * long. Clients' calls can wait out a shorter failure. */
#define USERS_FAILING_MS 3000u

static const struct migration *host_migration(const struct migration_host *host)
{
    return kv_migration(host->options.backend->ops->kv(host->options.backend));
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

static void host_ask_users(void *context)
{
    struct migration_host *host = context;

    if (host->threads[2] != NULL)
        mover_thread_bring_news(host->threads[2]);
}

/* After a failed read of etcd's users, this repeats the read until it succeeds. Normally,
 * clients' calls cause the reads. But during the failure the member reports that it is not
 * ready, so it gets no calls. */
static void watch_over_users(struct migration_host *host)
{
    if (!host->users.has_failed || !migration_relays(host_migration(host))) {
        host->users_failing_since_ms = 0;
    } else if (host->users_failing_since_ms == 0) {
        host->users_failing_since_ms = host->users_asked_ms = uv_now(host->options.loop);
    } else if (host->users.asked == host->users.answered &&
               uv_now(host->options.loop) - host->users_asked_ms >= USERS_FAILING_MS / 3) {
        host->users_asked_ms = uv_now(host->options.loop);
        host->users.asked++;
        host_ask_users(host);
    }
}

static void on_tick(void *context)
{
    struct migration_host *host = context;
    const struct migration *migration = host_migration(host);
    bool has_migration = migration->phase != MIGRATION_NONE;
    bool needs_etcd = !migration_serves(migration) || migration->phase == MIGRATION_RETURNING;

    keep_threads(host, has_migration);
    watch_over_users(host);
    if (!relay_link_tend(&host->link, needs_etcd) && !has_migration)
        loop_part_stop_timer(&host->part);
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
    relay_link_set_source(&host->link, migration->source, host->options.backend->member_id);
    loop_part_set_timer(&host->part, 0, TICK_MS);
    for (size_t i = 0; i < 2; i++)
        if (host->threads[i] != NULL)
            mover_thread_bring_news(host->threads[i]);
}

/* ---- the port ---- */

static size_t host_member_count(void *context)
{
    return relay_link_count(&((struct migration_host *)context)->link);
}

static struct upstream_call *host_begin(void *context, const struct relay_request *request)
{
    return relay_link_begin(&((struct migration_host *)context)->link, request);
}

static const char *host_trouble(void *context)
{
    const struct migration_host *host = context;
    const char *trouble = relay_link_trouble(&host->link);

    if (trouble[0] == '\0' && host->users_failing_since_ms != 0 &&
        uv_now(host->options.loop) - host->users_failing_since_ms >= USERS_FAILING_MS)
        return RELAY_USERS_TROUBLE;
    return trouble;
}

static uint64_t host_disk_bytes(void *context)
{
    return unnamed_file_room(((struct migration_host *)context)->options.folder);
}

/* ---- the server's hooks ---- */

/* Prepares the host, and gives the relay the functions through which it reaches etcd. These may be
 * used after migration_host_start(). All arguments are borrowed. */
static void migration_host_init(void *front, void *, const struct front_parts *parts,
                                struct etcd_options *etcd)
{
    struct migration_host *host = front;

    host->options = (struct mover_thread_options){.loop = parts->loop,
                                                  .owner = &host->part,
                                                  .backend = etcd->backend,
                                                  .folder = parts->data_dir,
                                                  .logger = etcd->logger,
                                                  .users = &host->users};
    relay_link_init(&host->link, parts->loop, &host->part);
    host->port = (struct relay_port){.context = parts->data_dir != NULL ? host : NULL,
                                     .member_count = host_member_count,
                                     .begin = host_begin,
                                     .send = relay_link_send,
                                     .half_close = relay_link_half_close,
                                     .cancel = relay_link_cancel,
                                     .follow = host_follow,
                                     .users = &host->users,
                                     .ask_users = host_ask_users,
                                     .trouble = host_trouble,
                                     .disk_bytes = host_disk_bytes};
    etcd->feature_ports[service_feature_place(&migration_services)] = &host->port;
}

static void migration_host_start(void *front)
{
    static const struct loop_part_calls calls = {.timer = on_tick};
    struct migration_host *host = front;

    loop_part_start(&host->part, host->options.loop, &calls, host);
    host->is_started = true;
}

/* The server calls this after the services have stopped, while the backend still exists. */
static void migration_host_close(void *front, void (*closed)(void *context), void *context)
{
    struct migration_host *host = front;

    keep_threads(host, false);
    relay_link_close(&host->link);
    loop_part_close(&host->part, closed, context);
}

/* The server calls this after the loop has ended. */
static void migration_host_release(void *front)
{
    struct migration_host *host = front;

    relay_link_release(&host->link);
    kv_free(host->users.kv);
}

const struct server_feature migration_server = {.front_bytes = sizeof(struct migration_host),
                                                .front_init = migration_host_init,
                                                .front_start = migration_host_start,
                                                .front_close = migration_host_close,
                                                .front_release = migration_host_release};
