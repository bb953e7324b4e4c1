/* SPDX-License-Identifier: MIT */
/* disk_names.h -- the file names on a simulated disk, and the changes of names that a crash may
 * lose.
 *
 * Paths are absolute. "/" always exists, and is not in the list.
 */
#ifndef DECREE_SIM_DISK_NAMES_H
#define DECREE_SIM_DISK_NAMES_H

#include <stdbool.h>

#define DISK_PATH_MAX 256

struct disk_file;

struct disk_name {
    char path[DISK_PATH_MAX];
    struct disk_file *file;
};

struct disk_names {
    struct disk_name *names;
    unsigned count, capacity;
};

/* A rename of `from` to `to`. If `from` is empty, it creates `to`. If `to` is empty, it removes
 * `from`. */
struct disk_change {
    char from[DISK_PATH_MAX], to[DISK_PATH_MAX];
    struct disk_file *file;
};

void disk_names_release(struct disk_names *names);

/* Returns the entry for this path, or NULL. The pointer is valid until the next change. */
struct disk_name *disk_names_find(const struct disk_names *names, const char *path);

/* Carries out a change. It does nothing if the name `from` does not exist. */
void disk_names_change(struct disk_names *names, const struct disk_change *change);

/* Replaces all entries of `names` by those of `from`. The files are shared, not copied. */
void disk_names_copy(struct disk_names *names, const struct disk_names *from);

/* Removes the names whose directory does not exist. */
void disk_names_drop_orphans(struct disk_names *names);

/* Returns true if the path's parent directory exists. */
bool disk_names_has_parent(const struct disk_names *names, const char *path);

/* Returns true if `directory` is the parent of `path`. */
bool disk_path_in(const char *path, const char *directory);

void disk_change_make(struct disk_change *ret_change, const char *from, const char *to,
                      struct disk_file *file);

/* Returns true if the change concerns a name in this directory. */
bool disk_change_in(const struct disk_change *change, const char *directory);

#endif
