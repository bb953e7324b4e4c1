/* SPDX-License-Identifier: MIT */
/* group_folders.h -- finds, lists and removes the directories of groups. A name can be reused, and its
 * generations are called lives.
 *
 *     DATA_DIR/                  the shared journal, as in format.h; its identity has the token "groups 1 TOKEN"
 *       groups/NAME.group/       an ordinary data directory, and perhaps:
 *         life                   its life; without the file, 0
 *         removing               the directory is being deleted
 *       groups/NAME.removed      the last life of this name that was removed here
 *       groups/NAME.members-LIFE the file "members" of that life, if its members had changed
 *       groups/process           see disk_notes.h
 *
 * In NAME, each byte but a-z, 0-9, - and _ is written as % and two capital hexadecimal digits. A file
 * stores a life as 8 bytes, little-endian, followed by their checksum with seed 0. An empty file stands
 * for 0. The git commit abc42960 is the first that writes NAME.members-LIFE and groups/process. The
 * other files date from b8a7f54d.
 *
 * LIVES. Removing a group discards its member's promises and votes, so that member must never vote in the
 * same group again. A group that is made again therefore gets the next life of its name, and members of
 * different lives never exchange a message (shared_links.h). So old votes cannot count in the new life, and
 * the new, empty member cannot vote in the old one.
 *
 * A process that has missed a life would make the group with too low a number, and be cut off from its
 * peers. So a member that has not taken part in its group yet adopts a later life from a peer (group.c).
 */
#ifndef DECREE_GROUPS_GROUP_FOLDERS_H
#define DECREE_GROUPS_GROUP_FOLDERS_H

#include "bundle.h"
#include "fs_util.h"
#include "member_metadata.h"

#define LIFE_NAME "life"

/* The path of any file is at most this many bytes longer than DATA_DIR. */
#define GROUP_PATH_BYTES_MORE 300u

/* Where the groups' directories are. All fields are borrowed. Any thread may use the struct, but
 * only one at a time for each group. */
struct group_folders {
    struct fs *fs;
    const char *data_dir;
    /* This removes an empty directory. It may be NULL. */
    int (*remove_directory)(const char *path);
    struct file_watch *watch; /* gets the file "process"; may be NULL */
};

struct group_names { /* The caller frees the array `names`. */
    char (*names)[GROUP_NAME_BYTES];
    size_t count, capacity;
};

/* Describes the files that this disk has of the group with a given name. */
struct group_trace {
    enum holding holding;
    /* The group's generation (see LIVES above). With HOLDING_REMOVED, it is the last generation
     * that was removed here. */
    uint64_t life;
    bool has_metadata;
    struct member_metadata metadata;
};

bool group_name_is_valid(const char *name);

/* Writes the path of the group's directory into `path`, which has FS_PATH_MAX bytes. */
void group_folder_path(const struct group_folders *folders, const char *name, char *path);

/* The following functions return an error with a text: IO, NOMEM, or CORRUPT if the file "life" is
 * damaged. */

/* Completes the group's removal, if one was interrupted. */
[[nodiscard]] int group_folder_tidy(const struct group_folders *folders, const char *name,
                                    struct store_error *ret_error);

/* Completes all interrupted removals, except those that meet a damaged file or an entry that cannot
 * be deleted. Call it at the start, when the data directory is locked. */
[[nodiscard]] int group_folders_tidy(const struct group_folders *folders,
                                     struct store_error *ret_error);

/* Lists the groups that exist, in the order of strcmp(). */
[[nodiscard]] int group_folders_list(const struct group_folders *folders,
                                     struct group_names *ret_names, struct store_error *ret_error);

/* Finds out whether the group exists, and its generation (`life`). For a missing group, *ret_life
 * is the generation that a new one would have. */
[[nodiscard]] int group_folder_find(const struct group_folders *folders, const char *name,
                                    bool *ret_exists, uint64_t *ret_life,
                                    struct store_error *ret_error);

/* Describes in `trace` what this disk has of the group. `trace` is undefined after an error. It
 * only reads, so another thread may use the group meanwhile. It can also return VERSION. */
[[nodiscard]] int group_folder_inspect(const struct group_folders *folders, const char *name,
                                       struct group_trace *trace, struct store_error *ret_error);

/* Calls `each` for every group that has a directory or was removed here. A name may come twice. */
[[nodiscard]] int group_folders_each_name(const struct group_folders *folders,
                                          void (*each)(void *context, const char *name),
                                          void *context, struct store_error *ret_error);

/* These read and durably replace the file "process". The caller frees *ret_data. Reading returns
 * NOT_FOUND if the file is missing. */
[[nodiscard]] int group_folders_read_notes(const struct group_folders *folders, size_t bytes_max,
                                           uint8_t **ret_data, size_t *ret_size,
                                           struct store_error *ret_error);
[[nodiscard]] int group_folders_write_notes(const struct group_folders *folders,
                                            const uint8_t *data, size_t size,
                                            struct store_error *ret_error);

/* Stores `life` durably. It is the group's generation, which rises each time that a removed group
 * is made again. For a new group, call this before its member first starts. */
[[nodiscard]] int group_folder_keep_life(const struct group_folders *folders, const char *name,
                                         uint64_t life, struct store_error *ret_error);

/* Deletes the directory of a group whose first start has failed, unless it has data. */
void group_folder_drop_unused(const struct group_folders *folders, const char *name);

/* Removes a closed group. After a crash the group exists as before, or not at all. This needs no
 * room on the disk. Errors: IO, NOMEM, CORRUPT; NOT_FOUND if there is no such group. */
[[nodiscard]] int group_folder_remove(const struct group_folders *folders, const char *name,
                                      struct store_error *ret_error);

#endif
