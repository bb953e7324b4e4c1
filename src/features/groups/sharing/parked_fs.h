/* SPDX-License-Identifier: MIT */
/* parked_fs.h -- the files of one group's directory, which need descriptors only while they are used.
 *
 * A journal keeps three files open, and a process often has only 1,024 descriptors. This file system closes them when the
 * journal pauses, and opens each again at its next use. It takes no lock, because the process has that of all its groups, and
 * it has no direct writes. It is for one thread at a time.
 */
#ifndef DECREE_GROUPS_PARKED_FS_H
#define DECREE_GROUPS_PARKED_FS_H

#include <stdatomic.h>
#include <stdbool.h>

#include "fs.h"

#define PARKED_FILES_MAX 12u

struct parked_file {
    char *path; /* NULL: the place is free */
    int file;   /* of the inner file system; negative: it is parked */
    int error;  /* of a sync before it was parked; each later use returns it */
    bool is_writable, is_dirty;
    bool is_nameless; /* it was renamed, replaced or deleted, so it stays open */
};

struct parked_fs {
    struct fs fs; /* first */
    struct fs *inner;
    atomic_uint *open_count; /* of all groups */
    struct parked_file files[PARKED_FILES_MAX];
};

void parked_fs_init(struct parked_fs *parked, struct fs *inner, atomic_uint *open_count);

/* Any thread. Returns true if one more file with writes may stay open. */
bool parked_fs_has_room(const struct parked_fs *parked);

/* is_synced: the journal has synced all its records. Files with writes that still matter stay open, because the system might
 * forget their errors. If the groups have many open files, those are synced and closed too. */
void parked_fs_park(struct parked_fs *parked, bool is_synced);

#endif
