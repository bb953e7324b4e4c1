/* SPDX-License-Identifier: MIT */
/* file_watch.c -- checks that the files which a restart needs are still there; see file_watch.h. */
#include "file_watch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "bytes.h"
#include "checksum.h"
#include "directory.h"
#include "format.h"
#include "fs_direct.h"
#include "fs_util.h"
#include "journal.h"

#define KEPT_BYTES_MAX (64u << 10)

/* The latest sample, and the latest one in an earlier block. A direct write repeats the file's last
 * block, and so may put the first of them back into an old copy. */
struct file_end {
    struct file_sample last, earlier;
};

enum file_state {
    FILE_IS_RIGHT = 0,
    FILE_IS_COPY, /* The owner still uses the original. */
    FILE_IS_GONE,
    FILE_IS_OTHER,
    FILE_IS_SHORT, /* This and the next state concern the original. */
    FILE_IS_OVERWRITTEN
};

struct watched_file {
    struct hash_entry entry; /* must be first */
    struct list_link link;
    uint64_t look;  /* the number of the latest look at this file */
    uint64_t waits; /* For this many checks, the file could have been written again. */
    struct fs_stamp stamp;
    struct file_sample head, middle;
    /* The owner goes on appending to an old copy, so only the end at the last check may be gone. */
    struct file_end end, checked_end;
    uint8_t *kept;    /* the contents, which have head.bytes bytes, or NULL */
    uint64_t lock_id; /* If not 0, the watch has locked this file, and has it open as `lock`. */
    int lock;
    int lock_result; /* of the last attempt to lock the missing file */
    unsigned flags, name_at;
    enum file_state state;
    bool has_stamp, is_lost;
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

static struct watched_file *watch_lock_name(struct file_watch *watch, const char *directory,
                                            const char *name)
{
    char path[FS_PATH_MAX];

    fs_path(path, directory, name);
    return watch_lock_path(watch, path);
}

/* Makes a file count as present, whatever a look that is under way finds. */
static void watch_acquit(struct file_watch *watch, struct watched_file *file)
{
    file->look = ++watch->looks;
    file->state = FILE_IS_RIGHT;
    file->waits = 0;
    file->is_lost = false;
}

void file_watch_init(struct file_watch *watch, struct fs *fs)
{
    *watch = (struct file_watch){.fs = fs, .sample_fs = fs};
    list_init(&watch->files);
}

static void watch_free_file(const struct file_watch *watch, struct watched_file *file)
{
    if (file == NULL)
        return;
    if (file->lock_id != 0)
        watch->fs->ops->close(watch->fs, file->lock);
    free(file->kept);
    free(file);
}

void file_watch_release(struct file_watch *watch)
{
    for (size_t i = 0; i < watch->paths.slot_count; i++)
        watch_free_file(watch, (struct watched_file *)watch->paths.slots[i]);
    hash_table_release(&watch->paths);
}

/* ---- looks at the disk; they work on a private copy of an entry, and return negative errnos ---- */

static bool leads_nowhere(int result)
{
    return result == -ENOENT || result == -ENOTDIR || result == -ELOOP;
}

/* Describes the file, and writes the path at which it really is into whole[FS_PATH_MAX]. */
static int watch_stamp(const struct file_watch *watch, const char *path, struct fs_stamp *stamp,
                       char *whole)
{
    int result = watch->fs->ops->stamp(watch->fs, path, stamp);

    if (result == 0 && stamp->directory != NULL)
        fs_path(whole, stamp->directory, strrchr(path, '/') + 1);
    else
        (void)snprintf(whole, FS_PATH_MAX, "%s", path);
    return result;
}

/* Sets the sample's sum from the file. Bytes after its end count as zeros. */
static int watch_read(const struct file_watch *watch, const char *path, struct file_sample *sample)
{
    uint64_t at = sample->offset, end = at + sample->bytes;
    struct fs *fs = watch->sample_fs;
    int file, result = fs->ops->open(fs, path, FS_OPEN_READ, &file);

    if (result != 0)
        return result;
    if (sample->is_direct && watch->set_direct != NULL)
        (void)watch->set_direct(file, true); /* A copy may lie on another kind of file system. */
    for (sample->sum = 0; at < end && result >= 0;) {
        _Alignas(FS_BLOCK_BYTES) uint8_t data[2 * FS_BLOCK_BYTES] = {0};
        size_t before = (size_t)(at % FS_BLOCK_BYTES);
        size_t bytes = (size_t)min_u64(end - at, sizeof(data) - before);
        size_t size = before + bytes > FS_BLOCK_BYTES ? sizeof(data) : FS_BLOCK_BYTES;

        result = (int)fs_read_all(fs, file, data, size, at - before);
        sample->sum = checksum(data + before, bytes, sample->sum);
        at += bytes;
    }
    fs->ops->close(fs, file);
    return result < 0 ? result : 0;
}

static int watch_learn(const struct file_watch *watch, const char *path, const struct fs_stamp *now,
                       struct watched_file *file)
{
    int result = 0;

    file->stamp = *now;
    file->head.bytes = ((file->flags & FILE_SEALED) != 0 ? 2 : 1) * FS_BLOCK_BYTES;
    if ((file->flags & FILE_KEPT) != 0 && now->bytes <= KEPT_BYTES_MAX)
        file->head.bytes = (uint32_t)now->bytes;
    if ((file->flags & (FILE_OPEN | FILE_MAPPED | FILE_LOCK)) != 0 ||
        (result = watch_read(watch, path, &file->head)) != 0)
        file->head.bytes = 0;
    file->has_stamp = result == 0;
    return result;
}

/* Returns 1 if a sample differs. */
static int watch_compare(const struct file_watch *watch, const char *path,
                         const struct watched_file *file, bool has_end)
{
    const struct file_sample samples[] = {file->head, file->middle, file->checked_end.earlier,
                                          file->checked_end.last, file->end.last};

    for (size_t i = 0; i < (has_end ? sizeof(samples) / sizeof(samples[0]) : 1); i++) {
        struct file_sample found = samples[i];
        int result;

        if (found.bytes == 0 || (i > 0 && found.sum == samples[i - 1].sum))
            continue;
        if ((result = watch_read(watch, path, &found)) != 0)
            return result;
        if (found.sum != samples[i].sum)
            return 1;
    }
    return 0;
}

/* Makes a copy durable, which cp does not do. Returns 1 if the copy has a gap among the frames since
 * the last check. That happens if the owner has written to the original, and then to the copy. */
static int watch_accept_copy(const struct file_watch *watch, const char *path,
                             const struct watched_file *copy)
{
    uint64_t at = copy->checked_end.last.offset;
    struct fs *fs = watch->sample_fs;
    int file, result = fs->ops->open(fs, path, FS_OPEN_READ, &file);

    if (result != 0)
        return result;
    result = fs->ops->sync(fs, file);
    while (result >= 0 && at < copy->end.last.offset) {
        uint8_t header[DISK_FRAME_HEADER_BYTES] = {0};
        struct reader reader;

        result = (int)fs_read_all(fs, file, header, sizeof(header), at);
        reader_init(&reader, header, sizeof(header));
        if (read_u32(&reader) != DISK_FRAME_MAGIC)
            break;
        at = frame_align(at + sizeof(header) + read_u32(&reader));
    }
    fs->ops->close(fs, file);
    return result < 0 ? result : at != copy->end.last.offset;
}

/* Returns the state of a file that exists, or a negative errno. */
static int watch_examine(const struct file_watch *watch, const char *path,
                         const struct fs_stamp *now, const struct watched_file *file)
{
    bool is_original = now->id == file->stamp.id;
    bool is_open = (file->flags & FILE_OPEN) != 0, is_mapped = (file->flags & FILE_MAPPED) != 0;
    int result;

    if ((file->flags & FILE_LOCK) != 0)
        return is_original || now->id == file->lock_id ? FILE_IS_RIGHT : FILE_IS_COPY;
    if (now->bytes < file->stamp.bytes)
        return is_original ? FILE_IS_SHORT : FILE_IS_OTHER;
    if (is_original && is_mapped)
        return FILE_IS_RIGHT;
    result = file->kept != NULL && now->bytes > file->stamp.bytes
                 ? 1
                 : watch_compare(watch, path, file, is_original || !is_open);
    if (result == 0 && (is_original ? file->state != FILE_IS_RIGHT : !is_open))
        result = watch_accept_copy(watch, path, file);
    if (result > 0)
        return is_original ? FILE_IS_OVERWRITTEN : FILE_IS_OTHER;
    return !is_original && (is_open || is_mapped) ? FILE_IS_COPY : result;
}

static int watch_look(const struct file_watch *watch, const char *path, struct watched_file *file)
{
    struct fs_stamp now = {.id = 0};
    char whole[FS_PATH_MAX];
    int result = watch_stamp(watch, path, &now, whole);

    /* The owner must not bring a copy up to date from a spoiled original. */
    if ((file->flags & FILE_OPEN) != 0 && file->state >= FILE_IS_SHORT && now.id != file->stamp.id)
        return 0;
    if (result == 0)
        result = file->has_stamp ? watch_examine(watch, whole, &now, file)
                                 : watch_learn(watch, whole, &now, file);
    if (result < 0 && !leads_nowhere(result))
        return result;
    file->state = result < 0 ? FILE_IS_GONE : (enum file_state)result;
    if (file->state == FILE_IS_RIGHT && (file->flags & FILE_LOCK) == 0) {
        file->stamp = now;
        file->checked_end = file->end;
    }
    return 0;
}

/* ---- verdicts ---- */

/* Returns for how many checks a missing file may wait. 0 means that it cannot be written again. */
static uint64_t watched_file_patience(const struct watched_file *file)
{
    bool is_mapped = (file->flags & FILE_MAPPED) != 0;

    if (file->lock_result == -EWOULDBLOCK || leads_nowhere(file->lock_result))
        return 1;
    /* A start needs no unused segment, but it refuses one with wrong bytes. */
    if (file->flags == FILE_SPARE && file->state != FILE_IS_GONE)
        return FILE_WATCH_PATIENCE;
    if ((file->flags & (FILE_SPARE | FILE_LOCK)) != 0 || (is_mapped && file->state == FILE_IS_COPY))
        return UINT64_MAX;
    /* The owner of a mapped file may get the missing bytes from peers. */
    if (file->kept != NULL || file->state == FILE_IS_COPY ||
        (is_mapped && file->state == FILE_IS_SHORT))
        return FILE_WATCH_PATIENCE;
    return (file->flags & FILE_RENEWABLE) != 0 ? FILE_WATCH_LONG_PATIENCE : 0;
}

static void watch_note_loss(struct file_watch *watch, const struct watched_file *file)
{
    static const char *const texts[] = {
        [FILE_IS_COPY] = "was replaced by a copy that this process has not been able to write to",
        [FILE_IS_GONE] = "was deleted, moved, or hidden by a mount",
        [FILE_IS_OTHER] = "was replaced by another file",
        [FILE_IS_SHORT] = "was truncated",
        [FILE_IS_OVERWRITTEN] = "was overwritten"};
    const char *moved_to = file->stamp.directory;

    (void)store_error_set(
        &watch->loss, DECREE_IO, JOURNAL_FILE_LOST, "%s%s, which a restart needs, %s",
        moved_to != NULL ? moved_to : "", moved_to != NULL ? strrchr(file->path, '/') : file->path,
        file->lock_result == -EWOULDBLOCK ? "is locked by another process" : texts[file->state]);
}

/* Checks one file. The lock is released meanwhile, so the result counts only if the file was in the
 * list all the time, and no other thread has judged it. */
static void watch_check_file(struct file_watch *watch, struct watched_file *file)
{
    uint64_t look = file->look = ++watch->looks;
    bool may_warn = watch->checks >= watch->warning_check;
    struct watched_file copy = *file;
    char path[FS_PATH_MAX];
    int result;

    (void)snprintf(path, sizeof(path), "%s", file->path);
    list_remove(&file->link);
    list_append(&watch->files, &file->link);
    watch_set_lock(watch, false);
    result = watch_look(watch, path, &copy);
    may_warn = may_warn && result != 0 && result != -EMFILE && result != -ENFILE;
    if (may_warn)
        log_warn(watch->logger, "file_unchecked",
                 "path=%s reason=\"%s\" effect=\"the member continues, but a restart may fail\" "
                 "hint=\"check the file's owner, its rights and its disk\"",
                 path, strerror(-result));
    file = watch_lock_path(watch, path);
    if (may_warn)
        watch->warning_check = watch->checks + FILE_WATCH_LONG_PATIENCE;
    if (file == NULL || file->look != look || result != 0)
        return;
    if (copy.checked_end.last.bytes != 0)
        file->checked_end = copy.checked_end;
    if (!file->has_stamp)
        file->head = copy.head;
    file->has_stamp = copy.has_stamp;
    file->stamp = copy.stamp;
    file->state = copy.state;
    if (file->state == FILE_IS_RIGHT)
        file->lock_result = 0;
    file->waits = file->state == FILE_IS_RIGHT ? 0 : file->waits + !watch->is_helpless;
    /* After a loss, the owner moves over to a copy before it acknowledges anything. */
    file->is_lost = file->state != FILE_IS_RIGHT &&
                    (file->waits >= watched_file_patience(file) ||
                     (file->is_lost && (file->flags & FILE_OPEN) != 0));
}

/* Finds the worst loss. Lost files move to the front, so the next check sees if they are back. */
static void watch_sum_up(struct file_watch *watch)
{
    bool misses = false;

    watch->loss.code = 0;
    watch->is_helpless = false;
    for (struct list_link *at = watch->files.next, *next; at != &watch->files; at = next) {
        const struct watched_file *file = list_owner(at, struct watched_file, link);

        next = at->next;
        misses |= file->state != FILE_IS_RIGHT;
        if (!file->is_lost)
            continue;
        if (!watch->is_helpless)
            watch_note_loss(watch, file);
        watch->is_helpless |= watched_file_patience(file) == 0;
        list_remove(at);
        list_append(watch->files.next, at);
    }
    if (misses && !watch->is_helpless)
        atomic_fetch_add(&watch->alarms, 1);
}

int file_watch_check(struct file_watch *watch, size_t count_max, struct store_error *ret_error)
{
    bool has_origin;

    if (watch == NULL)
        return 0;
    has_origin = watch->origin == NULL || !leads_nowhere(watch->enter(watch->origin));
    watch_set_lock(watch, true);
    watch->checks++;
    for (size_t i = 0; i < count_max && i < watch->paths.count; i++)
        watch_check_file(watch, list_owner(watch->files.next, struct watched_file, link));
    if (!watch->loss.fatal && has_origin)
        watch_sum_up(watch);
    else if (!watch->loss.fatal)
        (void)store_error_set(&watch->loss, DECREE_IO, JOURNAL_FILE_LOST,
                              "%s, which a restart needs, was deleted, moved, or hidden by a mount",
                              watch->origin);
    if (watch->loss.code == 0)
        watch->whole_check = watch->checks;
    watch->loss.fatal |= !watch->waits && watch->checks - watch->whole_check >= FILE_WATCH_PATIENCE;
    *ret_error = watch->loss;
    watch_set_lock(watch, false);
    return ret_error->code;
}

bool file_watch_misses(struct file_watch *watch, const char *directory, const char *name)
{
    const struct watched_file *file;
    bool is_missing;

    if (watch == NULL)
        return false;
    file = watch_lock_name(watch, directory, name);
    is_missing = file != NULL && file->state != FILE_IS_RIGHT;
    watch_set_lock(watch, false);
    return is_missing;
}

bool file_watch_has_loss(struct file_watch *watch)
{
    bool has_loss;

    if (watch == NULL)
        return false;
    watch_set_lock(watch, true);
    has_loss = watch->loss.code == DECREE_IO;
    watch_set_lock(watch, false);
    return has_loss;
}

/* ---- writing files again ---- */

static int watch_lock_again(struct file_watch *watch, struct watched_file *file,
                            struct store_error *error)
{
    struct fs *fs = watch->fs;
    struct fs_stamp now;
    int lock, result = fs->ops->lock(fs, file->path, &lock);
    uint64_t id = file->lock_id;

    /* A tool that joins equal files by hard links has made this the lock of another folder. */
    if (result == -EWOULDBLOCK && fs->ops->stamp(fs, file->path, &now) == 0 && now.is_shared &&
        fs->ops->unlink(fs, file->path) == 0)
        result = fs->ops->lock(fs, file->path, &lock);
    if (result == 0 && id != 0)
        fs->ops->close(fs, file->lock);
    if (result == 0)
        id = max_u64(fs_file_id(fs, file->path), 1);
    watch_set_lock(watch, true);
    file->lock = result == 0 ? lock : file->lock;
    file->lock_id = id;
    file->lock_result = result;
    watch_set_lock(watch, false);
    return result == 0 ? 0 : fs_fail(error, result, "lock", file->path);
}

static int watch_write_again(const struct file_watch *watch, const struct watched_file *file,
                             struct store_error *error)
{
    const char *name = strrchr(file->path, '/') + 1;
    char folder[FS_PATH_MAX];

    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(name - 1 - file->path), file->path);
    if (name != file->path + file->name_at) /* The file lies in a subfolder. */
        (void)watch->fs->ops->make_directory(watch->fs, folder);
    return directory_replace(&(struct directory){watch->fs, folder, error}, name, file->kept,
                             file->head.bytes);
}

static struct watched_file *watch_find_missing(struct file_watch *watch, enum file_watch_flag flag)
{
    for (struct list_link *at = watch->files.next; at != &watch->files; at = at->next) {
        struct watched_file *file = list_owner(at, struct watched_file, link);

        if (file->state != FILE_IS_RIGHT && (file->flags & flag) != 0 &&
            (flag == FILE_LOCK || file->kept != NULL))
            return file;
    }
    return NULL;
}

int file_watch_renew(struct file_watch *watch, enum file_watch_flag flag,
                     struct store_error *ret_error)
{
    struct watched_file *file;
    int result;

    watch_set_lock(watch, true);
    while (!watch->is_helpless && (file = watch_find_missing(watch, flag)) != NULL) {
        watch_set_lock(watch, false);
        result = flag == FILE_LOCK ? watch_lock_again(watch, file, ret_error)
                                   : watch_write_again(watch, file, ret_error);
        if (result != 0)
            return result;
        log_info(watch->logger, "file_renewed", "path=%s", file->path);
        watch_set_lock(watch, true);
        watch_acquit(watch, file);
    }
    watch_set_lock(watch, false);
    return 0;
}

/* ---- the list ---- */

static void watch_keep(const struct file_watch *watch, const char *directory, const char *name,
                       struct watched_file *file)
{
    struct store_error ignored;
    size_t size;

    if ((file->flags & FILE_KEPT) == 0 || !file->has_stamp || file->stamp.bytes > KEPT_BYTES_MAX ||
        directory_read_all(&(struct directory){watch->sample_fs, directory, &ignored}, name,
                           KEPT_BYTES_MAX, &file->kept, &size) != 0 ||
        size == file->head.bytes)
        return;
    free(file->kept);
    file->kept = NULL;
}

static bool watch_insert(struct file_watch *watch, const char *path,
                         const struct watched_file *found)
{
    size_t size = strlen(path);
    struct watched_file *file = malloc(sizeof(*file) + size + 1);

    if (file == NULL || !hash_table_reserve(&watch->paths, watch->paths.count + 1)) {
        free(file);
        watch->loss = (struct store_error){DECREE_NOMEM, ENOMEM, true,
                                           "the journal is out of memory"};
        return false;
    }
    *file = *found;
    file->entry.hash = checksum(path, size, 0);
    memcpy(file->path, path, size + 1);
    hash_table_insert(&watch->paths, &file->entry);
    list_init(&file->link);
    list_append(&watch->files, &file->link);
    return true;
}

void file_watch_add(struct file_watch *watch, const char *directory, const char *name,
                    unsigned flags)
{
    struct watched_file found = {.flags = flags};
    char path[FS_PATH_MAX];

    if (watch == NULL)
        return;
    fs_path(path, directory, name);
    found.name_at = (unsigned)strlen(directory) + 1;
    (void)watch_look(watch, path, &found);
    if ((flags & FILE_OPTIONAL) != 0 && found.stamp.id == 0)
        return;
    watch_keep(watch, directory, name, &found);
    if (watch_lock_path(watch, path) != NULL || !watch_insert(watch, path, &found))
        free(found.kept);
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
    if (watch_stamp(watch, path, &stamp, whole) != 0 || watch_read(watch, whole, &sample) != 0)
        return;
    if ((file = watch_lock_path(watch, path)) != NULL)
        file->middle = sample;
    watch_set_lock(watch, false);
}

void file_watch_expect(struct file_watch *watch, const char *directory, const char *name,
                       struct file_sample sample)
{
    struct watched_file *file;

    if (watch == NULL)
        return;
    if ((file = watch_lock_name(watch, directory, name)) != NULL) {
        if (sample.offset / FS_BLOCK_BYTES != file->end.last.offset / FS_BLOCK_BYTES)
            file->end.earlier = file->end.last;
        file->end.last = sample;
        if (file->checked_end.last.bytes == 0)
            file->checked_end = file->end;
    }
    watch_set_lock(watch, false);
}

void file_watch_change(struct file_watch *watch, const char *directory, const char *name,
                       unsigned flags, uint64_t id)
{
    struct watched_file *file;

    if (watch == NULL)
        return;
    if ((file = watch_lock_name(watch, directory, name)) != NULL) {
        watch_acquit(watch, file);
        file->flags = flags;
        if ((flags & FILE_OPEN) != 0)
            file->stamp.id = id;
    }
    watch_set_lock(watch, false);
}

void file_watch_drop(struct file_watch *watch, const char *directory, const char *name)
{
    struct watched_file *file;

    if (watch == NULL)
        return;
    if ((file = watch_lock_name(watch, directory, name)) != NULL) {
        hash_table_remove(&watch->paths, &file->entry);
        list_remove(&file->link);
    }
    watch_set_lock(watch, false);
    watch_free_file(watch, file);
}
