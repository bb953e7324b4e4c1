/* SPDX-License-Identifier: MIT */
/* host_store.c -- connects a real member's store to its node, its slab files and its memory; see
 * host_store.h. */
#include "host_store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

#include "arithmetic.h"
#include "data_files.h"
#include "engine_machine.h"
#include "host_metrics.h"
#include "kv_files.h"
#include "kv_repair.h"
#include "os.h"
#include "random_seed.h"
#include "shown.h"
#include "snapshot_file.h"
#include "start.h"
#include "sudden_end.h"
#include "time_units.h"

#define MIB (UINT64_C(1) << 20)
/* Up to this many bytes of slabs stay in memory before they are written to files. A restart
 * usually replays less than this from the journal, so it need not write any slab file. */
#define HELD_BYTES_MAX (96 * MIB)
/* These four limits go into struct slab_limits; slab_folder.h explains them. */
#define SLAB_BYTES_MAX (512 * MIB)
#define FILE_BYTES_MAX (64 * MIB)
#define SMALL_BYTES (4 * MIB)
#define SLACK_BYTES (32 * MIB)
#define WARN_OF_LOSS_NS (30 * SECOND_NS)
#define KIND_BYTES 32u /* room for the name of a file system */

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

struct kv_options host_store_options(struct host_store *store)
{
    return (struct kv_options){.context = store->backend.base.memory,
                               .resize = resize_in_store,
                               .out_of_memory = out_of_memory,
                               .folder = &store->folder,
                               .seed = random_seed()};
}

static struct kv_options options_of_store(void *context)
{
    return host_store_options(context);
}

/* Finds the nearest existing ancestor of the folder. A new member's folder is created there
 * later. */
static void find_existing(const char *folder, char ret_path[static SLAB_FILES_PATH_BYTES])
{
    char *slash;

    (void)snprintf(ret_path, SLAB_FILES_PATH_BYTES, "%s%s", folder[0] == '/' ? "" : "./", folder);
    while (access(ret_path, F_OK) != 0 && errno == ENOENT &&
           (slash = strrchr(ret_path, '/')) != NULL)
        *slash = '\0';
    if (ret_path[0] == '\0')
        (void)snprintf(ret_path, SLAB_FILES_PATH_BYTES, "/");
}

static uint64_t file_bytes_for(const char *folder)
{
    char existing[SLAB_FILES_PATH_BYTES];

    find_existing(folder, existing);
    return disk_guard_file_bytes(data_files_space(existing).bytes);
}

/* Returns true if punching a hole into a file frees no space on the directory's file system.
 * That is so with copy-on-write: btrfs frees an extent, which may be a whole file, only when no
 * part of it is used. The name of the file system is checked first, because the general test for
 * copy-on-write needs a new file, and so fails on a full disk. */
static bool holes_free_nothing(const char *folder)
{
    char existing[SLAB_FILES_PATH_BYTES], kind[KIND_BYTES];

    find_existing(folder, existing);
    (void)os_direct_is_durable(existing, kind, sizeof(kind));
    return strcmp(kind, "btrfs") == 0 || slab_files_are_copied_on_write(existing);
}

/* Derives the limits for slabs from the memory budget. A temporary store may use the whole
 * budget for slabs, so it keeps more of them in memory than a member's store does. */
static struct slab_limits store_limits(const struct memory_budget *budget, const char *data_dir,
                                       enum host_store_use use)
{
    uint64_t most = use == HOST_STORE_SERVES ? min_u64(budget->slabs, SLAB_BYTES_MAX)
                                             : budget->slabs;

    return (struct slab_limits){
        .held = use == HOST_STORE_SERVES ? min_u64(most / 2, HELD_BYTES_MAX) : most - most / 4,
        .most = most,
        .file = min_u64(min_u64(most / 3, FILE_BYTES_MAX), file_bytes_for(data_dir)),
        .small = SMALL_BYTES,
        .slack = SLACK_BYTES,
        .block = SLAB_FILES_BLOCK_BYTES};
}

/* Has the store write missing slab files again, from their mappings. During a loss, it keeps
 * telling the operator what to do. */
static void follow_needed_files(struct host_store *store, uint64_t now_ns)
{
    unsigned alarms = atomic_load(&store->needed_files->alarms);
    const char *loss = host_lost_file(store->host);
    struct slab_file *file = NULL;

    store->backend.base.has_lost_file = loss != NULL;
    if (loss == NULL)
        store->warn_of_loss_ns = 0;
    if (loss != NULL && now_ns >= store->warn_of_loss_ns) {
        store->warn_of_loss_ns = now_ns + WARN_OF_LOSS_NS;
        log_error(store->backend.stores.logger, "file_lost",
                  "reason=\"%s\" effect=\"this member votes no more\" hint=\"" LOST_FILE_ADVICE
                  "\"",
                  loss);
    }
    if (loss != NULL || alarms == store->seen_alarms)
        return;
    store->seen_alarms = alarms;
    while ((file = slab_folder_next(&store->folder, file)) != NULL) {
        if (!slab_files_miss(store->files, file->number))
            continue;
        slab_folder_note_flaw(&store->folder, file, SLAB_MISSING);
        store->folder.wants_list |= file->store == NULL;
    }
    kv_retry_files(store->backend.stores.kv);
}

uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns)
{
    struct kv_stores *stores = &store->backend.stores;
    struct member_memory *memory = store->backend.base.memory;
    bool is_burst = burst_goes_on(&store->burst, stores->applied_bytes + stores->taken_bytes,
                                  now_ns);
    uint64_t wait_ms = TASKS_NEVER;
    struct kv_stats stats;

    slab_files_set_calm(store->files, !is_burst);
    if (stores->applied_bytes != store->noted_bytes)
        slab_files_note_write(store->files);
    if (stores->taken_bytes != store->noted_taken_bytes)
        slab_files_note_load(store->files);
    store->noted_bytes = stores->applied_bytes;
    store->noted_taken_bytes = stores->taken_bytes;
    kv_stats(stores->kv, &stats);
    member_memory_follow(memory, &stats);
    if (store->backend.node.context != NULL)
        follow_needed_files(store, now_ns);
    if (store->backend.node.context != NULL && host_lost_file(store->host) == NULL)
        wait_ms = disk_watch_turn(&store->watch, &store->backend, store->host, &stats, now_ns);
    return is_burst ? min_u64(BURST_CHECK_NS / MS_NS, wait_ms) : wait_ms;
}

/* ---- commands ---- */

/* Flips a bit in the value of a change, for a failpoint. That is possible because the newest
 * records are in memory, and not in a read-only mapping. */
static bool flip_value(void *, const struct kv_change *change)
{
    if (change->pair.value.size > 0)
        *(uint8_t *)(uintptr_t)change->pair.value.data ^= 1;
    return false;
}

/* Applies a command with the fault that a failpoint has planned. A command is skipped by
 * applying only its first byte, which names its machine and has no effect. */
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

/* Applies a command while the journal is replayed. If memory is short, it first frees compacted
 * history, which the loop would otherwise do, but the loop is not running yet. That is safe
 * because no watch is open yet that would need this history. */
static void apply_in_replay(struct kv_backend *backend, const uint8_t *data, uint32_t size)
{
    const struct member_memory *memory = backend->base.memory;

    if (spill_heap_memory_bytes(memory->stores) > memory->budget.slabs)
        while (!kv_is_tidy(backend->stores.kv) &&
               (kv_tidy(backend->stores.kv) || kv_waits(backend->stores.kv))) {}
    kv_apply(backend->stores.kv, data, size, &backend->result);
}

static void stop_for_build(const char *error_text)
{
    sudden_end(EX_CONFIG, "%s", error_text);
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

static uint64_t node_term(void *context)
{
    return host_term(host_of(context));
}

static const struct roster *node_roster(void *context)
{
    return host_roster(host_of(context));
}

static struct engine_progress node_progress(void *context, decree_node_id member)
{
    return host_progress(host_of(context), member);
}

static uint64_t node_proposal_bytes(void *context)
{
    return host_proposal_bytes(host_of(context));
}

static void node_not_taken(void *context)
{
    host_not_taken(host_of(context));
}

/* A copy of a member cannot know that it is one, because the peers' answers go to the original. */
static void node_explain_leaderless(struct host_store *store, struct backend_status *status)
{
    char absent[HOST_STORE_REASON_BYTES / 5], silent[HOST_STORE_REASON_BYTES / 5];
    char *reason = store->leaderless_reason;
    size_t used = 0;

    if (host_progress(store->host, host_self(store->host)).is_founding) {
        status->leaderless_reason = status->trouble; /* It names the missing founders. */
        return;
    }
    host_missing_members(store->host, false, absent, sizeof(absent));
    host_missing_members(store->host, true, silent, sizeof(silent));
    status->is_unanswered = silent[0] != '\0';
    if (absent[0] != '\0')
        used = (size_t)snprintf(reason, HOST_STORE_REASON_BYTES,
                                "no connection to %s; a majority of the members must run", absent);
    if (status->is_unanswered)
        (void)snprintf(reason + used, HOST_STORE_REASON_BYTES - used,
                       "%sconnected to %s, but nothing comes back: " UNANSWERED_CAUSES
                       "; see the logs there",
                       used > 0 ? "; " : "", silent);
    if (used > 0 || status->is_unanswered)
        status->leaderless_reason = reason;
}

/* A log that stands still also makes writes wait in the store's services, so its reason comes first. */
static enum write_reason node_write_reason(const struct host_store *store)
{
    enum write_reason reason = host_write_reason(store->host);

    return reason != WRITE_ADMITTED
               ? reason
               : write_tally_lasting(&store->backend.writes,
                                     tasks_now_ms(etcd_tasks(store->backend.etcd)));
}

/* Fills in the node's part of the status, with the texts that explain a problem or a missing
 * leader. */
static void node_describe(void *context, struct backend_status *status)
{
    struct host_store *store = context;

    host_disk_bytes(store->host, &status->journal_bytes, &status->checkpoint_bytes);
    status->is_disk_low = store->backend.quota.is_disk_low;
    status->is_disk_full = host_disk_is_full(store->host) || store->watch.pressure.is_on;
    status->trouble = host_trouble(store->host);
    status->write_reason = node_write_reason(store);
    if ((status->lost_file = host_lost_file(store->host)) != NULL) {
        status->leader_id = 0;
        status->expects_leader = false;
        status->leaderless_reason = "this member votes no more; see file_lost in its log";
        return;
    }
    if (status->trouble == NULL && status->is_disk_full)
        status->trouble =
            "the disk has no room for the cluster's data; see disk_too_small in the log";
    if (host_catching_up(store->host, store->catching_up, sizeof(store->catching_up)))
        status->catching_up = store->catching_up;
    if (status->trouble == NULL)
        status->trouble = status->catching_up;
    if (status->leader_id != 0 && host_progress(store->host, host_self(store->host)).is_stalled)
        status->stall =
            host_comparison(store->host).is_contradicted
                ? "commands are not being decided, and the states of the members differ; see `decree diagnose`"
                : "commands are not being decided, although a leader is known; check the "
                  "disks of the members, and the links between them";
    if (status->trouble == NULL)
        status->trouble = status->stall;
    if (host_latest_status(store->host)->leader == 0)
        node_explain_leaderless(store, status);
}

static bool node_metrics(struct backend *backend, struct host_metrics *ret_metrics)
{
    const struct host_store *store = list_owner(backend, struct kv_backend, base)->node.context;

    if (store == NULL)
        return false;
    host_metrics(store->host, ret_metrics);
    ret_metrics->write_reason = node_write_reason(store);
    for (int reason = 0; reason < WRITE_REASONS; reason++)
        ret_metrics->engine.writes.counts[reason] += store->backend.writes.counts[reason];
    return true;
}

void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules)
{
    const struct kv_node_port node = {.context = store,
                                      .self = host_self(host),
                                      .status = host_latest_status(host),
                                      .engine = node_engine,
                                      .roster = node_roster,
                                      .term = node_term,
                                      .progress = node_progress,
                                      .not_taken = node_not_taken,
                                      .proposal_bytes = node_proposal_bytes,
                                      .describe = node_describe};

    os_trim_heap(); /* return the memory that the start used for sorting keys */
    store->host = host;
    store->folder.must_sweep |= store->sweeps_later;
    store->backend.apply = store->failpoints != NULL ? apply_with_harm : NULL;
    kv_backend_attach(&store->backend, &node, etcd, rules);
}

/* ---- opening ---- */

static void show_key(struct kv_bytes key, char ret_text[static SLAB_FILES_KEY_BYTES])
{
    (void)snprintf(ret_text, SLAB_FILES_KEY_BYTES, "%s", shown_bytes(key.data, key.size).text);
}

int host_store_init(struct host_store *store, const char *data_dir, struct member_memory *memory,
                    enum host_store_use use)
{
    const struct kv_store_port port = {store, options_of_store, &store->folder, stop_for_build};
    const struct slab_files_options files = {data_dir,
                                             memory->logger,
                                             memory->budget.cached,
                                             use == HOST_STORE_IS_SCRATCH,
                                             show_key,
                                             holes_free_nothing(data_dir),
                                             &store->folder.damaged_reads};
    const struct slab_limits limits = store_limits(&memory->budget, data_dir, use);
    struct slab_disk disk;
    int error;

    *store = (struct host_store){.data_dir = data_dir};
    error = slab_files_open(&store->files, &files, &disk);
    if (error != 0)
        return error;
    slab_folder_init(&store->folder, &disk, &limits, random_seed());
    store->folder.lacks_holes = files.holes_free_nothing;
    store->folder.must_sweep = use == HOST_STORE_SERVES;
    error = kv_backend_init(&store->backend, &port, memory);
    store->backend.base.metrics = node_metrics;
    store->backend.apply = apply_in_replay;
    return error;
}

/* If the slab files are to be deleted, this first locks the data directory again. The journal
 * has already released its lock, so another process may be using the files by now. */
void host_store_release(struct host_store *store)
{
    int lock = -1;

    if (store->files == NULL)
        return;
    store->folder.is_given_up = store->gives_up && slab_files_lock(store->files, &lock) == 0;
    disk_watch_release(&store->watch);
    slab_files_cancel(store->files);
    kv_backend_release(&store->backend);
    slab_folder_release(&store->folder);
    if (store->folder.is_given_up)
        close(lock);
    slab_files_close(store->files);
    file_watch_free(store->needed_files);
    store->files = NULL;
}

/* This locks the data directory while it loads, because writing the first new slab file deletes
 * the slab files of earlier starts. The journal takes its own lock only later. */
int host_store_load_base(struct host_store *store, char *error_text)
{
    struct kv_stores *stores = &store->backend.stores;
    const struct kv_options options = host_store_options(store);
    int lock, error = slab_files_lock(store->files, &lock);

    if (error == EWOULDBLOCK)
        return sentence_fail(error_text, DECREE_LOCKED, "%.500s is in use by another process",
                             store->data_dir);
    if (error != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot lock %.500s: %s", store->data_dir,
                             strerror(error));
    kv_free(stores->kv);
    stores->kv = NULL;
    error = snapshot_base_load(store->data_dir, &options, stores->logger, &stores->kv, error_text);
    close(lock);
    if (error != 0)
        return error;
    kv_begin_cluster(stores->kv, 0);
    store->folder.wants_list = slab_folder_next(&store->folder, NULL) != NULL ||
                               store->folder.next_number != store->folder.first_number;
    return 0;
}

uint64_t host_store_segment_bytes_max(const struct host_store *store)
{
    const char *journal_dir = store->watch.journal_dir;

    return file_bytes_for(journal_dir != NULL ? journal_dir : store->data_dir);
}

static int enter_origin(const char *origin)
{
    return chdir(origin) == 0 ? 0 : -errno;
}

int host_store_use_disks(struct host_store *store, struct fs *fs, const char *journal_dir,
                         char *error_text)
{
    char folder[SLAB_FILES_PATH_BYTES], kind[KIND_BYTES];
    int error = disk_watch_init(&store->watch, store->data_dir, journal_dir);

    if (error != 0)
        return sentence_fail(error_text, error, HOST_STORE_NO_ROOM);
    if ((store->needed_files = file_watch_new(fs != NULL ? fs : fs_system())) == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    store->needed_files->waits = true;
    store->needed_files->enter = enter_origin;
    if (store->data_dir[0] != '/' || (journal_dir != NULL && journal_dir[0] != '/'))
        store->needed_files->origin = getcwd(store->origin, sizeof(store->origin));
    if (journal_dir != NULL)
        file_watch_add(store->needed_files, journal_dir, LOCK_NAME, FILE_LOCK);
    slab_files_watch(store->files, store->needed_files);
    find_existing(store->data_dir, folder);
    error = slab_files_try_mapping(folder);
    if (error == 0)
        return 0;
    if (error == ENOMEM)
        return sentence_fail(error_text, DECREE_NOMEM,
                             "cannot map a file in %.400s: %s; free memory, or raise the limit of "
                             "the address space (`ulimit -v`) or vm.max_map_count",
                             store->data_dir, strerror(error));
    (void)os_direct_is_durable(folder, kind, sizeof(kind));
    return sentence_fail(error_text, DECREE_IO,
                         "the file system of %.400s (%s) cannot map files into memory: %s; "
                         "choose a folder on another file system with --data",
                         store->data_dir, kind, strerror(error));
}

static bool is_known_to_be_alone(const char *data_dir)
{
    struct store_error ignored;
    struct member_metadata metadata;

    return start_read_metadata(fs_system(), data_dir, &metadata, &ignored) == 0 &&
           metadata.roster.count == 1 && !start_roster_is_guess(&metadata.roster);
}

/* Ends the load of a checkpoint. It refuses the checkpoint if the store is incomplete and the
 * member has no peer to repair it from. The refusal comes early enough that the start has not
 * changed the journal yet. */
static int load_end_or_refuse(void *context, void *load, bool accept)
{
    struct host_store *store = list_owner(context, struct host_store, backend);
    int error = kv_backend_machine(context).load_end(context, load, accept);

    if (error != 0 || !accept || store->host != NULL || kv_is_complete(store->backend.stores.kv) ||
        !is_known_to_be_alone(store->data_dir))
        return error;
    store->has_refused = true;
    return DECREE_CORRUPT;
}

static const struct decree_value *voted_write(const struct engine *engine, decree_slot slot)
{
    const struct decree_value *value = engine_voted_command(engine, slot);

    return value != NULL && value->size > 0 && value->data[0] == COMMAND_MACHINE_KV ? value : NULL;
}

static bool votes_may_need_damage(const struct kv *kv, const struct engine *engine,
                                  decree_slot last)
{
    for (decree_slot slot = engine_applied(engine) + 1; slot <= last; slot++) {
        const struct decree_value *value = voted_write(engine, slot);
        struct command command;

        if (value != NULL && command_decode(value->data, value->size, &command) &&
            kv_files_decoded_meets_damage(kv, &command))
            return true;
    }
    return false;
}

/* A member without peers will decide every command that it has voted for. To learn whether any of
 * these commands needs a damaged value, this function must apply them in order, because an earlier
 * command may overwrite that value. */
int host_store_try_votes(struct host_store *store, const struct engine *engine)
{
    struct kv_backend *backend = &store->backend;
    struct decree_status status;

    if (!kv_is_complete(backend->stores.kv) || !is_known_to_be_alone(store->data_dir))
        return 0;
    if (backend->repair_schedule.is_held)
        kv_backend_stop_at_value(backend);
    engine_status(engine, &status);
    if (!votes_may_need_damage(backend->stores.kv, engine, status.accepted))
        return 0;
    for (decree_slot slot = engine_applied(engine) + 1; slot <= status.accepted; slot++) {
        const struct decree_value *value = voted_write(engine, slot);

        if (value == NULL)
            continue;
        kv_apply(backend->stores.kv, value->data, value->size, &backend->result);
        if (backend->result.error == KV_DAMAGED)
            kv_backend_stop_at_value(backend);
    }
    store->is_used_up = true;
    return DECREE_CLOSED;
}

struct decree_machine host_store_machine(struct host_store *store, bool accepts_damage)
{
    struct decree_machine machine = kv_backend_machine(&store->backend);

    if (!accepts_damage)
        machine.load_end = load_end_or_refuse;
    return machine;
}

/* Explains the store's first damage in error_text, and returns its error. Returns `otherwise` if
 * there is no damage. */
static int explain_incomplete(const struct host_store *store, int otherwise, char *error_text)
{
    char path[SLAB_FILES_PATH_BYTES];
    struct kv_damage damage;

    if (!kv_damage_next(store->backend.stores.kv, 0, &damage))
        return otherwise;
    slab_files_path(store->files, damage.file, path);
    if (damage.read_error != 0)
        return sentence_fail(
            error_text, DECREE_IO,
            "the disk cannot read the slab file %.400s: %s; check the disk, and start again", path,
            strerror(damage.read_error));
    return sentence_fail(
        error_text, DECREE_CORRUPT,
        "%.400s is %s, and no other member has its keys; "
        "put back a copy of this file, or restore a snapshot. To give up the damaged records, and get a "
        "list of them, start once with --accept-damaged-values",
        path, access(path, F_OK) == 0 ? "damaged" : "missing");
}

int host_store_explain(const struct host_store *store, int error, char *error_text)
{
    const struct unclaimed_file *file = &store->folder.unclaimed;
    char path[SLAB_FILES_PATH_BYTES];

    if (file->error <= 0)
        return store->has_refused ? explain_incomplete(store, error, error_text) : error;
    slab_files_path(store->files, file->number, path);
    return sentence_fail(error_text, file->error == ENOMEM ? DECREE_NOMEM : DECREE_IO,
                         "cannot open or map the slab file %.400s: %s; remove the cause, and start "
                         "again",
                         path, strerror(file->error));
}

int host_store_check(const struct host_store *store, char *error_text)
{
    if (kv_is_complete(store->backend.stores.kv) || host_roster(store->host)->count > 1)
        return 0;
    return explain_incomplete(store, 0, error_text);
}
