/* SPDX-License-Identifier: MIT */
/* file_watch.c -- checks that the files which a restart needs are still there; see file_watch.h. */
#include "file_watch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "fs_direct.h"
#include "fs_util.h"
#include "journal.h"

/* The latest sample, and the latest one in an earlier block. A direct write repeats the file's last
 * block, and so may put the first of them back into an old copy. */
struct file_end {
    struct file_sample last, earlier;
};

struct watched_file {
    struct hash_entry entry; /* must be first */
    struct list_link link;
    uint64_t look; /* the number of the latest look at this file */
    uint64_t
        last_check; /* If not 0, the file has failed a check, and is lost if it fails this one. */
    struct fs_stamp stamp;
    struct file_sample head;
    /* The owner goes on appending to an old copy, so only the end at the last check may be gone. */
    struct file_end end, checked_end;
    unsigned flags;
    bool has_stamp, is_missing, is_overwritten, is_unread;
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
    *watch = (struct file_watch){.fs = fs, .sample_fs = fs};
    list_init(&watch->files);
}

void file_watch_release(struct file_watch *watch)
{
    for (size_t i = 0; i < watch->paths.slot_count; i++)
        free(watch->paths.slots[i]);
    hash_table_release(&watch->paths);
}

/* ---- checks ---- */

/* Describes the file, and writes the path at which it really is into whole[FS_PATH_MAX]. */
static int watch_stamp(const struct file_watch *watch, const char *path, struct fs_stamp *stamp,
                       char *whole)
{
    int result = watch->fs->ops->stamp(watch->fs, path, stamp);

    if (result == 0 && stamp->directory != NULL)
        fs_path(whole, stamp->directory, strrchr(path, '/') + 1);
    else
        (void)snprintf(whole, FS_PATH_MAX, "%s", path);
    if (result == 0 || path[0] == '/' || watch->origin == NULL ||
        snprintf(whole, FS_PATH_MAX, "%s/%s", watch->origin, path) >= (int)FS_PATH_MAX)
        return result;
    return watch->fs->ops->stamp(watch->fs, whole, stamp) == 0 ? 0 : result;
}

/* Sets the sample's sum from the file. Bytes after its end count as zeros. Returns false after an
 * error, which proves nothing, because the process may only lack descriptors. */
static bool watch_read(const struct file_watch *watch, const char *path, struct file_sample *sample)
{
    _Alignas(FS_BLOCK_BYTES) uint8_t data[2 * FS_BLOCK_BYTES] = {0};
    size_t before = (size_t)(sample->offset % FS_BLOCK_BYTES);
    size_t size = before + sample->bytes > FS_BLOCK_BYTES ? sizeof(data) : FS_BLOCK_BYTES;
    struct fs *fs = watch->sample_fs;
    ssize_t got = -1;
    int file;

    if (fs->ops->open(fs, path, FS_OPEN_READ, &file) != 0)
        return false;
    if (!sample->is_direct || watch->set_direct == NULL || watch->set_direct(file, true) == 0)
        got = fs_read_all(fs, file, data, size, sample->offset - before);
    fs->ops->close(fs, file);
    sample->sum = checksum(data + before, sample->bytes, 0);
    return got >= 0;
}

static struct file_sample watch_read_head(const struct file_watch *watch, const char *path,
                                          unsigned flags)
{
    struct file_sample head = {.bytes = ((flags & FILE_SEALED) != 0 ? 2 : 1) * FS_BLOCK_BYTES};

    if ((flags & (FILE_OPEN | FILE_CHANGING)) != 0 || !watch_read(watch, path, &head))
        head.bytes = 0;
    return head;
}

/* Compares the samples if the file may have changed. `copy` is a private copy of its entry. */
static void watch_compare(const struct file_watch *watch, const char *path,
                          const struct fs_stamp *now, struct watched_file *copy)
{
    const struct file_sample samples[] = {copy->head, copy->checked_end.earlier,
                                          copy->checked_end.last, copy->end.last};

    if (!copy->is_unread && now->modified_ns == copy->stamp.modified_ns &&
        copy->end.last.offset == copy->checked_end.last.offset)
        return;
    copy->is_unread = false;
    for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
        struct file_sample found = samples[i];

        if (found.bytes != 0 && !watch_read(watch, path, &found))
            copy->is_unread = true;
        else if (found.sum != samples[i].sum)
            copy->is_overwritten = true;
    }
    if (!copy->is_unread)
        copy->checked_end = copy->end;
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
    if (now->id == file->stamp.id && now->bytes < file->stamp.bytes)
        return "was truncated";
    if (now->id == file->stamp.id)
        return file->is_overwritten ? "was overwritten" : NULL;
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
    bool has_no_copy = (file->flags & FILE_MAPPED) != 0 && result == 0 &&
                       stamp->id == file->stamp.id;

    file->is_missing = harm != NULL;
    if (result == 0 && harm == NULL) {
        file->stamp = *stamp;
        file->has_stamp = true;
        file->last_check = 0;
        return;
    }
    if (file->last_check == 0)
        file->last_check = watch->checks +
                           (has_no_copy ? FILE_WATCH_MAPPED_PATIENCE : FILE_WATCH_PATIENCE);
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
    struct watched_file copy = *file;
    struct fs_stamp stamp = {.id = 0};
    char path[FS_PATH_MAX], whole[FS_PATH_MAX];
    int result;

    (void)snprintf(path, sizeof(path), "%s", file->path);
    list_remove(&file->link);
    list_append(&watch->files, &file->link);
    watch_set_lock(watch, false);
    if ((result = watch_stamp(watch, path, &stamp, whole)) == 0)
        watch_compare(watch, whole, &stamp, &copy);
    file = watch_lock_path(watch, path);
    if (file == NULL || file->look != look)
        return;
    if (copy.checked_end.last.bytes != 0)
        file->checked_end = copy.checked_end;
    file->is_unread = copy.is_unread;
    file->is_overwritten = copy.is_overwritten;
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
    struct file_sample head = {.bytes = 0};
    char path[FS_PATH_MAX], whole[FS_PATH_MAX];
    int result;

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    if ((result = watch_stamp(watch, path, &stamp, whole)) == 0)
        head = watch_read_head(watch, whole, flags);
    else if ((flags & FILE_OPTIONAL) != 0)
        return;
    if (watch_lock_path(watch, path) == NULL && (file = watch_insert(watch, path, flags)) != NULL) {
        file->head = head;
        watch_judge(watch, file, result, &stamp);
    }
    watch_set_lock(watch, false);
}

void file_watch_sample(struct file_watch *watch, const char *directory, const char *name,
                       uint64_t offset)
{
    struct file_sample sample = {.offset = offset, .bytes = FS_BLOCK_BYTES};
    char path[FS_PATH_MAX], whole[FS_PATH_MAX];
    struct fs_stamp stamp = {.id = 0};
    struct watched_file *file;

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    if (watch_stamp(watch, path, &stamp, whole) != 0 || !watch_read(watch, whole, &sample))
        return;
    if ((file = watch_lock_path(watch, path)) != NULL)
        file->head = sample;
    watch_set_lock(watch, false);
}

void file_watch_expect(struct file_watch *watch, const char *directory, const char *name,
                       struct file_sample sample)
{
    struct watched_file *file;
    char path[FS_PATH_MAX];

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    if ((file = watch_lock_path(watch, path)) != NULL) {
        if (sample.offset / FS_BLOCK_BYTES != file->end.last.offset / FS_BLOCK_BYTES)
            file->end.earlier = file->end.last;
        file->end.last = sample;
        if (file->checked_end.last.bytes == 0)
            file->checked_end = file->end;
    }
    watch_set_lock(watch, false);
}

void file_watch_note_close(struct file_watch *watch, const char *directory, const char *name)
{
    char path[FS_PATH_MAX], whole[FS_PATH_MAX];
    struct fs_stamp stamp = {.id = 0};
    struct watched_file *file;
    int result;

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    result = watch_stamp(watch, path, &stamp, whole);
    if ((file = watch_lock_path(watch, path)) != NULL) {
        file->look = ++watch->looks;
        watch_judge(watch, file, result, &stamp);
        file->flags &= ~(unsigned)FILE_OPEN;
        file->is_unread = true;
    }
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
