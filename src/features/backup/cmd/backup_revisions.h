/* SPDX-License-Identifier: MIT */
/* backup_revisions.h -- lists the revisions in a backup that have changed keys with a given prefix,
 * oldest first. */
#ifndef DECREE_CMD_BACKUP_REVISIONS_H
#define DECREE_CMD_BACKUP_REVISIONS_H

#include "backup_folder.h"

struct backup_revision {
    int64_t revision, time_ms;
    /* The follower has fetched this revision some time after it was made. time_ms is then the time
     * of the fetch, not that of the change. */
    bool is_late;
    uint64_t puts, deletions;
    struct byte_buffer first_key;
    uint64_t file; /* the number of its file of changes */
    /* This identifies the revision's history: it is the number of the first file of its chain
     * (backup_moments.h). */
    uint64_t history;
};

/* Receives one revision, which is borrowed. Returns false to stop. */
typedef bool backup_revision_take(void *context, const struct backup_revision *revision);

/* Calls `take` for each revision that has changed a key with the prefix. A damaged or missing file
 * is reported on standard error, noted in the folder, and skipped. Errors: INVALID if the folder has
 * no backup, IO if a file expires after the first call of `take`, and those of reading. */
[[nodiscard]] int backup_revisions_visit(struct backup_folder *folder, const char *prefix,
                                         backup_revision_take *take, void *context);

#endif
