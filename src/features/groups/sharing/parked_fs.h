/* SPDX-License-Identifier: MIT */
/* parked_fs.h -- a file system for one group's directory, which closes (parks) files while they
 * are not used.
 *
 * Each group's journal keeps three files open, but a process often has only 1,024 descriptors.
 * So this file system closes the files when the journal pauses, and opens each again at its next
 * use.
 *
 * It does not lock files, because the process has already locked the folder of all its groups.
 * It does not support direct I/O. Only one thread at a time may use it.
 */
#ifndef DECREE_GROUPS_PARKED_FS_H
#define DECREE_GROUPS_PARKED_FS_H

#include <stdatomic.h>

#include "fs.h"

#define PARKED_FILES_MAX 12u

struct parked_file {
    char *path; /* NULL if this entry is free */
    /* This is the descriptor in the inner file system. It is negative while the file is parked,
     * that is, closed to save descriptors. */
    int file;
    /* The error of the sync that was made before the file was closed to save descriptors, or 0.
     * Each later use of the file returns this error. */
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

/* Closes the descriptors that are not needed now. is_synced says that the journal has synced all
 * its records.
 *
 * A file with unsynced writes that still matter stays open, because the kernel might forget a
 * write error once the file is closed. But if the groups have many open files, such a file is
 * synced and then closed.
 */
void parked_fs_park(struct parked_fs *parked, bool is_synced);

#endif
