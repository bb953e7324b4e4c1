/* SPDX-License-Identifier: MIT */
/* disk_watch.h -- measures a member's free disk space for disk_guard.h, and carries out the
 * guard's decisions.
 *
 * Other threads do the measuring (space_meter.h), so a measurement, or "look", has two steps.
 * The first step notes how many bytes the member still has to write, and asks the threads to
 * measure. The second step runs the guard when they have answered.
 *
 * Bytes that are written between the two steps may count twice, as still to write and as used
 * space. That is safe, because the member then only assumes less room than it has.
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
    struct disk_orders orders; /* the result of the last finished measurement */
    /* The number of bytes that the member had received when the last finished measurement began. */
    uint64_t judged_bytes;
    uint64_t retried_ns;          /* when the store last looked for files to rewrite */
    struct {                      /* the last estimate of what deleting all keys would write */
        uint64_t tombstone_bytes; /* the bytes for each key, or 0 without a sample */
        /* The number of keys, and the bytes received, at the time of the sample. */
        uint64_t keys, intake_bytes;
    } sample;
    struct { /* the last measurement that has begun */
        bool is_open;
        uint64_t began_ns; /* 0 before the first measurement */
        uint64_t intake_bytes, admitted_bytes;
        struct disk_facts facts;
    } look;
    /* The state of the file `spare`, which reserves room for a full disk (spare_file.h). While a
     * measurement is under way, only the thread that measures the data directory may use this. */
    struct {
        bool is_known, exists;
        int error; /* the error of the last attempt to make or remove it */
    } spare;
    int logged_spare_error;
    /* the engine's state of disk pressure, as of the last turn */
    struct engine_disk_pressure pressure;
};

/* Starts to watch the disks of these directories, which are borrowed until disk_watch_release().
 * That call is needed after an error too. Errors: NOMEM. */
[[nodiscard]] int disk_watch_init(struct disk_watch *watch, const char *data_dir,
                                  const char *journal_dir);

/* Frees the watch, which may also be all zero. */
void disk_watch_release(struct disk_watch *watch);

/* Begins or finishes a measurement of the disks, if that is due. Call this after each turn. Returns
 * the milliseconds until the next call is needed, or TASKS_NEVER. */
uint64_t disk_watch_turn(struct disk_watch *watch, struct kv_backend *backend, struct host *host,
                         const struct kv_stats *stats, uint64_t now_ns);

#endif
