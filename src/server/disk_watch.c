/* SPDX-License-Identifier: MIT */
/* disk_watch.c -- measures a member's free disk space, and acts on it; see disk_watch.h. */
#include "disk_watch.h"

#include <inttypes.h>
#include <string.h>

#include "arithmetic.h"
#include "kv_files.h"
#include "memory_budget.h"
#include "slab_folder.h"
#include "spare_file.h"
#include "time_units.h"

/* The disks are measured again when the member has received LOOK_BYTES since the last measurement.
 * If it has received only a smaller amount, they are measured after LOOK_MS. */
#define LOOK_BYTES (UINT64_C(1) << 20)
#define LOOK_MS 200u

/* While writes wait for room, the disks are measured more often. */
#define WAITING_LOOK_MS 10u

/* The measuring threads do not wake the loop, so it polls for their result at this interval. */
#define ANSWER_MS 2u

/* While disk space is short, the store looks at this interval for slab files to rewrite. */
#define RETRY_NS (1000 * MS_NS)

/* The disk must keep room for the tombstones that deleting all keys would write. Their size is
 * normally estimated from a sample of keys. The sample is skipped if the disk has ample room: twice
 * the tombstones' largest possible size, plus AMPLE_BYTES. */
#define AMPLE_BYTES (UINT64_C(1) << 30)

/* The average size of a tombstone is estimated again when 1/32 of the store may have changed. */
#define SAMPLE_PART 32u

/* This advice is part of the warning about a low disk. It is worded with "if", because deleting
 * keys does not help when other files have filled the disk. */
#define OWN_DATA_HINT "; if decree's own data fill it, you can instead delete keys "

int disk_watch_init(struct disk_watch *watch, const char *data_dir, const char *journal_dir)
{
    *watch = (struct disk_watch){
        .data_dir = data_dir,
        .journal_dir = journal_dir,
        .data_meter = space_meter_start(data_dir, SPACE_METER_IS_ASKED),
        .journal_meter = space_meter_start(journal_dir, SPACE_METER_IS_ASKED)};
    return watch->data_meter == NULL || (journal_dir != NULL && watch->journal_meter == NULL)
               ? DECREE_NOMEM
               : 0;
}

void disk_watch_release(struct disk_watch *watch)
{
    space_meter_free(watch->data_meter);
    space_meter_free(watch->journal_meter);
    *watch = (struct disk_watch){.data_dir = NULL};
}

/* Returns how many bytes the member has received since its start, counting only data that takes
 * space on the disk. */
static uint64_t intake_bytes(const struct kv_backend *backend)
{
    return backend->stores.applied_bytes + backend->stores.taken_bytes +
           backend->register_set_bytes;
}

static uint64_t look_interval_ms(const struct disk_watch *watch)
{
    bool do_writes_wait = watch->guard.lacks_headroom && !watch->guard.is_low;
    bool do_peers_wait = watch->orders.refuses_peers ||
                         (watch->pressure.is_paused && !watch->pressure.is_on &&
                          !watch->guard.is_low);

    return do_writes_wait || do_peers_wait ? WAITING_LOOK_MS : LOOK_MS;
}

static bool spare_file_is_settled(const struct disk_watch *watch)
{
    return watch->spare.is_known && watch->spare.exists == watch->orders.wants_spare_file;
}

static bool look_is_due(const struct disk_watch *watch, uint64_t intake, uint64_t grown,
                        uint64_t now_ns)
{
    uint64_t unseen = intake - watch->look.intake_bytes;

    if (watch->look.began_ns == 0 || unseen > min_u64(LOOK_BYTES, watch->orders.unseen_bytes))
        return true;
    if (!spare_file_is_settled(watch) && watch->spare.error == 0)
        return true;
    return now_ns - watch->look.began_ns >= look_interval_ms(watch) * MS_NS &&
           (watch->orders.is_tight || watch->pressure.is_paused || unseen > 0 ||
            grown != watch->look.facts.grown);
}

/* Toggles the file `spare` (spare_file.h): creates it if it is missing, and removes it if it
 * exists. The first call only finds out whether an earlier start has left the file. This runs on
 * the thread that measures the data directory. */
static void tend_spare_file(void *context)
{
    struct disk_watch *watch = context;

    if (!watch->spare.is_known) {
        watch->spare.exists = spare_file_exists(watch->data_dir, DISK_GUARD_SPARE_FILE_BYTES);
        watch->spare.is_known = true;
        return;
    }
    watch->spare.error = watch->spare.exists
                             ? spare_file_remove(watch->data_dir)
                             : spare_file_make(watch->data_dir, DISK_GUARD_SPARE_FILE_BYTES);
    if (watch->spare.error == 0)
        watch->spare.exists = !watch->spare.exists;
}

static void begin_look(struct disk_watch *watch, const struct kv_backend *backend,
                       const struct host *host, const struct kv_stats *stats, uint64_t now_ns)
{
    struct journal_growth growth = host_journal_growth(host);
    const struct slab_folder *folder = backend->stores.port.folder;
    uint64_t register_bytes = backend->quota.register_bytes;

    watch->look.is_open = true;
    watch->look.began_ns = now_ns;
    watch->look.intake_bytes = intake_bytes(backend);
    watch->look.admitted_bytes = watch->pressure.admitted_bytes;
    watch->look.facts = (struct disk_facts){.is_journal_apart = watch->journal_dir != NULL,
                                            .segment = host_segment_bytes(host),
                                            .grown = growth.grown_bytes,
                                            .unwritten = growth.unsynced_bytes,
                                            .unfiled = kv_files_checkpoint_bytes(stats) +
                                                       backend->base.memory->other_bytes -
                                                       register_bytes,
                                            .repeated = register_bytes,
                                            .largest_file = folder->largest_bytes,
                                            .freeable = folder->freeable_bytes,
                                            .voted = watch->pressure.voted_bytes,
                                            .filed = folder->has_lists ? folder->disk_bytes : 0,
                                            .missing = folder->missing_bytes};
    space_meter_ask_after(watch->data_meter, spare_file_is_settled(watch) ? NULL : tend_spare_file,
                          watch);
    space_meter_ask(watch->journal_meter);
}

/* Returns the free bytes that the meter has found. A file system that reports no size counts as
 * unlimited. */
static uint64_t room_of(struct space_meter *meter)
{
    uint64_t bytes, free_bytes;

    return space_meter_read(meter, &bytes, &free_bytes) ? free_bytes : UINT64_MAX;
}

/* Logs that the disk has become low, or has recovered. If the disk is full, the hint does not
 * suggest deleting keys, because the journal could not take the deletion. */
static void log_change(const struct disk_watch *watch, bool is_full, const struct logger *logger)
{
    const struct disk_facts *facts = &watch->look.facts;
    bool is_journals = facts->journal_room < facts->room;
    const char *path = is_journals ? watch->journal_dir : watch->data_dir;

    if (watch->guard.is_low)
        log_warn(logger, "disk_low",
                 "path=%s free_bytes=%" PRIu64
                 " effect=\"this member refuses writes that add data\""
                 " hint=\"free space on the disk%s\"",
                 path, min_u64(facts->room, facts->journal_room),
                 is_full ? "" : OWN_DATA_HINT "and compact with `decree compact --all`");
    else
        log_info(logger, "disk_has_room", "path=%s", path);
}

static void carry_out_orders(struct disk_watch *watch, struct kv_backend *backend,
                             struct host *host, uint64_t now_ns)
{
    struct slab_folder *folder = backend->stores.port.folder;
    const struct disk_orders *orders = &watch->orders;

    if (backend->quota.is_disk_low != watch->guard.is_low)
        log_change(watch, host_disk_is_full(host), backend->stores.logger);
    backend->quota.is_disk_low = watch->guard.is_low;
    if (watch->spare.error != 0 && watch->spare.error != watch->logged_spare_error)
        log_warn(backend->stores.logger, "spare_file_failed",
                 "path=%s/" SPARE_FILE_NAME
                 " errno=%d reason=\"%s\" effect=\"if another program fills the disk, "
                 "deletions may free no space\"",
                 watch->data_dir, watch->spare.error, strerror(watch->spare.error));
    watch->logged_spare_error = watch->spare.error;
    folder->is_tight = orders->is_tight;
    folder->rewrite_bytes_max = orders->rewrite_bytes;
    folder->wants_list |= orders->wants_checkpoint;
    host_refuse_peers(host, orders->refuses_peers);
    host_note_room(host,
                   &(struct disk_room){.command_bytes = orders->peer_bytes,
                                       .beside_bytes = orders->beside_bytes,
                                       .instead_bytes = orders->instead_bytes,
                                       .whole_bytes = orders->whole_bytes,
                                       .is_tight = orders->is_tight,
                                       .is_stuck = host_disk_is_full(host)},
                   watch->look.admitted_bytes);
    if (orders->trims_journal)
        host_trim_journal(host);
    if (orders->is_tight && now_ns - watch->retried_ns >= RETRY_NS) {
        watch->retried_ns = now_ns;
        kv_retry_files(backend->stores.kv);
    }
}

static bool sample_is_stale(const struct disk_watch *watch, const struct kv_stats *stats)
{
    uint64_t keys = watch->sample.keys;

    return watch->sample.tombstone_bytes == 0 ||
           max_u64(keys, stats->keys) - min_u64(keys, stats->keys) > keys / SAMPLE_PART ||
           watch->look.intake_bytes - watch->sample.intake_bytes >
               stats->record_bytes / SAMPLE_PART;
}

/* Returns the bytes that the deletion of all keys would write. */
static uint64_t tombstone_bytes(struct disk_watch *watch, const struct kv *kv,
                                const struct kv_stats *stats)
{
    uint64_t bytes_max = kv_files_tombstone_bytes_max(stats);

    if (watch->look.facts.room > 2 * bytes_max + AMPLE_BYTES)
        return bytes_max;
    if (sample_is_stale(watch, stats)) {
        watch->sample.tombstone_bytes = kv_files_sample_tombstone_bytes(kv);
        watch->sample.keys = stats->keys;
        watch->sample.intake_bytes = watch->look.intake_bytes;
    }
    return min_u64(stats->keys * watch->sample.tombstone_bytes, bytes_max);
}

static void end_look(struct disk_watch *watch, const struct kv *kv, const struct kv_stats *stats,
                     uint64_t now_ns)
{
    struct disk_facts *facts = &watch->look.facts;

    facts->room = room_of(watch->data_meter);
    facts->journal_room = watch->journal_dir != NULL ? room_of(watch->journal_meter) : facts->room;
    facts->tombstones = tombstone_bytes(watch, kv, stats);
    facts->has_spare_file = watch->spare.exists;
    watch->orders = disk_guard_judge(&watch->guard, facts, now_ns);
    watch->judged_bytes = watch->look.intake_bytes;
    watch->look.is_open = false;
}

static void follow_disk_pressure(struct disk_watch *watch, const struct host *host,
                                 const struct logger *logger)
{
    struct engine_disk_pressure pressure = host_shortage(host);

    if (pressure.is_on && !watch->pressure.is_on)
        log_warn(
            logger, "disk_too_small",
            "path=%s free_bytes=%" PRIu64
            " effect=\"this member takes no writes of its peers until their data fit its disk\""
            " hint=\"free space on the disk" OWN_DATA_HINT
            "and run `decree compact --all` at another member\"",
            watch->data_dir, watch->look.facts.room);
    watch->pressure = pressure;
}

uint64_t disk_watch_turn(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                         const struct kv_stats *stats, uint64_t now_ns)
{
    uint64_t intake = intake_bytes(backend);

    follow_disk_pressure(watch, host, backend->stores.logger);
    backend->base.is_out_of_room = watch->pressure.is_on;
    if (watch->look.is_open && !space_meter_is_busy(watch->data_meter) &&
        !space_meter_is_busy(watch->journal_meter)) {
        end_look(watch, backend->stores.kv, stats, now_ns);
        carry_out_orders(watch, backend, host, now_ns);
    }
    if (!watch->look.is_open &&
        look_is_due(watch, intake, host_journal_growth(host).grown_bytes, now_ns))
        begin_look(watch, backend, host, stats, now_ns);
    backend->undecided_bytes_max = intake - watch->judged_bytes > watch->orders.unseen_bytes
                                       ? 0
                                       : watch->orders.undecided_bytes;
    if (watch->look.is_open)
        return ANSWER_MS;
    return watch->orders.is_tight || watch->pressure.is_paused ? look_interval_ms(watch)
                                                               : TASKS_NEVER;
}
