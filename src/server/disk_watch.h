/* SPDX-License-Identifier: MIT */
/* disk_watch.h -- measures the disks of a real member for its guard (disk_guard.h), and carries out the guard's orders.
 *
 * A look at the disks has two steps, because threads measure (space_meter.h). The first notes what the member still has to
 * write, and asks the meters. The second judges when they have answered. Bytes that are written between the steps
 * may count twice. That is safe, because the member then assumes less room than it has.
 */
#ifndef DECREE_SERVER_DISK_WATCH_H
#define DECREE_SERVER_DISK_WATCH_H

#include "disk_guard.h"
#include "host.h"
#include "kv_backend.h"
#include "space_meter.h"

struct disk_watch {
    const char *data_dir;
    const char *journal_dir; /* NULL: the journal is in data_dir */
    struct space_meter *data_meter, *journal_meter;
    struct disk_guard guard;
    struct disk_orders orders;       /* of the last look that has ended */
    uint64_t judged_bytes;           /* The member had taken in so many when that look began. */
    uint64_t retried_ns;             /* when the store last looked for files to rewrite */
    struct {                         /* the last sample of the store's keys */
        uint64_t tombstone_bytes;    /* for each key; 0: there is no sample */
        uint64_t keys, intake_bytes; /* when it was taken */
    } sample;
    struct { /* the last look that has begun */
        bool is_open;
        uint64_t began_ns; /* 0: there is none */
        uint64_t intake_bytes, admitted_bytes;
        struct disk_facts facts;
    } look;
    struct { /* belongs to the thread of the data meter while a look is open */
        bool is_known, exists;
        int error; /* of the last change */
    } spare;
    int logged_spare_error;
    struct engine_shortage shortage; /* as of the last turn */
};

/* Borrows the folders until disk_watch_release(), which is needed after an error too. Errors: NOMEM. */
int disk_watch_init(struct disk_watch *watch, const char *data_dir, const char *journal_dir);

/* It also accepts a watch that is all zero. */
void disk_watch_release(struct disk_watch *watch);

/* After each turn. Returns the milliseconds until it needs the next one, or TASKS_NEVER. */
uint64_t disk_watch_turn(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                         const struct kv_stats *stats, uint64_t now_ns);

#endif
