/* SPDX-License-Identifier: MIT */
/* disk_watch.c -- see disk_watch.h. */
#include "disk_watch.h"

#include <inttypes.h>

#include "arithmetic.h"
#include "data_files.h"
#include "kv_files.h"
#include "memory_budget.h"
#include "slab_folder.h"

#define MS_NS UINT64_C(1000000)
#define LOOK_BYTES (UINT64_C(1) << 20) /* of applied commands between two looks, at most */
#define LOOK_MS 200u
#define WAITING_LOOK_MS 10u /* while writes wait for the next look */
#define RETRY_NS (1000 * MS_NS)

static uint64_t look_interval_ms(const struct disk_watch *watch)
{
    return watch->guard.lacks_headroom && !watch->guard.is_low ? WAITING_LOOK_MS : LOOK_MS;
}

/* An idle member with room does not ask, because a network file system may keep the loop waiting. */
static bool look_is_due(const struct disk_watch *watch, uint64_t applied_bytes,
                        uint64_t grown_bytes, uint64_t now_ns)
{
    if (!watch->has_looked || applied_bytes - watch->applied_bytes >= LOOK_BYTES)
        return true;
    return now_ns - watch->looked_ns >= look_interval_ms(watch) * MS_NS &&
           (watch->is_tight || applied_bytes != watch->applied_bytes ||
            grown_bytes != watch->grown_bytes);
}

static void log_change(const struct disk_watch *watch, const struct disk_facts *facts,
                       const struct logger *logger)
{
    bool is_journals = facts->journal_room < facts->room;
    const char *path = is_journals ? watch->journal_dir : watch->data_dir;

    if (watch->guard.is_low)
        log_warn(logger, "disk_low",
                 "path=%s free_bytes=%" PRIu64
                 " effect=\"this member refuses writes that add data\""
                 " hint=\"free space on the disk, or delete keys and compact\"",
                 path, min_u64(facts->room, facts->journal_room));
    else
        log_info(logger, "disk_has_room", "path=%s", path);
}

static void look(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                 const struct kv_stats *stats)
{
    struct slab_folder *folder = backend->stores.port.folder;
    uint64_t room = data_files_space(watch->data_dir).free_bytes;
    const struct disk_facts facts = {
        .room = room,
        .journal_room = watch->journal_dir != NULL ? data_files_space(watch->journal_dir).free_bytes
                                                   : room,
        .segment = host_segment_bytes(host),
        .grown = watch->grown_bytes,
        .unfiled = kv_files_checkpoint_bytes(stats) + backend->base.memory->other_bytes -
                   backend->quota.register_bytes,
        .repeated = backend->quota.register_bytes,
        .largest_file = folder->largest_bytes};
    struct disk_orders orders = disk_guard_judge(&watch->guard, &facts, watch->looked_ns);

    if (backend->quota.is_disk_low != watch->guard.is_low)
        log_change(watch, &facts, backend->stores.logger);
    backend->quota.is_disk_low = watch->guard.is_low;
    backend->undecided.bytes_max = orders.undecided_bytes;
    watch->is_tight = folder->is_tight = orders.is_tight;
    folder->rewrite_bytes_max = orders.rewrite_bytes;
    folder->wants_list |= orders.wants_checkpoint;
    if (orders.trims_journal)
        host_trim_journal(host);
    if (orders.is_tight && watch->looked_ns - watch->retried_ns >= RETRY_NS) {
        watch->retried_ns = watch->looked_ns;
        kv_retry_files(backend->stores.kv);
    }
}

uint64_t disk_watch_turn(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                         const struct kv_stats *stats, uint64_t now_ns)
{
    uint64_t applied_bytes = backend->stores.applied_bytes + backend->stores.taken_bytes;
    uint64_t grown_bytes = host_grown_bytes(host);

    if (look_is_due(watch, applied_bytes, grown_bytes, now_ns)) {
        watch->has_looked = true;
        watch->looked_ns = now_ns;
        watch->applied_bytes = applied_bytes;
        watch->grown_bytes = grown_bytes;
        look(watch, backend, host, stats);
    }
    return watch->is_tight ? look_interval_ms(watch) : TASKS_NEVER;
}
