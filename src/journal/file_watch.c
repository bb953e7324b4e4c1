/* SPDX-License-Identifier: MIT */
/* file_watch.c -- checks that the files which a restart needs are still there; see file_watch.h. */
#include "file_watch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "fs_util.h"
#include "journal.h"

struct watched_file {
    struct hash_entry entry; /* must be first */
    struct list_link link;
    uint64_t look; /* the number of the latest look at this file */
    uint64_t
        last_check; /* If not 0, the file has failed a check, and is lost if it fails this one. */
    struct fs_stamp stamp;
    unsigned flags;
    bool has_stamp, is_missing;
    char path[];
};

static void watch_set_lock(struct file_watch *watch, bool is_locked)
{
    if (watch->set_lock != NULL)
        watch->set_lock(watch, is_locked);
}

/* Takes the lock, and returns the entry of the path, or NULL. */
static struct watched_file *watch_lock_path(struct file_watch *watch, const char *path)
{
    uint64_t hash = checksum(path, strlen(path), 0);
    struct watched_file *file;
    size_t place;

    watch_set_lock(watch, true);
    place = hash_table_begin(&watch->paths, hash);
    do
        file = (struct watched_file *)hash_table_next(&watch->paths, hash, &place);
    while (file != NULL && strcmp(file->path, path) != 0);
    return file;
}

void file_watch_init(struct file_watch *watch, struct fs *fs)
{
    *watch = (struct file_watch){.fs = fs};
    list_init(&watch->files);
}

void file_watch_release(struct file_watch *watch)
{
    for (size_t i = 0; i < watch->paths.slot_count; i++)
        free(watch->paths.slots[i]);
    hash_table_release(&watch->paths);
}

/* ---- checks ---- */

static int watch_stamp(const struct file_watch *watch, const char *path, struct fs_stamp *stamp)
{
    char whole[FS_PATH_MAX];
    int result = watch->fs->ops->stamp(watch->fs, path, stamp);

    if (result == 0 || path[0] == '/' || watch->origin == NULL ||
        snprintf(whole, sizeof(whole), "%s/%s", watch->origin, path) >= (int)sizeof(whole))
        return result;
    return watch->fs->ops->stamp(watch->fs, whole, stamp) == 0 ? 0 : result;
}

/* Returns what has happened to the file, or NULL. FUSE and overlayfs may give a closed file another
 * number, so its size and time identify it too. */
static const char *watched_file_harm(const struct watched_file *file, int result,
                                     const struct fs_stamp *now)
{
    if (result == -ENOENT || result == -ENOTDIR)
        return "was deleted, moved, or hidden by a mount";
    if (result != 0 || !file->has_stamp)
        return NULL;
    if (now->id == file->stamp.id)
        return now->bytes < file->stamp.bytes ? "was truncated" : NULL;
    return (file->flags & FILE_OPEN) != 0 || now->bytes != file->stamp.bytes ||
                   now->modified_ns != file->stamp.modified_ns
               ? "was replaced by another file"
               : NULL;
}

static void watch_note_loss(struct file_watch *watch, const struct watched_file *file,
                            const char *harm, int result)
{
    const char *moved_to = file->stamp.directory;

    if (watch->loss.code == 0)
        (void)store_error_set(
            &watch->loss, DECREE_IO, JOURNAL_FILE_LOST, "%s%s, which a restart needs, %s%s",
            moved_to != NULL ? moved_to : "",
            moved_to != NULL ? strrchr(file->path, '/') : file->path,
            harm != NULL ? harm : "cannot be reached: ", harm != NULL ? "" : strerror(-result));
}

static void watch_judge(struct file_watch *watch, struct watched_file *file, int result,
                        const struct fs_stamp *stamp)
{
    const char *harm = watched_file_harm(file, result, stamp);

    file->is_missing = harm != NULL;
    if (result == 0 && harm == NULL) {
        file->stamp = *stamp;
        file->has_stamp = true;
        file->last_check = 0;
        return;
    }
    if (file->last_check == 0)
        file->last_check = watch->checks + FILE_WATCH_PATIENCE;
    if (watch->checks >= file->last_check || (harm != NULL && (file->flags & FILE_RENEWABLE) == 0))
        watch_note_loss(watch, file, harm, result);
    else if (harm != NULL)
        atomic_fetch_add(&watch->alarms, 1);
}

/* Checks one file. The lock is released meanwhile, so the result counts only if the file was in the
 * list all the time, and no other thread has judged it. */
static void watch_check_file(struct file_watch *watch, struct watched_file *file)
{
    uint64_t look = file->look = ++watch->looks;
    struct fs_stamp stamp = {.id = 0};
    char path[FS_PATH_MAX];
    int result;

    (void)snprintf(path, sizeof(path), "%s", file->path);
    list_remove(&file->link);
    list_append(&watch->files, &file->link);
    watch_set_lock(watch, false);
    result = watch_stamp(watch, path, &stamp);
    file = watch_lock_path(watch, path);
    if (file != NULL && file->look == look)
        watch_judge(watch, file, result, &stamp);
}

int file_watch_check(struct file_watch *watch, size_t count_max, struct store_error *ret_error)
{
    int result;

    if (watch == NULL)
        return 0;
    watch_set_lock(watch, true);
    watch->checks++;
    for (size_t i = 0; i < count_max && i < watch->paths.count && watch->loss.code == 0; i++)
        watch_check_file(watch, list_owner(watch->files.next, struct watched_file, link));
    if ((result = watch->loss.code) != 0) {
        *ret_error = watch->loss;
        ret_error->fatal = true;
    }
    watch_set_lock(watch, false);
    return result;
}

bool file_watch_misses(struct file_watch *watch, const char *directory, const char *name)
{
    const struct watched_file *file;
    char path[FS_PATH_MAX];
    bool is_missing;

    if (watch == NULL)
        return false;
    fs_path(path, directory, name);
    file = watch_lock_path(watch, path);
    is_missing = file != NULL && file->is_missing;
    watch_set_lock(watch, false);
    return is_missing;
}

bool file_watch_has_loss(struct file_watch *watch)
{
    bool has_loss;

    if (watch == NULL)
        return false;
    watch_set_lock(watch, true);
    has_loss = watch->loss.system_errno == JOURNAL_FILE_LOST;
    watch_set_lock(watch, false);
    return has_loss;
}

/* ---- the list ---- */

static struct watched_file *watch_insert(struct file_watch *watch, const char *path, unsigned flags)
{
    size_t size = strlen(path);
    struct watched_file *file = calloc(1, sizeof(*file) + size + 1);

    if (file == NULL || !hash_table_reserve(&watch->paths, watch->paths.count + 1)) {
        free(file);
        if (watch->loss.code == 0)
            (void)store_error_set(&watch->loss, DECREE_NOMEM, ENOMEM,
                                  "the journal is out of memory");
        return NULL;
    }
    file->entry.hash = checksum(path, size, 0);
    file->flags = flags;
    memcpy(file->path, path, size + 1);
    hash_table_insert(&watch->paths, &file->entry);
    list_init(&file->link);
    list_append(&watch->files, &file->link);
    return file;
}

void file_watch_add(struct file_watch *watch, const char *directory, const char *name,
                    unsigned flags)
{
    struct fs_stamp stamp = {.id = 0};
    struct watched_file *file;
    char path[FS_PATH_MAX];
    int result;

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    result = watch_stamp(watch, path, &stamp);
    if (result != 0 && (flags & FILE_OPTIONAL) != 0)
        return;
    if (watch_lock_path(watch, path) == NULL && (file = watch_insert(watch, path, flags)) != NULL)
        watch_judge(watch, file, result, &stamp);
    watch_set_lock(watch, false);
}

void file_watch_drop(struct file_watch *watch, const char *directory, const char *name)
{
    struct watched_file *file;
    char path[FS_PATH_MAX];

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    if ((file = watch_lock_path(watch, path)) != NULL) {
        hash_table_remove(&watch->paths, &file->entry);
        list_remove(&file->link);
    }
    watch_set_lock(watch, false);
    free(file);
}

void file_watch_suspend(struct file_watch *watch, const char *directory, const char *name)
{
    struct watched_file *file;
    char path[FS_PATH_MAX];

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    if ((file = watch_lock_path(watch, path)) != NULL)
        watch_check_file(watch, file);
    watch_set_lock(watch, false);
    file_watch_drop(watch, directory, name);
}
