/* SPDX-License-Identifier: MIT */
/* group_folders.c -- see group_folders.h. */
#include "group_folders.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "array.h"
#include "bytes.h"
#include "checksum.h"
#include "cluster_spec.h"
#include "directory.h"
#include "file_watch.h"
#include "members_file.h"

#define GROUPS_NAME "groups"
#define GROUP_ENDING ".group"
#define REMOVED_ENDING ".removed"
#define MEMBERS_ENDING_BYTES 32u
#define NOTES_NAME "process"
#define REMOVING_NAME "removing"
#define LIFE_BYTES 16u
#define FILE_NAME_BYTES 256u

/* ---- names ---- */

bool group_name_is_valid(const char *name)
{
    return strlen(name) < GROUP_NAME_BYTES && cluster_name_is_valid(name);
}

static void name_encode(const char *name, const char *ending, char text[FILE_NAME_BYTES])
{
    size_t used = 0;

    assert(strlen(name) < GROUP_NAME_BYTES);
    for (; *name != '\0'; name++) {
        bool is_plain = strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", *name) != NULL;

        used += (size_t)snprintf(text + used, FILE_NAME_BYTES - used, is_plain ? "%c" : "%%%02X",
                                 (unsigned char)*name);
    }
    (void)snprintf(text + used, FILE_NAME_BYTES - used, "%s", ending);
}

/* Decodes a group's name from the file name `text`. Returns false unless the text is exactly an
 * encoded name followed by `ending`. */
static bool name_decode(const char *text, const char *ending, char name[GROUP_NAME_BYTES])
{
    char again[FILE_NAME_BYTES];
    size_t used = 0;

    for (const char *at = text; *at != '\0' && *at != '.' && used + 1 < GROUP_NAME_BYTES; at++) {
        if (at[0] == '%' && at[1] != '\0' && at[2] != '\0') {
            name[used++] = (char)strtoul((char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        } else {
            name[used++] = *at;
        }
    }
    name[used] = '\0';
    name_encode(name, ending, again);
    return strcmp(again, text) == 0 && group_name_is_valid(name);
}

static void folders_path(const struct group_folders *folders, const char *name, const char *ending,
                         char *path)
{
    char text[FILE_NAME_BYTES] = "";

    if (name != NULL)
        name_encode(name, ending, text);
    (void)snprintf(path, FS_PATH_MAX, "%s/" GROUPS_NAME "%s%s", folders->data_dir,
                   name != NULL ? "/" : "", text);
}

void group_folder_path(const struct group_folders *folders, const char *name, char *path)
{
    folders_path(folders, name, GROUP_ENDING, path);
}

/* ---- lives ---- */

/* Encodes the contents of the file "life". `life` is the group's generation, which rises each time
 * that a removed group is made again. Returns the size, which is 0 for generation 0. */
static size_t life_encode(uint64_t life, uint8_t data[LIFE_BYTES])
{
    struct writer writer;

    writer_init(&writer, data, LIFE_BYTES);
    write_u64(&writer, life);
    write_u64(&writer, checksum(data, sizeof(life), 0));
    return life == 0 ? 0 : LIFE_BYTES;
}

/* Reads a group's generation (its "life", see group_folders.h) from a file. Returns NOT_FOUND if
 * the file is missing. */
static int life_read(struct fs *fs, const char *path, uint64_t *ret_life, struct store_error *error)
{
    uint8_t data[LIFE_BYTES + 1] = {0}, expected[LIFE_BYTES];
    struct reader reader;
    uint64_t life;
    ssize_t size;
    int file, result = fs->ops->open(fs, path, FS_OPEN_READ, &file);

    if (result != 0)
        return result == -ENOENT ? DECREE_NOT_FOUND : fs_fail(error, result, "open", path);
    size = fs_read_all(fs, file, data, sizeof(data), 0);
    fs->ops->close(fs, file);
    if (size < 0)
        return fs_fail(error, (int)size, "read", path);
    reader_init(&reader, data, sizeof(data));
    life = read_u64(&reader);
    if ((size_t)size != life_encode(life, expected) || memcmp(data, expected, (size_t)size) != 0 ||
        life >= INT64_MAX)
        return store_error_set(error, DECREE_CORRUPT, 0,
                               "%s is damaged; copy that file from another member", path);
    *ret_life = life;
    return 0;
}

static int folder_read_life(const struct directory *folder, uint64_t *ret_life)
{
    char path[FS_PATH_MAX];
    int result;

    fs_path(path, folder->path, LIFE_NAME);
    *ret_life = 0;
    result = life_read(folder->fs, path, ret_life, folder->error);
    return result == DECREE_NOT_FOUND ? 0 : result;
}

static int folders_next_life(const struct group_folders *folders, const char *name,
                             uint64_t *ret_life, struct store_error *error)
{
    char path[FS_PATH_MAX];
    uint64_t removed = 0;
    int result;

    folders_path(folders, name, REMOVED_ENDING, path);
    result = life_read(folders->fs, path, &removed, error);
    *ret_life = result == 0 ? removed + 1 : 0;
    return result == DECREE_NOT_FOUND ? 0 : result;
}

int group_folder_keep_life(const struct group_folders *folders, const char *name, uint64_t life,
                           struct store_error *ret_error)
{
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, ret_error};
    uint8_t data[LIFE_BYTES];
    uint64_t present;
    int result;

    group_folder_path(folders, name, path);
    if (life == 0 && folder_read_life(&folder, &present) == 0 && present == 0)
        return 0;
    if ((result = fs_make_directories(folders->fs, path)) != 0)
        return fs_fail(ret_error, result, "make directory", path);
    return directory_replace(&folder, LIFE_NAME, data, life_encode(life, data));
}

/* ---- removals ---- */

static int note_other_file(void *context, const char *name)
{
    if (strcmp(name, REMOVING_NAME) == 0 || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return 0;
    (void)snprintf(context, FILE_NAME_BYTES, "%s", name);
    return 1;
}

static int folder_delete_files(const struct directory *folder)
{
    char name[FILE_NAME_BYTES], path[FS_PATH_MAX + FILE_NAME_BYTES];
    struct fs *fs = folder->fs;
    int result;

    while ((result = fs->ops->list(fs, folder->path, note_other_file, name)) == 1) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder->path, name);
        if ((result = fs->ops->unlink(fs, path)) != 0)
            return fs_fail(folder->error, result, "delete", path);
    }
    if (result == 0)
        result = fs->ops->sync_directory(fs, folder->path);
    return result == 0 ? 0 : fs_fail(folder->error, result, "empty", folder->path);
}

/* Reads and decodes `file`, which has the same format as a data directory's file "members". Returns
 * NOT_FOUND if it is missing. The other errors are those of members_file_read(). */
static int metadata_read(const struct directory *directory, const char *file,
                         struct member_metadata *metadata)
{
    struct decree_value *contents;
    int result = members_file_read_named(directory, file, &contents);

    if (result != 0)
        return result;
    result = metadata_decode(contents, metadata);
    decree_value_unref(contents);
    return result == 0 ? 0
                       : store_error_set(directory->error, result, 0, "%s/%s cannot be decoded",
                                         directory->path, file);
}

static const char *members_ending(uint64_t life, char ending[MEMBERS_ENDING_BYTES])
{
    (void)snprintf(ending, MEMBERS_ENDING_BYTES, ".members-%" PRIu64, life);
    return ending;
}

/* Keeps the file "members" of a group that is being removed, if the members have changed since the
 * founding. A member that was down while the group moved to other processes can then still ask this
 * process where the group has gone.
 *
 * `life` is the generation that is being removed (group_folders.h). If `next` is not 0, then `next`
 * - 1 is the generation that was removed before, and the file that was kept for it is deleted. */
static int folder_leave_members(const struct group_folders *folders, const struct directory *folder,
                                const char *name, uint64_t life, uint64_t next)
{
    struct member_metadata *metadata = malloc(sizeof(*metadata));
    char from[FS_PATH_MAX], to[FS_PATH_MAX], ending[MEMBERS_ENDING_BYTES];
    struct fs *fs = folders->fs;
    bool has_changed;
    int result;

    if (metadata == NULL)
        return store_error_set(folder->error, DECREE_NOMEM, 0, "out of memory");
    result = metadata_read(folder, MEMBERS_NAME, metadata);
    has_changed = result == 0 && (metadata->roster.flags & ROSTER_CHANGED) != 0;
    free(metadata);
    if (next > 0) {
        folders_path(folders, name, members_ending(next - 1, ending), to);
        (void)fs->ops->unlink(fs, to);
    }
    fs_path(from, folder->path, MEMBERS_NAME);
    folders_path(folders, name, members_ending(life, ending), to);
    result = has_changed ? fs->ops->rename(fs, from, to) : 0;
    return result == 0 ? 0 : fs_fail(folder->error, result, "rename to", to);
}

/* Records that the group was removed, by renaming its file "life" to NAME.removed. A rename works
 * even on a full disk. The first group with a name has the generation 0, which is not stored in a
 * file. For such a group, an empty file is created first. */
static int folder_leave_trace(const struct group_folders *folders, const struct directory *folder,
                              const char *name)
{
    char from[FS_PATH_MAX], to[FS_PATH_MAX];
    uint64_t life = 0, next = 0;
    int result = folder_read_life(folder, &life);

    if (result == 0)
        result = folders_next_life(folders, name, &next, folder->error);
    if (result == 0 && life >= next)
        result = folder_leave_members(folders, folder, name, life, next);
    if (result != 0)
        return result;
    if (life >= next) {
        fs_path(from, folder->path, LIFE_NAME);
        folders_path(folders, name, REMOVED_ENDING, to);
        if (life == 0 && (result = directory_replace(folder, LIFE_NAME, NULL, 0)) != 0)
            return result;
        if ((result = folders->fs->ops->rename(folders->fs, from, to)) != 0)
            return fs_fail(folder->error, result, "rename to", to);
    }
    folders_path(folders, NULL, "", to);
    result = folders->fs->ops->sync_directory(folders->fs, to);
    return result == 0 ? 0 : fs_fail(folder->error, result, "sync directory", to);
}

/* Deletes the files of a group that is being removed. The file "removing" must already be durable. Each step can be
 * repeated, and that file is deleted last. */
static int folder_finish_removal(const struct group_folders *folders,
                                 const struct directory *folder, const char *name)
{
    int result = folder_leave_trace(folders, folder, name);

    if (result == 0)
        result = folder_delete_files(folder);
    if (result == 0)
        result = directory_remove(folder, REMOVING_NAME);
    if (result == 0 && folders->remove_directory != NULL)
        (void)folders->remove_directory(folder->path);
    return result;
}

static int folder_look(const struct directory *folder, bool *ret_exists, bool *ret_is_removed)
{
    bool has_identity = false, has_members = false;
    int result = directory_has(folder, REMOVING_NAME, ret_is_removed);

    if (result == 0)
        result = directory_has(folder, IDENTITY_NAME, &has_identity);
    if (result == 0 && !has_identity)
        result = directory_has(folder, MEMBERS_NAME, &has_members);
    *ret_exists = result == 0 && !*ret_is_removed && (has_identity || has_members);
    return result;
}

/* Checks that the files with the group's present and last removed generation can be read. No
 * removal may begin otherwise, because it must record which generation has ended. Without that
 * record, a member that has forgotten its votes could vote in the same generation again. */
static int folder_check_lives(const struct group_folders *folders, const struct directory *folder,
                              const char *name)
{
    uint64_t life;
    int result = folder_read_life(folder, &life);

    return result != 0 ? result : folders_next_life(folders, name, &life, folder->error);
}

int group_folder_remove(const struct group_folders *folders, const char *name,
                        struct store_error *ret_error)
{
    char path[FS_PATH_MAX], other[FILE_NAME_BYTES];
    struct directory folder = {folders->fs, path, ret_error};
    bool exists, is_removed = false;
    int result;

    group_folder_path(folders, name, path);
    if ((result = folder_look(&folder, &exists, &is_removed)) != 0)
        return result;
    result = is_removed ? 1 : folders->fs->ops->list(folders->fs, path, note_other_file, other);
    if (result < 0 && result != -ENOENT)
        return fs_fail(ret_error, result, "list", path);
    if (result != 1)
        return store_error_set(ret_error, DECREE_NOT_FOUND, 0, "there is no group '%s' in %s", name,
                               folders->data_dir);
    if (!is_removed && (result = folder_check_lives(folders, &folder, name)) != 0)
        return result;
    if ((result = directory_replace(&folder, REMOVING_NAME, NULL, 0)) != 0)
        return result;
    return folder_finish_removal(folders, &folder, name);
}

int group_folder_tidy(const struct group_folders *folders, const char *name,
                      struct store_error *ret_error)
{
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, ret_error};
    bool is_removed = false;
    int result;

    group_folder_path(folders, name, path);
    result = directory_has(&folder, REMOVING_NAME, &is_removed);
    return is_removed ? group_folder_remove(folders, name, ret_error) : result;
}

void group_folder_drop_unused(const struct group_folders *folders, const char *name)
{
    char path[FS_PATH_MAX];
    struct store_error ignored;
    struct directory folder = {folders->fs, path, &ignored};
    bool exists, is_removed;

    group_folder_path(folders, name, path);
    if (folder_look(&folder, &exists, &is_removed) == 0 && !exists && !is_removed &&
        directory_remove(&folder, LIFE_NAME) == 0 && folders->remove_directory != NULL)
        (void)folders->remove_directory(path);
}

/* ---- finding ---- */

int group_folder_find(const struct group_folders *folders, const char *name, bool *ret_exists,
                      uint64_t *ret_life, struct store_error *ret_error)
{
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, ret_error};
    bool is_removed = false;
    int result;

    group_folder_path(folders, name, path);
    result = folder_look(&folder, ret_exists, &is_removed);
    if (result == 0 && is_removed)
        result = group_folder_remove(folders, name, ret_error);
    if (result != 0)
        return result;
    return *ret_exists ? folder_read_life(&folder, ret_life)
                       : folders_next_life(folders, name, ret_life, ret_error);
}

/* The files "life" and "members" are looked for in two places: in the group's directory, and in
 * groups/, where a removal moves them. */
int group_folder_inspect(const struct group_folders *folders, const char *name,
                         struct group_trace *trace, struct store_error *ret_error)
{
    char path[FS_PATH_MAX], file[FILE_NAME_BYTES] = MEMBERS_NAME, ending[MEMBERS_ENDING_BYTES];
    struct directory folder = {folders->fs, path, ret_error};
    bool exists, is_removed = false;
    uint64_t next;
    int result;

    group_folder_path(folders, name, path);
    if ((result = folder_look(&folder, &exists, &is_removed)) != 0 ||
        (result = folder_read_life(&folder, &trace->life)) != 0 ||
        (result = folders_next_life(folders, name, &next, ret_error)) != 0)
        return result;
    trace->holding = exists || is_removed ? HOLDING_GROUP
                     : next > 0           ? HOLDING_REMOVED
                                          : HOLDING_NOTHING;
    if (trace->holding == HOLDING_REMOVED) {
        trace->life = next - 1;
        folders_path(folders, NULL, "", path);
        name_encode(name, members_ending(trace->life, ending), file);
    } else if (trace->holding == HOLDING_GROUP && trace->life < next) {
        trace->life = next - 1;
    }
    result = metadata_read(&folder, file, &trace->metadata);
    trace->has_metadata = result == 0;
    return result == DECREE_NOT_FOUND ? 0 : result;
}

struct name_visit {
    void (*each)(void *context, const char *name);
    void *context;
};

static int visit_name(void *context, const char *text)
{
    const struct name_visit *visit = context;
    char name[GROUP_NAME_BYTES];

    if (name_decode(text, GROUP_ENDING, name) || name_decode(text, REMOVED_ENDING, name))
        visit->each(visit->context, name);
    return 0;
}

int group_folders_each_name(const struct group_folders *folders,
                            void (*each)(void *context, const char *name), void *context,
                            struct store_error *ret_error)
{
    char path[FS_PATH_MAX];

    folders_path(folders, NULL, "", path);
    return directory_list(&(struct directory){folders->fs, path, ret_error}, visit_name,
                          &(struct name_visit){each, context});
}

static int note_group(void *context, const char *text)
{
    struct group_names *names = context;

    if (!ARRAY_RESERVE(names->names, names->capacity, names->count + 1, 16))
        return -ENOMEM;
    names->count += name_decode(text, GROUP_ENDING, names->names[names->count]);
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Lists the groups that exist, or with wants_removed those whose removal was interrupted. */
static int folders_list(const struct group_folders *folders, bool wants_removed,
                        struct group_names *ret_names, struct store_error *error)
{
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, error};
    struct group_names names = {.count = 0};
    size_t kept = 0;
    int result;

    folders_path(folders, NULL, "", path);
    result = directory_list(&folder, note_group, &names);
    if (result != 0 && error->system_errno == ENOENT)
        result = 0;
    for (size_t i = 0; result == 0 && i < names.count; i++) {
        bool exists, is_removed = false;

        assert(names.names != NULL);
        group_folder_path(folders, names.names[i], path);
        result = folder_look(&folder, &exists, &is_removed);
        if (wants_removed ? is_removed : exists)
            memmove(names.names[kept++], names.names[i], GROUP_NAME_BYTES);
    }
    names.count = kept;
    if (kept > 1)
        qsort(names.names, kept, GROUP_NAME_BYTES, compare_names);
    if (result == 0)
        *ret_names = names;
    else
        free(names.names);
    return result;
}

int group_folders_list(const struct group_folders *folders, struct group_names *ret_names,
                       struct store_error *ret_error)
{
    return folders_list(folders, false, ret_names, ret_error);
}

/* Continues an interrupted removal when the process starts. It first makes the file "removing"
 * durable, because the start drops the group's records from the shared journal.
 *
 * The start does not fail for a damaged file, or for an entry that unlink() refuses, such as a
 * directory. These affect only this group, and the next use of its name reports the error. */
static int folders_resume_removal(const struct group_folders *folders, const char *name,
                                  struct store_error *error)
{
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, error};
    int result;

    group_folder_path(folders, name, path);
    if ((result = directory_replace(&folder, REMOVING_NAME, NULL, 0)) != 0)
        return result;
    result = folder_finish_removal(folders, &folder, name);
    if (result == DECREE_IO && (error->system_errno == EISDIR || error->system_errno == EPERM))
        return 0;
    return result == DECREE_CORRUPT ? 0 : result;
}

int group_folders_tidy(const struct group_folders *folders, struct store_error *ret_error)
{
    struct group_names names = {.count = 0};
    char path[FS_PATH_MAX];
    int result;

    folders_path(folders, NULL, "", path);
    if ((result = fs_make_directories(folders->fs, path)) != 0)
        return fs_fail(ret_error, result, "make directory", path);
    result = folders_list(folders, true, &names, ret_error);
    for (size_t i = 0; result == 0 && i < names.count; i++)
        result = folders_resume_removal(folders, names.names[i], ret_error);
    free(names.names);
    return result;
}

/* ---- the notes of the process ---- */

int group_folders_read_notes(const struct group_folders *folders, size_t bytes_max,
                             uint8_t **ret_data, size_t *ret_size, struct store_error *ret_error)
{
    char path[FS_PATH_MAX];

    folders_path(folders, NULL, "", path);
    file_watch_add(folders->watch, path, NOTES_NAME, FILE_OPTIONAL);
    return directory_read(&(struct directory){folders->fs, path, ret_error}, NOTES_NAME, bytes_max,
                          ret_data, ret_size);
}

int group_folders_write_notes(const struct group_folders *folders, const uint8_t *data, size_t size,
                              struct store_error *ret_error)
{
    char path[FS_PATH_MAX];
    int result;

    folders_path(folders, NULL, "", path);
    file_watch_drop(folders->watch, path, NOTES_NAME);
    result = directory_replace(&(struct directory){folders->fs, path, ret_error}, NOTES_NAME, data,
                               size);
    file_watch_add(folders->watch, path, NOTES_NAME, result == 0 ? 0 : FILE_OPTIONAL);
    return result;
}
