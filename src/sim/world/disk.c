/* SPDX-License-Identifier: MIT */
/* disk.c -- implements the simulated disk; see disk.h.
 *
 * Each file has two copies of its bytes: the cache, which processes see, and the platter, which is
 * durable. A change of a name stays in a list of pending changes until its directory is synced. A
 * directory is a name whose file has no bytes. "/" always exists.
 */
#include "disk.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appender.h"
#include "disk_file.h"
#include "disk_names.h"
#include "fs_util.h"
#include "random_range.h"

#define DISK_HANDLES_MAX 64
#define DISK_CHANGES_MAX 256

struct disk {
    struct fs fs;
    struct prng prng;
    struct disk_faults faults;
    bool stopped;
    unsigned operations_left; /* counts down until the disk stops; 0: no limit */
    struct disk_file **files;
    unsigned file_count;
    uint64_t files_made;
    struct disk_names seen, platter;
    struct disk_change changes[DISK_CHANGES_MAX];
    unsigned change_count;
    struct disk_file *handles[DISK_HANDLES_MAX];
    bool is_direct[DISK_HANDLES_MAX];
    bool takes_sectors;
    bool is_hidden;         /* see disk_hide() */
    struct disk_name taken; /* see disk_take(); its file may be NULL */
    /* The appender that has begun a write of writing_bytes bytes, or NULL. */
    struct fs_appender *writing;
    size_t writing_bytes;
    ssize_t written; /* the result of that write */
};

static struct disk *disk_of(struct fs *fs)
{
    return (struct disk *)fs;
}

/* Counts an operation that would change the disk. Returns true if the disk has stopped, so that the
 * operation must fail. */
static bool disk_refuses(struct disk *disk)
{
    if (disk->operations_left > 0 && --disk->operations_left == 0)
        disk->stopped = true;
    return disk->stopped;
}

static void disk_change(struct disk *disk, const char *from, const char *to, struct disk_file *file)
{
    struct disk_change *change;

    /* Make the oldest change durable, as a file system would by itself. */
    if (disk->change_count == DISK_CHANGES_MAX) {
        disk_names_change(&disk->platter, &disk->changes[0]);
        memmove(disk->changes, disk->changes + 1, --disk->change_count * sizeof(disk->changes[0]));
    }
    change = &disk->changes[disk->change_count++];
    disk_change_make(change, from, to, file);
    disk_names_change(&disk->seen, change);
}

static struct disk_file *disk_new_file(struct disk *disk, bool is_directory)
{
    disk->files = realloc(disk->files, (disk->file_count + 1) * sizeof(struct disk_file *));
    assert(disk->files != NULL);
    disk->files[disk->file_count] = disk_file_new(is_directory);
    disk->files[disk->file_count]->id = ++disk->files_made;
    return disk->files[disk->file_count++];
}

static struct disk_file *disk_handle(struct disk *disk, int handle)
{
    assert(handle >= 0 && handle < DISK_HANDLES_MAX);
    assert(disk->handles[handle] != NULL);
    return disk->handles[handle];
}

static int disk_new_handle(struct disk *disk, struct disk_file *file, int *ret_handle)
{
    for (int handle = 0; handle < DISK_HANDLES_MAX; handle++) {
        if (disk->handles[handle] == NULL) {
            disk->handles[handle] = file;
            disk->is_direct[handle] = false;
            *ret_handle = handle;
            return 0;
        }
    }
    return -EMFILE;
}

static int disk_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    struct disk *disk = disk_of(fs);
    struct disk_name *name = disk_names_find(&disk->seen, path);
    struct disk_file *file = name != NULL ? name->file : NULL;

    if (disk->stopped)
        return -EIO;
    if (disk->is_hidden)
        return -ENOENT;
    if (file == NULL) {
        if (mode != FS_OPEN_CREATE || !disk_names_has_parent(&disk->seen, path))
            return -ENOENT;
        file = disk_new_file(disk, false);
        disk_change(disk, "", path, file);
    } else if (mode == FS_OPEN_CREATE) {
        /* To truncate a file, give its name to a new file. The old file is kept, because a crash
         * may bring its bytes back. */
        file = disk_new_file(disk, false);
        disk_change(disk, "", path, file);
    }
    return disk_new_handle(disk, file, ret_file);
}

static void disk_close(struct fs *fs, int handle)
{
    struct disk *disk = disk_of(fs);

    disk_handle(disk, handle)->locked = false;
    disk->handles[handle] = NULL;
}

static int disk_size(struct fs *fs, int handle, uint64_t *ret_bytes)
{
    struct disk *disk = disk_of(fs);

    if (disk->stopped)
        return -EIO;
    *ret_bytes = disk_handle(disk, handle)->size;
    return 0;
}

static ssize_t disk_read(struct fs *fs, int handle, void *data, size_t size, uint64_t offset)
{
    struct disk *disk = disk_of(fs);
    const struct disk_file *file = disk_handle(disk, handle);

    if (disk->stopped)
        return -EIO;
    if (offset >= file->size || size == 0)
        return 0;
    if (size > file->size - offset)
        size = (size_t)(file->size - offset);
    if (size > 1 && prng_chance(&disk->prng, disk->faults.write_short))
        size = (size_t)random_between(&disk->prng, 1, size);
    memcpy(data, file->cache + offset, size);
    return (ssize_t)size;
}

static size_t pieces_size(const struct iovec *pieces, int count)
{
    size_t size = 0;

    for (int i = 0; i < count; i++)
        size += pieces[i].iov_len;
    return size;
}

void disk_take_sectors(struct disk *disk)
{
    disk->takes_sectors = true;
}

static size_t disk_direct_unit(const struct disk *disk)
{
    return disk->takes_sectors ? FS_SECTOR_BYTES : FS_BLOCK_BYTES;
}

/* A direct write is durable when it ends, but it syncs no other part of the file. */
static ssize_t disk_write(struct fs *fs, int handle, const struct iovec *pieces, int count,
                          uint64_t offset)
{
    static const int errors[] = {ENOSPC, EDQUOT, EIO, ESTALE, ENOLINK, ETIMEDOUT, EILSEQ, EROFS};
    struct disk *disk = disk_of(fs);
    struct disk_file *file = disk_handle(disk, handle);
    bool is_direct = disk->is_direct[handle];
    size_t size = pieces_size(pieces, count), done = 0,
           unit = is_direct ? disk_direct_unit(disk) : 1;
    int error = 0;

    assert(size % unit == 0 && offset % unit == 0);
    if (disk_refuses(disk) || (!is_direct && prng_chance(&disk->prng, disk->faults.write_fails)))
        return -EIO;
    if (disk->faults.full && offset + size > file->size)
        return -ENOSPC;
    if (size > unit && prng_chance(&disk->prng, disk->faults.write_short))
        size = unit * (size_t)random_between(&disk->prng, 1, size / unit);
    if (is_direct && prng_chance(&disk->prng, disk->faults.medium_fails)) {
        error = errors[prng_below(&disk->prng, sizeof(errors) / sizeof(errors[0]))];
        size = (size_t)prng_below(&disk->prng, size + 1);
        file->ignores_syncs |= error != ENOSPC && error != EDQUOT;
    }
    for (int i = 0; i < count && done < size; i++) {
        size_t part = pieces[i].iov_len < size - done ? pieces[i].iov_len : size - done;

        disk_file_put(file, pieces[i].iov_base, part, offset + done);
        done += part;
    }
    if (is_direct && error == 0 && disk_refuses(disk))
        error = EIO;
    if (is_direct && error == 0 && !file->ignores_syncs)
        disk_file_sync_part(file, done, offset);
    return error != 0 ? -error : (ssize_t)done;
}

static int disk_reserve(struct fs *fs, int handle, uint64_t bytes)
{
    struct disk *disk = disk_of(fs);

    if (disk->stopped)
        return -EIO;
    if (disk->faults.full && bytes > disk_handle(disk, handle)->size)
        return -ENOSPC;
    disk_file_reserve(disk_handle(disk, handle), bytes);
    return 0;
}

static int disk_sync(struct fs *fs, int handle)
{
    struct disk *disk = disk_of(fs);

    if (disk_refuses(disk) || prng_chance(&disk->prng, disk->faults.sync_fails))
        return -EIO;
    if (!disk_handle(disk, handle)->ignores_syncs)
        disk_file_sync(disk_handle(disk, handle));
    return 0;
}

static int disk_sync_directory(struct fs *fs, const char *path)
{
    struct disk *disk = disk_of(fs);
    unsigned kept = 0;

    if (disk_refuses(disk))
        return -EIO;
    if (disk->is_hidden)
        return -ENOENT;
    for (unsigned i = 0; i < disk->change_count; i++) {
        if (disk_change_in(&disk->changes[i], path))
            disk_names_change(&disk->platter, &disk->changes[i]);
        else
            disk->changes[kept++] = disk->changes[i];
    }
    disk->change_count = kept;
    return 0;
}

static int disk_make_directory(struct fs *fs, const char *path)
{
    struct disk *disk = disk_of(fs);

    if (disk->stopped)
        return -EIO;
    if (disk_names_find(&disk->seen, path) != NULL)
        return -EEXIST;
    if (!disk_names_has_parent(&disk->seen, path))
        return -ENOENT;
    disk_change(disk, "", path, disk_new_file(disk, true));
    return 0;
}

static int disk_rename(struct fs *fs, const char *from, const char *to)
{
    struct disk *disk = disk_of(fs);
    struct disk_name *name = disk_names_find(&disk->seen, from);

    if (disk_refuses(disk))
        return -EIO;
    if (name == NULL || disk->is_hidden)
        return -ENOENT;
    disk_change(disk, from, to, name->file);
    return 0;
}

static int disk_unlink(struct fs *fs, const char *path)
{
    struct disk *disk = disk_of(fs);

    if (disk_refuses(disk))
        return -EIO;
    if (disk_names_find(&disk->seen, path) == NULL || disk->is_hidden)
        return -ENOENT;
    disk_change(disk, path, "", NULL);
    return 0;
}

static int disk_list(struct fs *fs, const char *path, int (*entry)(void *context, const char *name),
                     void *context)
{
    struct disk *disk = disk_of(fs);

    if (disk->stopped)
        return -EIO;
    if (disk_names_find(&disk->seen, path) == NULL || disk->is_hidden)
        return -ENOENT;
    for (unsigned i = 0; i < disk->seen.count; i++) {
        const char *found = disk->seen.names[i].path;
        int error = disk_path_in(found, path) ? entry(context, strrchr(found, '/') + 1) : 0;

        if (error != 0)
            return error;
    }
    return 0;
}

static int disk_lock(struct fs *fs, const char *path, int *ret_file)
{
    struct disk *disk = disk_of(fs);
    struct disk_name *name = disk_names_find(&disk->seen, path);
    struct disk_file *file = name != NULL ? name->file : NULL;
    int error;

    if (disk->stopped)
        return -EIO;
    if (disk->is_hidden)
        return -ENOENT;
    if (file != NULL && file->locked)
        return -EWOULDBLOCK;
    if (file == NULL) {
        file = disk_new_file(disk, false);
        disk_change(disk, "", path, file);
    }
    error = disk_new_handle(disk, file, ret_file);
    if (error == 0)
        file->locked = true;
    return error;
}

static int disk_stamp(struct fs *fs, const char *path, struct fs_stamp *ret_stamp)
{
    const struct disk_name *name = disk_names_find(&disk_of(fs)->seen, path);

    if (name == NULL || disk_of(fs)->is_hidden)
        return -ENOENT;
    *ret_stamp = (struct fs_stamp){.id = name->file->id, .bytes = name->file->size};
    return 0;
}

static uint64_t disk_random(struct fs *fs)
{
    return prng_next(&disk_of(fs)->prng);
}

/* --- the device of the shipped appender --- */

static bool disk_is_durable(struct fs *fs, const char *directory, char *ret_kind)
{
    (void)fs, (void)directory;
    memcpy(ret_kind, "simulated", sizeof("simulated"));
    return true;
}

static int device_open(struct fs_appender *appender, const char *path)
{
    struct disk *disk = disk_of(appender->fs);
    int result = disk_open(appender->fs, path, FS_OPEN_WRITE, &appender->file);

    if (result != 0)
        return result;
    disk->is_direct[appender->file] = true;
    appender->unit = disk_direct_unit(disk);
    appender->filled_end = disk_handle(disk, appender->file)->filled;
    return 0;
}

static int device_submit(struct fs_appender *appender, size_t bytes, int event)
{
    struct disk *disk = disk_of(appender->fs);

    (void)event;
    assert(disk->writing == NULL);
    if (prng_chance(&disk->prng, disk->faults.write_fails))
        return -EAGAIN;
    disk->writing = appender;
    disk->writing_bytes = bytes;
    disk->written = -EINPROGRESS;
    return 0;
}

void disk_end_write(struct disk *disk)
{
    const struct fs_appender *appender = disk->writing;

    disk->writing = NULL;
    if (appender != NULL && prng_chance(&disk->prng, disk->faults.write_short))
        disk->written = -EAGAIN;
    else if (appender != NULL)
        disk->written = disk_write(
            &disk->fs, appender->file,
            &(struct iovec){appender->buffer + appender->skipped, disk->writing_bytes}, 1,
            appender->buffer_offset + appender->skipped);
}

static ssize_t device_collect(struct fs_appender *appender, bool wait)
{
    if (wait)
        disk_end_write(disk_of(appender->fs));
    return disk_of(appender->fs)->written;
}

static struct fs_appender *disk_create_appender(struct fs *fs)
{
    static const struct appender_device device = {device_open, device_submit, device_collect};
    struct fs_appender *appender = malloc(sizeof(*appender) + FS_AHEAD_BYTES);

    if (appender != NULL)
        *appender = (struct fs_appender){.device = &device,
                                         .fs = fs,
                                         .file = -1,
                                         .buffer = (uint8_t *)(appender + 1),
                                         .buffer_bytes = FS_AHEAD_BYTES};
    return appender;
}

static void disk_destroy_appender(struct fs_appender *appender)
{
    appender_detach(appender);
    free(appender);
}

static int disk_fill(struct fs *fs, int file, uint64_t size, uint64_t offset)
{
    int result;

    disk_of(fs)->is_direct[file] = true;
    result = fs_write_zeros(fs, file, size, offset);
    disk_of(fs)->is_direct[file] = false;
    return result;
}

static const struct fs_direct_ops disk_direct_ops = {
    .is_durable = disk_is_durable,
    .create = disk_create_appender,
    .destroy = disk_destroy_appender,
    .attach = appender_attach,
    .write = appender_write,
    .begin = appender_begin,
    .end = appender_end,
    .fill = disk_fill,
};

static const struct fs_ops disk_ops = {
    .open = disk_open,
    .close = disk_close,
    .size = disk_size,
    .read = disk_read,
    .write = disk_write,
    .reserve = disk_reserve,
    .sync = disk_sync,
    .sync_directory = disk_sync_directory,
    .make_directory = disk_make_directory,
    .rename = disk_rename,
    .unlink = disk_unlink,
    .list = disk_list,
    .lock = disk_lock,
    .stamp = disk_stamp,
    .random = disk_random,
    .direct = &disk_direct_ops,
};

/* --- the disk --- */

int disk_new(struct disk **ret_disk, uint64_t seed)
{
    struct disk *disk = calloc(1, sizeof(*disk));

    assert(ret_disk != NULL);
    if (disk == NULL)
        return -ENOMEM;
    disk->fs.ops = &disk_ops;
    prng_init(&disk->prng, seed);
    *ret_disk = disk;
    return 0;
}

void disk_free(struct disk *disk)
{
    if (disk == NULL)
        return;
    for (unsigned i = 0; i < disk->file_count; i++)
        disk_file_free(disk->files[i]);
    free(disk->files);
    disk_names_release(&disk->seen);
    disk_names_release(&disk->platter);
    free(disk);
}

struct fs *disk_fs(struct disk *disk)
{
    return &disk->fs;
}

struct disk_faults *disk_faults(struct disk *disk)
{
    return &disk->faults;
}

void disk_stop(struct disk *disk)
{
    disk_put_back(disk);
    disk->stopped = true;
}

void disk_allow(struct disk *disk, unsigned operations)
{
    disk->stopped = false;
    disk->operations_left = operations + 1;
}

static bool disk_file_named(const struct disk *disk, const struct disk_file *file)
{
    for (unsigned i = 0; i < disk->seen.count; i++)
        if (disk->seen.names[i].file == file)
            return true;
    return false;
}

static void disk_drop_nameless(struct disk *disk)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < disk->file_count; i++) {
        if (disk_file_named(disk, disk->files[i]))
            disk->files[kept++] = disk->files[i];
        else
            disk_file_free(disk->files[i]);
    }
    disk->file_count = kept;
}

void disk_restart(struct disk *disk)
{
    memset(disk->handles, 0, sizeof(disk->handles));
    for (unsigned i = 0; i < disk->file_count; i++)
        disk->files[i]->locked = disk->files[i]->ignores_syncs = false;
    disk->stopped = false;
    disk->operations_left = 0;
}

void disk_crash(struct disk *disk)
{
    assert(disk->change_count <= DISK_CHANGES_MAX);
    for (unsigned i = 0; i < disk->change_count; i++)
        if (prng_below(&disk->prng, 2) == 0)
            disk_names_change(&disk->platter, &disk->changes[i]);
    disk->change_count = 0;
    disk_names_drop_orphans(&disk->platter);
    disk_names_copy(&disk->seen, &disk->platter);
    disk_drop_nameless(disk);
    disk_restart(disk);
    for (unsigned i = 0; i < disk->file_count; i++)
        disk_file_crash(disk->files[i], disk->faults.loses_all ? NULL : &disk->prng);
}

const struct disk_names *disk_flush(struct disk *disk)
{
    disk->change_count = 0;
    disk_names_copy(&disk->platter, &disk->seen);
    disk_drop_nameless(disk);
    disk_restart(disk);
    for (unsigned i = 0; i < disk->file_count; i++)
        disk_file_sync(disk->files[i]);
    return &disk->seen;
}

void disk_wipe(struct disk *disk)
{
    disk->seen.count = 0;
    (void)disk_flush(disk);
}

void disk_copy(struct disk *disk, const struct disk *from)
{
    disk_wipe(disk);
    for (unsigned i = 0; i < from->seen.count; i++) {
        const struct disk_name *name = &from->seen.names[i];
        struct disk_file *file = disk_new_file(disk, name->file->is_directory);

        disk_file_put(file, name->file->cache, (size_t)name->file->size, 0);
        disk_change(disk, "", name->path, file);
    }
    (void)disk_flush(disk);
}

void disk_harm(struct disk *disk, const char *path, enum disk_harm harm)
{
    struct disk_file *file = disk_names_find(&disk->seen, path)->file, *other;
    char moved[DISK_PATH_MAX];

    switch (harm) {
    case DISK_DELETE:
        disk_change(disk, path, "", NULL);
        break;
    case DISK_RENAME:
        (void)snprintf(moved, sizeof(moved), "%.200s~", path);
        disk_change(disk, path, moved, file);
        break;
    case DISK_PUT_EMPTY:
    case DISK_PUT_COPY:
        other = disk_new_file(disk, false);
        disk_file_put(other, file->cache, harm == DISK_PUT_COPY ? (size_t)file->size : 0, 0);
        disk_change(disk, "", path, other);
        break;
    }
}

void disk_renumber(struct disk *disk)
{
    for (unsigned i = 0; i < disk->file_count; i++)
        if (!disk->files[i]->locked)
            disk->files[i]->id = ++disk->files_made;
}

void disk_hide(struct disk *disk)
{
    disk->is_hidden = true;
}

void disk_take(struct disk *disk, const char *path)
{
    struct disk_change change;

    disk_put_back(disk);
    if (disk_names_find(&disk->seen, path) == NULL)
        return;
    disk->taken = *disk_names_find(&disk->seen, path);
    disk_change_make(&change, path, "", NULL);
    disk_names_change(&disk->seen, &change);
}

void disk_put_back(struct disk *disk)
{
    struct disk_change change;

    if (disk->taken.file != NULL && disk_names_find(&disk->seen, disk->taken.path) == NULL) {
        disk_change_make(&change, "", disk->taken.path, disk->taken.file);
        disk_names_change(&disk->seen, &change);
    }
    disk->taken.file = NULL;
    disk->is_hidden = false;
}

uint64_t disk_unsynced_bytes(const struct disk *disk)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < disk->file_count; i++)
        bytes += disk_file_unsynced_bytes(disk->files[i]);
    return bytes;
}
