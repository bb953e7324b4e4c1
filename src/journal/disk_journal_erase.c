/* SPDX-License-Identifier: MIT */
/* disk_journal_erase.c -- makes a data directory new again.
 *
 * Segments without an identity are damage, and so is an identity without segments. So the first step
 * renames the identity to "erasing", and the last step deletes that file. An open that finds it in
 * place of the identity completes the work.
 */
#include "checkpoint.h"
#include "disk_journal_inside.h"

static int erase_segments(const struct directory *directory)
{
    char name[FS_NAME_MAX];
    uint64_t number;
    int result;

    while ((result = directory_first_segment(directory, &number)) == 0 && number != 0) {
        segment_name(name, number);
        if ((result = directory_remove(directory, name)) != 0)
            break;
    }
    return result;
}

int disk_journal_finish_erasing(const struct directory *directory)
{
    /* The identity is gone already; that must be durable before anything else is deleted. */
    static const char *const names[] = {IDENTITY_NAME, IDENTITY_NAME ".new", MEMBERS_NAME,
                                        MEMBERS_NAME ".new", END_MARK_NAME};
    bool erasing;
    int result = directory_has(directory, ERASING_NAME, &erasing);

    if (result != 0 || !erasing)
        return result;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if ((result = directory_remove(directory, names[i])) != 0)
            return result;
    segment_remove_unfinished(directory->fs, directory->path);
    if ((result = erase_segments(directory)) != 0)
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
    return disk_journal_finish_erasing(&files);
}
