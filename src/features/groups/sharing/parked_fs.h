/* SPDX-License-Identifier: MIT */
/* parked_fs.h -- a file system for one group's directory, which closes (parks) files while they are not used.
 *
 * A journal keeps three files open, and a process often has only 1,024 descriptors. This file system closes them when the
 * journal pauses, and opens each again at its next use. It takes no lock, because the process has
 * locked the folder of all its groups. It has no direct writes. Only one thread at a time may use
 * it.
 */
#ifndef DECREE_GROUPS_PARKED_FS_H
#define DECREE_GROUPS_PARKED_FS_H

#include <stdatomic.h>
#include <stdbool.h>

#include "fs.h"

#define PARKED_FILES_MAX 12u

struct parked_file {
    char *path; /* NULL if this entry is free */
    /* This is the descriptor in the inner file system. It is negative while the file is parked. */
    int file;
    /* The sync before the file was parked has failed with this error. Each later use returns it. */
    int error;
    bool is_writable, is_dirty;
    /* The file was renamed, replaced or deleted. It cannot be opened again, so it stays open. */
    bool is_nameless;
};

struct parked_fs {
    struct fs fs; /* must be first */
    struct fs *inner;
    atomic_uint *open_count; /* counts the open files of all groups */
    struct parked_file files[PARKED_FILES_MAX];
};

void parked_fs_init(struct parked_fs *parked, struct fs *inner, atomic_uint *open_count);

/* Returns true if one more file with unsynced writes may stay open. Any thread may call it. */
bool parked_fs_has_room(const struct parked_fs *parked);

/*
 * Closes the descriptors that are not needed now. is_synced says that the journal has synced all
 * its records. Files with writes that still matter stay open, because the system might forget their
 * errors. If the groups have many open files, those are synced and closed too.
 */
void parked_fs_park(struct parked_fs *parked, bool is_synced);

#endif
