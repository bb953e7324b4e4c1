/* SPDX-License-Identifier: MIT */
/* retention.h -- decides which files of a backup are only needed for moments older than --keep. It
 * does no I/O.
 *
 * The age of a file is never taken from a date, because a clock or a file server may be wrong by
 * years. When a process first reads the backup's folder, it counts how long followers have been
 * receiving changes since each snapshot was taken (FOLLOWED TIME in backup_moments.h). That total
 * is the snapshot's age. From then on, the age grows with the owner's clock, which stands still while
 * the follower receives nothing.
 *
 * When a snapshot is older than --keep, it is restored with its changes as a test. Only
 * then are the files before that snapshot deleted.
 */
#ifndef DECREE_BACKUP_RETENTION_H
#define DECREE_BACKUP_RETENTION_H

#include "backup_moments.h"

/* The retention reaches its owner's clock and folder through these functions. A number names both a
 * file of changes and its snapshot. Errors are those of decree/error.h. */
struct retention_port {
    /* Returns the time of that clock, which never goes back. */
    int64_t (*steady_ms)(void *context);
    /* Reads the size and the checksum of the snapshot with the number `file`. Returns NOT_FOUND if
     * there is no such snapshot, and IO if it cannot be read. */
    int (*identify)(void *context, uint64_t file, struct backup_full *ret_full);
    /* Reads only the files of changes with the numbers `first` to `last`, and notes in
     * retention.moments what they can restore. Returns CORRUPT if one of them is damaged or
     * missing, or if the snapshot with the number `first` is lost. */
    int (*read)(void *context, uint64_t first, uint64_t last);
    /* Restores the store of this moment as a test, and discards it. */
    int (*restore)(void *context, const struct backup_moment *moment);
    /* Deletes a snapshot and then its changes, if they exist. Returns false if it cannot. */
    bool (*remove)(void *context, uint64_t file);
    /* This is called when read() or restore() has failed for this snapshot. */
    void (*on_failed_test)(void *context, uint64_t file);
};

struct aged_snapshot;

struct retention { /* The owner sets the first four fields, and zeroes the rest. */
    const struct retention_port *port;
    void *context;
    const struct backup_moments *moments;
    int64_t keep_ms;

    struct aged_snapshot *snapshots; /* The known snapshots are sorted by their numbers. */
    size_t count;
};

/* Notes new snapshots, and deletes the files before a snapshot that is older than keep_ms and
 * passes a test restore. `files` has the numbers of the files of changes, in ascending order.
 * `oldest` is the lowest number of any file, which may be a snapshot that has lost its changes.
 *
 * A snapshot that is seen for the first time gets its age from retention->moments, or the age 0 if
 * it is not listed there. So at the first scan, retention->moments should be filled from all files.
 * At later scans, retention->moments must be empty. */
void retention_scan(struct retention *retention, const uint64_t *files, size_t file_count,
                    uint64_t oldest);
void retention_release(struct retention *retention);

#endif
