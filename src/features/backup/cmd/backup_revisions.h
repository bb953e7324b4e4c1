/* SPDX-License-Identifier: MIT */
/* backup_revisions.h -- goes through the revisions of a backup that have changed keys with a prefix, the oldest first. */
#ifndef DECREE_CMD_BACKUP_REVISIONS_H
#define DECREE_CMD_BACKUP_REVISIONS_H

#include "backup_folder.h"

struct backup_revision {
    int64_t revision, time_ms;
    /* The change is older than time_ms, which is only the time when the follower fetched it. */
    bool is_late;
    uint64_t puts, deletions;
    struct byte_buffer first_key;
    uint64_t file;    /* the number of its file of changes */
    uint64_t history; /* the number of the first file of its chain */
};

/* The revision is borrowed. Returns false to stop. */
typedef bool backup_revision_take(void *context, const struct backup_revision *revision);

/* Lists the folder first. A damaged file is explained on standard error and noted in the folder, and the next file follows.
 * Errors: INVALID if the folder has no backup, and those of reading. */
int backup_revisions_visit(struct backup_folder *folder, const char *prefix,
                           backup_revision_take *take, void *context);

#endif
