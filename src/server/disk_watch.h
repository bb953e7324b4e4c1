/* SPDX-License-Identifier: MIT */
/* disk_watch.h -- measures the disks of a real member for its guard (disk_guard.h), and carries out the guard's orders. */
#ifndef DECREE_SERVER_DISK_WATCH_H
#define DECREE_SERVER_DISK_WATCH_H

#include "disk_guard.h"
#include "host.h"
#include "kv_backend.h"

struct disk_watch { /* the owner sets the folders, which are borrowed; the rest begins as zero */
    const char *data_dir;
    const char *journal_dir; /* NULL: the journal is in data_dir */
    struct disk_guard guard;
    bool has_looked, is_tight;
    uint64_t looked_ns, applied_bytes, grown_bytes; /* as of the last look at the disks */
    uint64_t retried_ns; /* when the store last looked for files to rewrite */
};

/* After each turn. Returns the milliseconds until it needs the next one, or TASKS_NEVER. */
uint64_t disk_watch_turn(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                         const struct kv_stats *stats, uint64_t now_ns);

#endif
