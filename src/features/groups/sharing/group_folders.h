/* SPDX-License-Identifier: MIT */
/* group_folders.h -- which groups a process has on its disk, and which life of its name each one is.
 *
 *     DATA_DIR/                  the shared journal, as in format.h; its identity has the token "groups 1 TOKEN"
 *       groups/NAME.group/       an ordinary data directory, and perhaps:
 *         life                   its life; without the file, 0
 *         removing               the directory is being deleted
 *       groups/NAME.removed      the last life of this name that was removed here
 *       groups/NAME.members-LIFE the file "members" of that life, if its members had changed; from commit abc42960
 *       groups/process           see disk_notes.h
 *
 * In NAME, each byte but a-z, 0-9, - and _ is written as % and two capital hexadecimal digits. A life is a number of 8 bytes,
 * little-endian, and the checksum of these with seed 0; an empty file stands for 0. Commit b8a7f54d is the first that writes
 * these files.
 *
 * LIVES. A removal forgets promises. So a group that is made again is the next life of its name, and two lives never exchange
 * a message (shared_links.h): old votes cannot count in the new life, and the emptied member cannot vote in the old one. A
 * process that has missed a life would stay behind. So a member takes a later life from a peer as long as it is untouched
 * (group.c).
 */
#ifndef DECREE_GROUPS_GROUP_FOLDERS_H
#define DECREE_GROUPS_GROUP_FOLDERS_H

#include "bundle.h"
#include "fs_util.h"
#include "standing.h"

/* The path of any file is at most so much longer than DATA_DIR. */
#define GROUP_PATH_BYTES_MORE 300u

struct group_folders { /* all borrowed; any thread may use it, but only one for each name */
    struct fs *fs;
    const char *data_dir;
    int (*remove_directory)(const char *path); /* an empty one; may be NULL */
};

struct group_names { /* the caller frees names */
    char (*names)[GROUP_NAME_BYTES];
    size_t count, room;
};

/* Describes the files that this disk has of the group with a given name. */
struct group_trace {
    enum holding holding;
    uint64_t life; /* of the group, or the last one that was removed */
    bool has_standing;
    struct standing standing;
};

bool group_name_is_valid(const char *name);

/* Into path[FS_PATH_MAX]. */
void group_folder_path(const struct group_folders *folders, const char *name, char *path);

/* All of the following return errors with a text: IO, NOMEM; CORRUPT for a damaged life. */

/* At a start, with the lock: completes interrupted removals. */
int group_folders_tidy(const struct group_folders *folders, struct store_error *ret_error);

/* The groups that exist, in the order of strcmp(). */
int group_folders_list(const struct group_folders *folders, struct group_names *ret_names,
                       struct store_error *ret_error);

/* Returns whether the group exists, and its life; or else the life that it would begin. */
int group_folder_find(const struct group_folders *folders, const char *name, bool *ret_exists,
                      uint64_t *ret_life, struct store_error *ret_error);

/* Only reads, so another thread may use the name meanwhile. The trace is undefined after an error. Also returns VERSION. */
int group_folder_inspect(const struct group_folders *folders, const char *name,
                         struct group_trace *trace, struct store_error *ret_error);

/* Calls each, perhaps twice, with every name that has a directory or was removed here. */
int group_folders_each_name(const struct group_folders *folders,
                            void (*each)(void *context, const char *name), void *context,
                            struct store_error *ret_error);

/* These read and durably replace the file "process". The caller frees the data. The first also returns NOT_FOUND. */
int group_folders_read_notes(const struct group_folders *folders, size_t bytes_max,
                             uint8_t **ret_data, size_t *ret_size, struct store_error *ret_error);
int group_folders_write_notes(const struct group_folders *folders, const uint8_t *data, size_t size,
                              struct store_error *ret_error);

/* Durably. For a new group this comes before its first start. */
int group_folder_keep_life(const struct group_folders *folders, const char *name, uint64_t life,
                           struct store_error *ret_error);

/* After a first start has failed: deletes the directory, unless it has data. */
void group_folder_drop_unused(const struct group_folders *folders, const char *name);

/* Of a closed group. After a crash it exists as before, or not at all. This needs no room on the disk. Also returns NOT_FOUND. */
int group_folder_remove(const struct group_folders *folders, const char *name,
                        struct store_error *ret_error);

#endif
