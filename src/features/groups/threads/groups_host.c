/* SPDX-License-Identifier: MIT */
/* groups_host.c -- opens and closes the host of all groups, and polls and flushes their shared journal and network. */
#include "groups_host.h"

#include <stdio.h>
#include <unistd.h>

#include "arithmetic.h"
#include "checksum.h"
#include "file_watch.h"
#include "group.h"
#include "group_journal.h"
#include "housekeeping.h"
#include "loop_init.h"
#include "memory_hub.h"
#include "os.h"
#include "random_seed.h"
#include "shared_replay.h"
#include "solo_transport.h"
#include "time_units.h"

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
/* Distant timers are rounded to multiples of grid_ns (thread_pool.h). grid_ns is the heartbeat interval
 * divided by this number. */
#define GRID_STEPS 8u
/* Free heap memory is returned to the system when the number of awake groups has fallen to a
 * quarter of its peak. It must also have fallen by at least this many groups. */
#define TRIM_GROUPS 32u
#define CUT_BYTES (32 * MIB)
/* neighbour.link_bytes estimates how many bytes a link has left to deliver. Once the estimate
 * reaches this size, the transport is asked for the real number. */
#define MEASURED_BYTES (256 * KIB)

static struct groups_host *host_of(struct sharing *sharing)
{
    return (struct groups_host *)sharing;
}

/* ---- the executor of sharing.h ---- */

static void executor_lock(struct sharing *sharing)
{
    pool_lock(&host_of(sharing)->pool);
}

static void executor_unlock(struct sharing *sharing)
{
    pool_unlock(&host_of(sharing)->pool);
}

static uint64_t executor_now_ns(struct sharing *)
{
    return uv_hrtime();
}

static void executor_wake_centre(struct sharing *sharing)
{
    pool_wake_centre(&host_of(sharing)->pool);
}

/* Schedules a turn of the group. A joining group that is still asking its peers for the roster
 * has no turns yet. For such a group, the thread that is opening it is woken instead. */
static void executor_wake_group(struct sharing *sharing, struct group *group)
{
    if (group->has_entered && group->local.self == 0)
        pthread_cond_broadcast(&host_of(sharing)->pool.changed);
    else
        pool_wake(&host_of(sharing)->pool, group->turn_task);
}

static void executor_wake_disk(struct sharing *sharing, struct group_journal *journal)
{
    pool_wake(&host_of(sharing)->pool, journal->disk_task);
}

static void executor_wake_housekeeping(struct sharing *sharing)
{
    pool_wake(&host_of(sharing)->pool, &host_of(sharing)->housekeeping);
}

static void executor_on_trouble(struct sharing *sharing)
{
    struct groups_host *host = host_of(sharing);

    for (struct list_link *at = host->groups.next; at != &host->groups; at = at->next) {
        struct listed_group *listed = list_owner(at, struct listed_group, link);

        if (sharing->failure.code != 0)
            pool_wake(&host->pool, &listed->turn);
        pool_wake(&host->pool, &listed->disk);
    }
    pthread_cond_broadcast(&host->pool.changed);
}

/* ---- links ---- */

struct link_list {
    struct peer_address peers[NEIGHBOURS_MAX];
    char hosts[NEIGHBOURS_MAX][ROSTER_HOST_BYTES], more[NEIGHBOURS_MAX][PEER_MORE_URLS_BYTES];
    uint32_t count;
};

/* Adds another process to the list of peers for the transport, with all addresses that groups have
 * for it. */
static void link_list_add(struct link_list *list, const struct neighbour *neighbour)
{
    struct peer_address *peer = &list->peers[list->count];
    char *host = list->hosts[list->count], *more = list->more[list->count];
    bool is_used = !list_alone(&neighbour->routes);

    *peer = (struct peer_address){.peer = neighbour->id, .host = host, .more_urls = more};
    more[0] = '\0';
    for (uint32_t i = 0; i < NEIGHBOUR_PLACES; i++) {
        const struct process_address *place = &neighbour->places[i].address;
        char address[CLUSTER_ADDRESS_BYTES];
        size_t used = strlen(more);

        if (place->port == 0 ||
            (is_used ? neighbour->places[i].routes == 0 : i != neighbour->last_place))
            continue;
        cluster_address_write(place->host, place->port, place->is_https, address);
        if (peer->port == 0) {
            memcpy(host, place->host, sizeof(place->host));
            peer->port = place->port;
            peer->is_https = place->is_https;
        } else if (used + strlen(",http://") + strlen(address) < PEER_MORE_URLS_BYTES) {
            (void)snprintf(more + used, PEER_MORE_URLS_BYTES - used, ",%s%s",
                           place->is_https ? "" : "http://", address);
        }
    }
    list->count += peer->port != 0;
}

static bool host_has_sockets(const struct groups_host *host)
{
    return host->options.hub == NULL && host->options.listen_port != 0;
}

/* Passes the present neighbours and their addresses to the transport. The caller holds the lock. If memory runs out, the
 * next flush tries again. */
static void host_update_links(struct groups_host *host)
{
    struct shared_links *links = &host->sharing.links;
    struct link_list *list = malloc(sizeof(*list));
    bool is_set = true;

    if (list == NULL)
        return;
    list->count = 0;
    links->has_moved = false;
    for (uint32_t i = 0; i < links->neighbour_count; i++) {
        links->neighbours[i]->is_linked = true;
        link_list_add(list, links->neighbours[i]);
    }
    pool_unlock(&host->pool);
    if (host_has_sockets(host))
        is_set = peer_links_set(host->transport, list->peers, list->count) == 0;
    free(list);
    pool_lock(&host->pool);
    links->has_moved = links->has_moved || !is_set;
}

/* Updates how many bytes each link has left to deliver. The caller holds the lock. Returns true if large messages wait for
 * a link. */
static bool host_measure_links(struct groups_host *host)
{
    struct shared_links *links = &host->sharing.links;
    bool waits = false;

    for (uint32_t i = 0; i < links->neighbour_count; i++) {
        struct neighbour *neighbour = links->neighbours[i];
        uint64_t bytes = 0;

        if (neighbour->link_bytes >= MEASURED_BYTES) {
            pool_unlock(&host->pool);
            if (host_has_sockets(host))
                bytes = peer_links_waiting_bytes(host->transport, neighbour->id);
            pool_lock(&host->pool);
            neighbour->link_bytes = bytes;
        }
        waits = waits || neighbour->flow_count > 0;
    }
    return waits;
}

/* ---- the log ---- */

bool groups_host_fold(struct groups_host *host, const struct group_line *line)
{
    bool is_folded;

    if (line->level < DECREE_LOG_WARN || line->level < host->options.logger->level)
        return false;
    pthread_mutex_lock(&host->folding);
    is_folded = log_fold_add(&host->fold, line, uv_hrtime());
    pthread_mutex_unlock(&host->folding);
    return is_folded;
}

static void host_write_folds(struct groups_host *host, uint64_t now_ns)
{
    struct fold fold;

    pthread_mutex_lock(&host->folding);
    while (log_fold_take(&host->fold, now_ns, &fold)) {
        pthread_mutex_unlock(&host->folding);
        fold_write(&fold, host->options.logger);
        pthread_mutex_lock(&host->folding);
    }
    pthread_mutex_unlock(&host->folding);
}

/* ---- the centre ---- */

static uint64_t host_run_housekeeping(struct pool_task *task, uint64_t)
{
    struct groups_host *host = list_owner(task, struct groups_host, housekeeping);

    return housekeeping_work(&host->sharing, &host->folders);
}

/* Returns free heap memory to the system. Groups free their buffers when they fall asleep. The C
 * library would not return that memory by itself, because it lies between blocks that are still
 * in use. */
static uint64_t host_trim(struct pool_task *task, uint64_t)
{
    struct thread_pool *pool = &list_owner(task, struct groups_host, trim)->pool;

    pool_unlock(pool);
    os_trim_heap();
    pool_lock(pool);
    return UINT64_MAX;
}

static void host_trim_if_due(struct groups_host *host)
{
    uint32_t awake = atomic_load(&host->awake);

    if (awake > host->most_awake)
        host->most_awake = awake;
    if (host->most_awake < awake + TRIM_GROUPS || awake > host->most_awake / 4 ||
        host->sharing.is_closing)
        return;
    host->most_awake = awake;
    pool_wake(&host->pool, &host->trim);
}

/* Does the periodic work of the process, once in a heartbeat. The caller holds the lock. */
static void host_tick(struct groups_host *host, uint64_t now_ns)
{
    struct journal_metrics metrics = {.journal_bytes = 0};

    sharing_tick(&host->sharing, now_ns);
    host_trim_if_due(host);
    pool_unlock(&host->pool);
    host_write_folds(host, now_ns);
    if (host->journal != NULL)
        journal_thread_metrics(host->journal, &metrics);
    pool_lock(&host->pool);
    host->syncs = histogram_count(&metrics.sync_ns);
    host->journal_bytes = metrics.journal_bytes;
}

/* Sends the waiting messages, and then writes the shared journal. The messages go first, because
 * they must cross the network before the peers can begin their own writes. */
static uint64_t centre_flush(void *context, uint64_t now_ns)
{
    struct groups_host *host = context;
    struct shared_links *links = &host->sharing.links;
    bool waits;

    pool_lock(&host->pool);
    if (host->journal == NULL && (host->journal = host->started_journal) != NULL)
        host->sharing.journal = journal_thread_port(host->journal);
    if (now_ns >= links->tick_ns)
        host_tick(host, now_ns);
    if (links->has_moved)
        host_update_links(host);
    waits = host_measure_links(host);
    pool_unlock(&host->pool);
    sharing_flush_links(&host->sharing, host->transport);
    if (host->journal != NULL)
        sharing_flush_journal(&host->sharing);
    return waits ? min_u64(links->tick_ns, now_ns + MS_NS) : links->tick_ns;
}

static void on_timer(uv_timer_t *timer)
{
    uv_stop(timer->loop); /* Otherwise the loop would go on to wait for I/O. */
}

static void centre_poll(void *context, uint64_t until_ns)
{
    struct groups_host *host = context;
    uint64_t now_ns = until_ns == 0 ? 0 : uv_hrtime();
    const struct store_error *failure;

    if (until_ns > now_ns) {
        uv_update_time(&host->loop);
        uv_timer_start(&host->timer, on_timer, (until_ns - now_ns + MS_NS - 1) / MS_NS, 0);
    }
    host->is_in_loop = true;
    uv_run(&host->loop, until_ns > now_ns ? UV_RUN_ONCE : UV_RUN_NOWAIT);
    host->is_in_loop = false;
    if (host->options.hub != NULL)
        (void)user_transport_poll(host->transport);
    if (host->journal == NULL)
        return;
    journal_thread_poll(host->journal);
    failure = journal_thread_failure(host->journal);
    if (failure == NULL)
        return;
    pool_lock(&host->pool);
    sharing_fail(&host->sharing, failure);
    pool_unlock(&host->pool);
}

static void host_wake(void *context)
{
    waker_wake(&((struct groups_host *)context)->waker);
}

static void centre_interrupt(void *context, bool is_lead)
{
    struct groups_host *host = context;

    if (!is_lead)
        host_wake(host);
    else if (host->is_in_loop)
        uv_stop(&host->loop);
}

static void on_transport_closed(void *context)
{
    (void)context; /* The loop ends by itself once all handles are closed. */
}

static void centre_close(void *context)
{
    struct groups_host *host = context;

    if (host->transport != NULL)
        host->transport->ops->close(host->transport, on_transport_closed, NULL);
    peer_certificates_stop(&host->certificates);
    waker_close(&host->waker, NULL);
    uv_close((uv_handle_t *)&host->timer, NULL);
    while (uv_run(&host->loop, UV_RUN_DEFAULT) != 0)
        continue;
}

/* ---- opening ---- */

static struct decree_value *give_no_roster(void *)
{
    return NULL;
}

/* Opens the transport that all groups share. It must accept unknown senders. A transport does so
 * only if it has a callback that supplies the list of members (`roster`), because that tells it
 * that the members can change. So it gets a callback that returns no list. The cluster id differs
 * from that of a plain node, so that a plain node cannot connect by mistake. */
static int host_open_transport(struct groups_host *host, char *error_text)
{
    const struct groups_host_options *options = &host->options;
    struct transport_sink sink = sharing_transport_sink(&host->sharing);
    uint64_t cluster_id = checksum(options->token, strlen(options->token),
                                   shared_links_key("groups"));
    decree_node_id self = shared_links_id(options->name);
    struct user_transport_config memory = {.self = self,
                                           .cluster_id = cluster_id,
                                           .logger = options->logger,
                                           .wake = host_wake,
                                           .wake_context = host};
    struct peer_network_config network = {
        .network = options->network,
        .self = self,
        .cluster_id = cluster_id,
        .listen_host = options->listen_host,
        .listen_port = options->listen_port,
        .logger = options->logger,
        .roster = &host->no_roster,
        .tls = host->certificates.policy,
        .watch = {.on_failure = sharing_on_link_failure, .context = &host->sharing}};
    int error;

    host->no_roster = (struct value_source){.context = host, .value = give_no_roster};
    if (host_has_sockets(host))
        return peer_network_open(&host->transport, &host->loop, &network, &sink, error_text);
    if (options->hub == NULL) {
        host->nobody = solo_transport();
        host->transport = &host->nobody;
        return 0;
    }
    error = memory_transport_open(&host->transport, options->hub, &memory, &sink);
    if (error == DECREE_INVALID)
        return sentence_fail(error_text, error, "groups named %s are on the hub already",
                             options->name);
    return sentence_explain(error_text, error);
}

static int explain_start(const struct groups_host *host, const struct store_error *failure,
                         char *error_text)
{
    if (failure->code == DECREE_FULL)
        return sentence_fail(error_text, failure->code,
                             "%s; no group can be opened until the disk has room. Free some, or "
                             "remove a group with decree_group_remove()",
                             failure->text);
    if (failure->code == DECREE_CORRUPT)
        return sentence_fail(error_text, failure->code,
                             "%s; delete all in %s but the directory groups, and open again: "
                             "the groups then repair themselves from their peers",
                             failure->text, host->options.data_dir);
    return sentence_fail(error_text, failure->code, "%s", failure->text);
}

static int host_open_journal(struct groups_host *host, char *error_text)
{
    const struct groups_host_options *options = &host->options;
    struct replay_options replay = {
        .folders = &host->folders,
        .name = options->name,
        .token = options->token,
        .shared = {.segment_bytes = 8 * MIB, .first_segment_bytes = MIB},
        .own = {.segment_bytes = 4 * GROUP_FIRST_SEGMENT_BYTES,
                .value_bytes_max = KIB,
                .spares_syncs = true},
        .logger = options->logger,
        .run_together = pool_run_together};
    struct journal_thread_options thread = {.sink = sharing_journal_sink(&host->sharing),
                                            .wake = host_wake,
                                            .wake_context = host,
                                            .is_flushed = true,
                                            .wake_descriptor = host->waker.event.descriptor,
                                            .logger = options->logger,
                                            .watch = host->watch,
                                            .checkpoint_bytes = CUT_BYTES};
    struct store_error failure = {.code = 0};
    struct journal_thread *journal;
    struct disk_journal *disk = NULL;
    decree_lsn lsn;
    int error = shared_replay(&replay, &disk, &failure);

    host->unreplayed = error == DECREE_FULL ? disk : NULL;
    if (error != 0) {
        failure.code = error;
        return explain_start(host, &failure, error_text);
    }
    lsn = disk_journal_synced_lsn(disk);
    disk_journal_write_directly(disk);
    error = journal_thread_start(&journal, disk, &thread);
    if (error != 0) {
        disk_journal_close(disk);
        return sentence_fail(error_text, error, "cannot start the journal's thread: %s",
                             decree_error_text(error));
    }
    pool_lock(&host->pool);
    sharing_begin_log(&host->sharing, lsn);
    host->started_journal = journal;
    pool_wake_centre(&host->pool);
    pool_unlock(&host->pool);
    return 0;
}

/* Retries a start that has found the disk full. It first closes the shared journal, which holds the
 * lock on the data directory. Only success or FULL leaves that journal open again. After any other
 * error, all groups fail, because without the lock they must not touch any file. */
int groups_host_complete_start(struct groups_host *host, char *error_text)
{
    struct store_error failure;
    int error = 0;

    pthread_mutex_lock(&host->starting);
    if (host->unreplayed != NULL) {
        disk_journal_close(host->unreplayed);
        error = host_open_journal(host, error_text);
    }
    if (error != 0 && error != DECREE_FULL) {
        (void)store_error_set(&failure, error, 0, "%s", error_text);
        pool_lock(&host->pool);
        sharing_fail(&host->sharing, &failure);
        pool_unlock(&host->pool);
    }
    pthread_mutex_unlock(&host->starting);
    return error;
}

int groups_host_remove(struct groups_host *host, const char *name, struct store_error *ret_error)
{
    bool is_starting;
    int error;

    pthread_mutex_lock(&host->starting);
    is_starting = host->unreplayed != NULL;
    if (!is_starting)
        pthread_mutex_unlock(&host->starting);
    error = group_folder_remove(&host->folders, name, ret_error);
    if (is_starting)
        pthread_mutex_unlock(&host->starting);
    return error;
}

/* Keeps a permanent link to each process of the cluster, so that they exchange reports on their
 * disks even if they share no group. */
static int host_meet_cluster(struct groups_host *host, char *error_text)
{
    const struct cluster_spec *cluster = host->options.cluster;
    const struct tls_policy *tls = &host->certificates.policy;
    struct shared_links *links = &host->sharing.links;
    int error = 0;

    links->demands_tls = tls->context != NULL && !tls->allows_plain;
    for (uint32_t i = 0; i < cluster->count && error == 0; i++) {
        const struct cluster_member *entry = &cluster->members[i];
        struct process_address address = {.port = entry->port,
                                          .is_https = entry->is_https || links->demands_tls};

        memcpy(address.host, entry->host, sizeof(address.host));
        if (strcmp(entry->name, host->options.name) == 0)
            links->address = address;
        error = shared_links_keep(links, entry->name, &address);
    }
    return sentence_explain(error_text, error);
}

static int host_open_files(struct groups_host *host, char *error_text)
{
    struct store_error failure;
    int error;

    if ((host->watch = file_watch_new(host->folders.fs)) == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    host->folders.watch = host->watch;
    error = host_open_journal(host, error_text);
    if (error == DECREE_FULL)
        log_warn(host->options.logger, "groups_wait_for_room", "reason=\"%s\"", error_text);
    else if (error != 0)
        return error;
    error = housekeeping_start(&host->sharing, &host->folders, &failure);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

/* Returns the limits for sharing.h. A group's own journal syncs when its waiting records take 2 MiB
 * of memory, before the shared journal discards its old records, or after half a minute. */
static struct sharing_limits host_limits(const struct groups_host_options *options)
{
    return (struct sharing_limits){.log = {.entry_bytes = 512 * KIB,
                                           .batch_bytes = MIB,
                                           .spill_bytes = 2 * MIB,
                                           .backlog_bytes = 16 * MIB,
                                           .backlogs_bytes = 256 * MIB},
                                   .links = {.heartbeat_ns = options->heartbeat_ms * MS_NS,
                                             .election_ns = options->election_ms * MS_NS,
                                             .small_bytes = 32 * KIB,
                                             .window_bytes = MIB,
                                             .queue_bytes = 64 * MIB,
                                             .inbox_bytes = 16 * MIB},
                                   .own = {.idle_ns = 30 * SECOND_NS,
                                           .second_ns = SECOND_NS,
                                           .hold_ns = 10 * SECOND_NS,
                                           .checkpoint_bytes = 8 * MIB,
                                           .weight = 1,
                                           .tail_bytes = 4 * MIB,
                                           .fill_bytes = 32 * KIB,
                                           .fetch_slots = 4096},
                                   .segment_bytes = 2 * MIB,
                                   .write_records = 1536,
                                   .waking_places = 96};
}

static void host_release(struct groups_host *host)
{
    if (host->started_journal != NULL) {
        struct journal *port = journal_thread_port(host->started_journal);

        port->ops->close(port);
    }
    disk_journal_close(host->unreplayed);
    file_watch_free(host->watch);
    host_write_folds(host, UINT64_MAX);
    pthread_mutex_destroy(&host->folding);
    pthread_mutex_destroy(&host->starting);
    machine_threads_close(host->machine_threads);
    sharing_release(&host->sharing);
    peer_certificates_release(&host->certificates);
    waker_release(&host->waker);
    (void)uv_loop_close(&host->loop);
    hash_table_release(&host->names);
    pool_release(&host->pool);
}

static int host_init(struct groups_host *host, char *error_text)
{
    static const struct sharing_executor executor = {executor_lock,
                                                     executor_unlock,
                                                     executor_now_ns,
                                                     executor_wake_centre,
                                                     executor_wake_group,
                                                     executor_wake_disk,
                                                     executor_wake_housekeeping,
                                                     executor_on_trouble};
    struct pool_centre centre = {host, centre_flush, centre_poll, centre_interrupt, centre_close};
    int error = loop_init(&host->loop);

    if (error == 0 && (error = waker_init(&host->waker, &host->loop)) != 0)
        (void)uv_loop_close(&host->loop);
    if (error != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot make the event loop: %s",
                             uv_strerror(error));
    (void)uv_timer_init(&host->loop, &host->timer);
    host->folders = (struct group_folders){host->options.fs, host->options.data_dir, rmdir, NULL};
    host->sharing.executor = &executor;
    host->sharing.limits = host_limits(&host->options);
    host->sharing.logger = host->options.logger;
    sharing_init(&host->sharing, host->options.name, random_seed());
    host->fold.election_ns = host->sharing.limits.links.election_ns;
    pthread_mutex_init(&host->starting, NULL);
    pthread_mutex_init(&host->folding, NULL);
    list_init(&host->groups);
    pool_init(&host->pool, &centre, host->sharing.limits.links.heartbeat_ns / GRID_STEPS);
    return 0;
}

int groups_host_open(struct groups_host *host, const struct groups_host_options *options,
                     char *error_text)
{
    int error;

    host->options = *options;
    if ((error = host_init(host, error_text)) != 0)
        return error;
    error = peer_certificates_open(&host->certificates, &host->loop, &options->tls, options->logger,
                                   error_text);
    if (error == 0)
        error = host_open_files(host, error_text);
    if (error == 0)
        error = host_meet_cluster(host, error_text);
    if (error == 0)
        error = host_open_transport(host, error_text);
    if (error == 0 && (!pool_add(&host->pool.disks, &host->trim, host_trim) ||
                       !pool_add(&host->pool.disks, &host->housekeeping, host_run_housekeeping)))
        error = sentence_explain(error_text, DECREE_NOMEM);
    /* pool_add() has marked both tasks as running. Clear that, so that their first wake runs
     * them. */
    host->trim.is_running = host->housekeeping.is_running = false;
    if (error == 0 && pool_start(&host->pool) != 0)
        error = sentence_fail(error_text, DECREE_IO, "cannot start a thread");
    if (error == 0)
        return 0;
    pool_stop(&host->pool);
    centre_close(host);
    host_release(host);
    return error;
}

void groups_host_stop(struct groups_host *host)
{
    pool_stop(&host->pool);
}

void groups_host_close(struct groups_host *host)
{
    assert(list_alone(&host->groups) && host->running == 0);
    host_release(host);
}
