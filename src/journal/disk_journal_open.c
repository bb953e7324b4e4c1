/* SPDX-License-Identifier: MIT */
/* disk_journal_open.c -- opens a data directory: locks it, checks its identity, and creates the
 * files of a new directory.
 *
 * A new directory is made in this order: the directory itself, the lock, the first segment, the
 * identity. Each is durable before the next.
 *
 * So if there is an identity but no segment, segments were lost. If there is only an unused
 * first segment and no identity, the creation was interrupted, and is repeated. Any other
 * segment without an identity means that the identity was lost.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checkpoint.h"
#include "disk_journal_inside.h"

#define SEGMENT_BYTES_DEFAULT (UINT64_C(64) << 20)
#define FIRST_SEGMENT_BYTES_DEFAULT (UINT64_C(8) << 20)
#define VALUE_BYTES_MAX_DEFAULT (2u << 20)

/* ---- erasing, which makes a directory new again ----
 *
 * Segments without an identity are damage, and so is an identity without segments. So the first step
 * renames the identity to "erasing", and the last step deletes that file. An open that finds it in
 * place of the identity completes the work. */

/* Completes an interrupted disk_journal_erase(), if any, in a directory without an identity. */
static int finish_erasing(const struct directory *directory)
{
    /* The identity comes first in this list, because its removal must be durable before anything
     * else is deleted. */
    static const char *const names[] = {IDENTITY_NAME, IDENTITY_NAME ".new", MEMBERS_NAME,
                                        MEMBERS_NAME ".new", END_MARKER_NAME};
    bool erasing;
    int result = directory_has(directory, ERASING_NAME, &erasing);

    if (result != 0 || !erasing)
        return result;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if ((result = directory_remove(directory, names[i])) != 0)
            return result;
    segment_remove_unfinished(directory->fs, directory->path);
    if ((result = directory_clear_segments(directory, directory_remove)) != 0)
        return result;
    return directory_remove(directory, ERASING_NAME);
}

int disk_journal_erase(struct fs *fs, const char *directory, struct store_error *ret_error)
{
    struct directory files = {fs != NULL ? fs : fs_system(), directory, ret_error};
    uint64_t checkpoint;
    int result = directory_check_path(&files);

    if (result != 0 || (result = checkpoint_find(files.fs, directory, &checkpoint, ret_error)) != 0)
        return result;
    if (checkpoint != 0)
        return store_error_set(ret_error, DECREE_INVALID, 0,
                               "%s is not erased, because it holds a checkpoint", directory);
    if ((result = directory_rename(&files, IDENTITY_NAME, ERASING_NAME)) != 0)
        return result;
    return finish_erasing(&files);
}

/* ---- opening ---- */

static int lock_directory(struct disk_journal *journal, struct store_error *error)
{
    struct fs *fs = journal->fs;
    struct directory directory = disk_journal_directory(journal, error);
    char path[FS_PATH_MAX];
    /* A directory that has an identity is already durable, and need not be made or synced again. */
    bool is_made = false;
    int result;

    if (journal->spares_syncs && directory_has(&directory, IDENTITY_NAME, &is_made) != 0)
        is_made = false;
    if (!is_made && (result = fs_make_directories(fs, journal->directory)) != 0)
        return fs_fail(error, result, "make directory", journal->directory);
    fs_path(path, journal->directory, LOCK_NAME);
    result = fs->ops->lock(fs, path, &journal->lock_file);
    if (result == 0)
        return 0;
    journal->lock_file = FILE_NONE;
    if (result == -EWOULDBLOCK)
        return store_error_set(error, DECREE_LOCKED, 0, "another process uses %s: %s is locked",
                               journal->directory, path);
    return fs_fail(error, result, "lock", path);
}

/* Sets *ret_unused if the first segment holds nothing: it has no seal, and zeros where a first
 * frame would be. */
static int first_segment_unused(struct disk_journal *journal, bool *ret_unused,
                                struct store_error *error)
{
    static const uint8_t zeros[DISK_FRAME_HEADER_BYTES];
    uint8_t data[DISK_FRAME_HEADER_BYTES];
    char path[FS_PATH_MAX];
    bool unused = true;
    int file, result;

    disk_journal_path(journal, 1, path);
    if ((result = journal->fs->ops->open(journal->fs, path, FS_OPEN_READ, &file)) != 0)
        return fs_fail(error, result, "open", path);
    for (uint64_t at = SEGMENT_SEAL_AT; at <= SEGMENT_FRAMES_AT && result == 0;
         at += SEGMENT_FRAMES_AT - SEGMENT_SEAL_AT) {
        ssize_t size = fs_read_all(journal->fs, file, data, sizeof(data), at);

        if (size < 0)
            result = fs_fail(error, (int)size, "read", path);
        else if (size != (ssize_t)sizeof(data) || memcmp(data, zeros, sizeof(data)) != 0)
            unused = false;
    }
    journal->fs->ops->close(journal->fs, file);
    if (result == 0)
        *ret_unused = unused;
    return result;
}

static int note_remains(void *context, const char *name)
{
    if (directory_name_is_remains(name))
        (void)snprintf(context, FS_NAME_MAX, "%s", name);
    return 0;
}

/* Creates the first segment and the identity in a directory that has no identity, unless its files
 * show that it was used. */
static int make_new(struct disk_journal *journal, struct store_error *error)
{
    struct fs *fs = journal->fs;
    struct segment_order order = {.fs = fs,
                                  .directory = journal->directory,
                                  .number = 1,
                                  .bytes = journal->first_segment_bytes};
    struct directory directory = disk_journal_directory(journal, error);
    char remains[FS_NAME_MAX] = "";
    uint64_t highest = 0;
    bool unused = true, has_members;
    int result;

    if ((result = finish_erasing(&directory)) != 0 ||
        (result = directory_has(&directory, MEMBERS_NAME, &has_members)) != 0 ||
        (result = fs_find_numbered(fs, journal->directory, SEGMENT_ENDING, UINT64_MAX, &highest,
                                   error)) != 0)
        return result;
    if (highest == 1 && (result = first_segment_unused(journal, &unused, error)) != 0)
        return result;
    if (highest > 1 || !unused || has_members)
        return store_error_set(error, DECREE_CORRUPT, 0,
                               "%s holds a journal but its file identity is missing",
                               journal->directory);
    if ((result = directory_list(&directory, note_remains, remains)) != 0)
        return result;
    if (remains[0] != '\0')
        return store_error_set(error, DECREE_CORRUPT, 0,
                               "%s holds %s but its file identity is missing", journal->directory,
                               remains);
    do
        journal->identity.incarnation = fs->ops->random(fs);
    while (journal->identity.incarnation == 0);
    journal->is_new = true;
    order.incarnation = journal->identity.incarnation;
    if ((result = segment_prepare(&order, error)) != 0)
        return result;
    return identity_write(fs, journal->directory, &journal->identity, error);
}

static int check_identity(struct disk_journal *journal, struct store_error *error)
{
    struct identity found;
    int result = identity_read(journal->fs, journal->directory, &found, error);

    if (result == DECREE_NOT_FOUND)
        return make_new(journal, error);
    if (result != 0)
        return result;
    if ((result = identity_compare(&journal->identity, &found, journal->directory, error)) != 0)
        return result;
    journal->identity.incarnation = found.incarnation;
    journal->identity.version = found.version;
    return 0;
}

/* Copies the sizes from the options, and checks them. */
static int check_sizes(struct disk_journal *journal, const struct disk_journal_options *options,
                       struct store_error *error)
{
    uint64_t first = options->first_segment_bytes ? options->first_segment_bytes
                                                  : FIRST_SEGMENT_BYTES_DEFAULT;

    journal->segment_bytes = options->segment_bytes ? options->segment_bytes
                                                    : SEGMENT_BYTES_DEFAULT;
    journal->value_bytes_max = options->value_bytes_max ? options->value_bytes_max
                                                        : VALUE_BYTES_MAX_DEFAULT;
    journal->segment_bytes = (journal->segment_bytes + SEGMENT_UNIT - 1) &
                             ~(uint64_t)(SEGMENT_UNIT - 1);
    first = (first + SEGMENT_UNIT - 1) & ~(uint64_t)(SEGMENT_UNIT - 1);
    if (first > journal->segment_bytes)
        first = journal->segment_bytes;
    if (journal->segment_bytes > SEGMENT_BYTES_MAX || first <= SEGMENT_FRAMES_AT ||
        journal->segment_bytes < (uint64_t)journal->value_bytes_max + SEGMENT_FRAMES_AT +
                                     DISK_FRAME_HEADER_BYTES + RECORD_BYTES_MAX)
        return store_error_set(
            error, DECREE_INVALID, 0,
            "the journal's segments must be large enough for one value and at most 1 GiB");
    journal->first_segment_bytes = first;
    return 0;
}

static int open_steps(struct disk_journal *journal, const struct disk_journal_options *options,
                      struct store_error *error)
{
    const char *token = options->cluster_token ? options->cluster_token : "decree";
    struct directory directory = {journal->fs, options->directory, error};
    int result;

    if ((result = check_sizes(journal, options, error)) != 0)
        return result;
    if ((result = directory_check_path(&directory)) != 0)
        return result;
    if (options->member_name == NULL)
        return store_error_set(error, DECREE_INVALID, 0, "the member's name is missing");
    if ((result = identity_init(&journal->identity, token, options->member_name, options->member_id,
                                error)) != 0)
        return result;
    journal->directory = strdup(options->directory);
    if (journal->directory == NULL)
        return store_error_set(error, DECREE_NOMEM, 0, "out of memory");
    if ((result = lock_directory(journal, error)) != 0)
        return result;
    return check_identity(journal, error);
}

int disk_journal_open(struct disk_journal **ret_journal, const struct disk_journal_options *options,
                      struct store_error *ret_error)
{
    struct disk_journal *journal = calloc(1, sizeof(*journal));
    int result;

    if (journal == NULL)
        return store_error_set(ret_error, DECREE_NOMEM, 0, "out of memory");
    journal->fs = options->fs ? options->fs : fs_system();
    journal->lock_file = FILE_NONE;
    journal->file = FILE_NONE;
    journal->needed_lsn = 1;
    journal->spares_syncs = options->spares_syncs;
    journal->check = options->check;
    journal->check_context = options->check_context;
    result = open_steps(journal, options, ret_error);
    if (result != 0) {
        disk_journal_close(journal);
        return result;
    }
    *ret_journal = journal;
    return 0;
}

uint64_t disk_journal_folder_id(const struct disk_journal *journal)
{
    return journal->identity.incarnation;
}

bool disk_journal_is_new(const struct disk_journal *journal)
{
    return journal->is_new;
}

void disk_journal_set_path(struct disk_journal *journal, char *directory)
{
    if (directory == NULL)
        return;
    free(journal->directory);
    journal->directory = directory;
}
