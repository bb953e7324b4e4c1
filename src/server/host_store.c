/* SPDX-License-Identifier: MIT */
/* host_store.c -- see host_store.h. */
#include "host_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "host_metrics.h"
#include "random_seed.h"
#include "snapshot_file.h"

#define SLABS_IN_MEMORY 16u /* of 1 MiB at most */
#define WRITING_CHECK_MS 1u
#define RETRY_FILES_NS UINT64_C(5000000000)
#define MS_NS UINT64_C(1000000)

/* ---- memory and files ---- */

static void out_of_memory(void *context, size_t size)
{
    const struct member_memory *memory = context;

    log_error(
        memory->logger, "out_of_memory",
        "bytes=%zu limit=%" PRIu64 " source=%s reason=\"neither memory nor the disk has room for "
        "the store; the member must stop\" hint=\"raise the limit, or free space on the disk\"",
        size, memory->limit.bytes, memory->limit.source);
    _Exit(EX_OSERR);
}

static void *resize_in_store(void *context, void *block, size_t size)
{
    const struct member_memory *memory = context;

    return spill_heap_resize(memory->stores, block, size);
}

static void fill_options(struct member_memory *memory, struct slab_files *files,
                         struct kv_slab_file_port *ret_files, struct kv_options *ret_options)
{
    *ret_files = (struct kv_slab_file_port){
        .context = files,
        .slabs_in_memory = SLABS_IN_MEMORY,
        .write = slab_files_write,
        .finish = slab_files_finish,
        .unmap = slab_files_unmap,
        .prefetch = slab_files_prefetch,
        .bytes_max = memory->budget.slabs,
        .bytes_held = slab_files_held,
        .prepare = slab_files_prepare,
        .discard = slab_files_discard,
    };
    *ret_options = (struct kv_options){
        .context = memory,
        .resize = resize_in_store,
        .out_of_memory = out_of_memory,
        .slab_files = ret_files,
        .seed = random_seed(),
    };
}

void host_store_options(struct host_store *store, struct kv_slab_file_port *ret_files,
                        struct kv_options *ret_options)
{
    fill_options(store->backend.base.memory, store->backend.stores.files, ret_files, ret_options);
}

static int open_files(void *context, struct kv_slab_file_port *ret_files,
                      struct kv_options *ret_options)
{
    const struct host_store *store = context;
    struct member_memory *memory = store->backend.base.memory;
    const struct slab_files_limits limits = {memory->budget.cached, memory->budget.recalled};
    struct slab_files *files;
    int error = slab_files_open(&files, store->data_dir, limits, memory->logger);

    if (error == 0)
        fill_options(memory, files, ret_files, ret_options);
    return error;
}

uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns)
{
    struct kv_stores *stores = &store->backend.stores;
    struct member_memory *memory = store->backend.base.memory;
    bool was_burst = store->burst.goes_on;
    bool is_burst = burst_goes_on(&store->burst, stores->applied_bytes, now_ns);
    struct kv_stats stats;

    slab_files_hold(stores->files, is_burst ? memory->budget.held : 0);
    kv_stats(stores->kv, &stats);
    member_memory_follow(memory, &stats);
    if (memory->is_full && now_ns - store->retried_ns > RETRY_FILES_NS) {
        store->retried_ns = now_ns;
        kv_retry_files(stores->kv);
        return 0;
    }
    if (slab_files_is_writing(stores->files) && kv_moves_slabs(stores->kv))
        return WRITING_CHECK_MS;
    return is_burst ? BURST_CHECK_NS / MS_NS : was_burst ? 0 : TASKS_NEVER;
}

/* ---- commands ---- */

/* The newest records are in memory, not in a mapped file. */
static bool flip_value(void *context, const struct kv_change *change)
{
    (void)context;
    if (change->pair.value.size > 0)
        *(uint8_t *)(uintptr_t)change->pair.value.data ^= 1;
    return false;
}

/* A command of one byte names only its machine. */
static void apply_with_harm(struct kv_backend *backend, const uint8_t *data, uint32_t size)
{
    struct failpoints *failpoints = list_owner(backend, struct host_store, backend)->failpoints;
    enum failpoint_harm harm = failpoints_take_harm(failpoints);
    int64_t next = kv_revision(backend->stores.kv) + 1;

    kv_apply(backend->stores.kv, data, harm == FAILPOINT_SKIP ? 1 : size, &backend->result);
    if (harm == FAILPOINT_FLIP && kv_revision(backend->stores.kv) < next)
        failpoints_plan_harm(failpoints, harm);
    else if (harm == FAILPOINT_FLIP)
        kv_changes(backend->stores.kv, next, next, flip_value, NULL);
}

/* No turn tidies the store while the journal is replayed. No watch is open then, which would need the
 * changes that a compaction removes. */
static void apply_in_replay(struct kv_backend *backend, const uint8_t *data, uint32_t size)
{
    const struct member_memory *memory = backend->base.memory;

    if (spill_heap_memory_bytes(memory->stores) > memory->budget.slabs)
        while (!kv_is_tidy(backend->stores.kv) && kv_tidy(backend->stores.kv)) {}
    kv_apply(backend->stores.kv, data, size, &backend->result);
}

/* ---- the node ---- */

static struct host *host_of(void *store)
{
    return ((struct host_store *)store)->host;
}

static struct engine *node_engine(void *context)
{
    return host_engine(host_of(context));
}

static const struct roster *node_roster(void *context)
{
    return host_roster(host_of(context));
}

static struct engine_progress node_progress(void *context, decree_node_id member)
{
    return host_progress(host_of(context), member);
}

static void node_not_taken(void *context)
{
    host_not_taken(host_of(context));
}

/* Without a leader, members that are all connected are electing one. */
static void node_describe(void *context, struct backend_status *status)
{
    struct host_store *store = context;
    char members[HOST_STORE_REASON_BYTES - 64] = "";

    host_disk_bytes(store->host, &status->journal_bytes, &status->checkpoint_bytes);
    status->trouble = host_trouble(store->host);
    if (host_catching_up(store->host, store->catching_up, sizeof(store->catching_up)))
        status->catching_up = store->catching_up;
    if (status->trouble == NULL)
        status->trouble = status->catching_up;
    if (host_latest_status(store->host)->leader == 0)
        host_unconnected_members(store->host, members, sizeof(members));
    if (members[0] == '\0')
        return;
    (void)snprintf(store->leaderless_reason, sizeof(store->leaderless_reason),
                   "no connection to %s; a majority of the members must run", members);
    status->leaderless_reason = store->leaderless_reason;
}

static bool node_metrics(struct backend *backend, struct host_metrics *ret_metrics)
{
    void *store = list_owner(backend, struct kv_backend, base)->node.context;

    if (store != NULL)
        host_metrics(host_of(store), ret_metrics);
    return store != NULL;
}

void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules)
{
    const struct kv_node_port node = {.context = store,
                                      .self = host_self(host),
                                      .status = host_latest_status(host),
                                      .engine = node_engine,
                                      .roster = node_roster,
                                      .progress = node_progress,
                                      .not_taken = node_not_taken,
                                      .describe = node_describe};

    store->host = host;
    store->backend.apply = store->failpoints != NULL ? apply_with_harm : NULL;
    kv_backend_attach(&store->backend, &node, etcd, rules);
}

/* ---- opening ---- */

int host_store_init(struct host_store *store, const char *data_dir, struct member_memory *memory)
{
    const struct kv_store_port port = {store, open_files, slab_files_is_empty, slab_files_close};
    int error;

    *store = (struct host_store){.data_dir = data_dir};
    error = kv_backend_init(&store->backend, &port, memory);
    store->backend.base.metrics = node_metrics;
    store->backend.apply = apply_in_replay;
    return error;
}

int host_store_load_base(struct host_store *store, char *error_text)
{
    struct kv_stores *stores = &store->backend.stores;
    struct kv_slab_file_port files;
    struct kv_options options;
    int error;

    host_store_options(store, &files, &options);
    kv_free(stores->kv);
    stores->kv = NULL;
    error = snapshot_base_load(store->data_dir, &options, stores->logger, &stores->kv, error_text);
    if (error == 0)
        kv_begin_cluster(stores->kv, 0);
    return error;
}
