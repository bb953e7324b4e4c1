/* SPDX-License-Identifier: MIT */
/* fs_trial.c -- a file system that keeps all changes in memory; see fs_trial.h. A file consists of
 * the bytes of the real file, if that exists, and a list of writes that override them. */
#include "fs_trial.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "array.h"

#define NO_FILE (-1)

struct trial_write {
    struct trial_write *next; /* the write that was made after this write */
    uint64_t offset;
    size_t size;
    /* The write has only zeros, and `data` is empty. A new segment consists of such writes. */
    bool is_zeros;
    uint8_t data[] __attribute__((counted_by(size)));
};

struct trial_file {
    struct trial_file *next;
    char *path;   /* NULL if the file was deleted or replaced */
    char *origin; /* the path of the real file; NULL if it exists only in memory */
    uint64_t size;
    struct trial_write *writes, **writes_end;
};

struct trial_handle {
    bool is_open;
    struct trial_file *file; /* NULL if the handle stands for a file lock */
    int inner;               /* the real file, or NO_FILE */
};

struct fs_trial {
    struct fs fs;
    struct fs *inner;
    pthread_mutex_t mutex; /* protects the files and the handles */
    struct trial_file *files;
    struct trial_handle *handles;
    size_t handle_count, handle_capacity;
};

static struct fs_trial *trial_enter(struct fs *fs)
{
    struct fs_trial *trial = (struct fs_trial *)fs;

    pthread_mutex_lock(&trial->mutex);
    return trial;
}

static int trial_leave(struct fs_trial *trial, int result)
{
    pthread_mutex_unlock(&trial->mutex);
    return result;
}

/* ---- names ---- */

/* Returns true if this file system has its own entry for the path, so that the real file system
 * must not be asked. */
static bool trial_knows(const struct fs_trial *trial, const char *path,
                        struct trial_file **ret_file)
{
    bool is_known = false;

    *ret_file = NULL;
    for (struct trial_file *file = trial->files; file != NULL; file = file->next) {
        if (file->path != NULL && strcmp(file->path, path) == 0)
            *ret_file = file;
        is_known |= file->origin != NULL && strcmp(file->origin, path) == 0;
    }
    return is_known || *ret_file != NULL;
}

static int trial_add(struct fs_trial *trial, const char *path, bool is_real,
                     struct trial_file **ret_file)
{
    struct trial_file *file = calloc(1, sizeof(*file));

    if (file == NULL)
        return -ENOMEM;
    *file = (struct trial_file){.next = trial->files,
                                .path = strdup(path),
                                .origin = is_real ? strdup(path) : NULL,
                                .writes_end = &file->writes};
    trial->files = *ret_file = file;
    return file->path == NULL || (is_real && file->origin == NULL) ? -ENOMEM : 0;
}

static int trial_find(struct fs_trial *trial, const char *path, struct trial_file **ret_file)
{
    struct fs *inner = trial->inner;
    uint64_t size;
    int real, result;

    if (trial_knows(trial, path, ret_file))
        return *ret_file != NULL ? 0 : -ENOENT;
    if ((result = inner->ops->open(inner, path, FS_OPEN_READ, &real)) != 0)
        return result;
    result = inner->ops->size(inner, real, &size);
    inner->ops->close(inner, real);
    if (result == 0 && (result = trial_add(trial, path, true, ret_file)) == 0)
        (*ret_file)->size = size;
    return result;
}

static int trial_remove(struct fs_trial *trial, const char *path)
{
    struct trial_file *file;
    int result = trial_find(trial, path, &file);

    if (result != 0)
        return result;
    free(file->path);
    file->path = NULL;
    return 0;
}

static int trial_unlink(struct fs *fs, const char *path)
{
    struct fs_trial *trial = trial_enter(fs);

    return trial_leave(trial, trial_remove(trial, path));
}

static int trial_rename(struct fs *fs, const char *from, const char *to)
{
    struct fs_trial *trial = trial_enter(fs);
    struct trial_file *file;
    int result = trial_find(trial, from, &file);

    if (result != 0 || strcmp(from, to) == 0)
        return trial_leave(trial, result);
    if ((result = trial_remove(trial, to)) != 0 && result != -ENOENT)
        return trial_leave(trial, result);
    free(file->path);
    file->path = strdup(to);
    return trial_leave(trial, file->path != NULL ? 0 : -ENOMEM);
}

struct trial_listing {
    const struct fs_trial *trial;
    const char *directory;
    char **names;
    size_t count, capacity;
};

static int listing_add(struct trial_listing *listing, const char *name)
{
    char *copy = ARRAY_RESERVE(listing->names, listing->capacity, listing->count + 1, 16)
                     ? strdup(name)
                     : NULL;

    if (copy == NULL)
        return -ENOMEM;
    listing->names[listing->count++] = copy;
    return 0;
}

/* Returns the name of the file if the path lies directly in the directory, and otherwise NULL. */
static const char *name_within(const char *directory, const char *path)
{
    size_t size = strlen(directory);

    if (path == NULL || strncmp(path, directory, size) != 0 || path[size] != '/')
        return NULL;
    return strchr(path + size + 1, '/') == NULL ? path + size + 1 : NULL;
}

static int listing_add_real(void *context, const char *name)
{
    struct trial_listing *listing = context;

    for (const struct trial_file *file = listing->trial->files; file != NULL; file = file->next) {
        const char *origin = name_within(listing->directory, file->origin);

        if (origin != NULL && strcmp(origin, name) == 0)
            return 0;
    }
    return listing_add(listing, name);
}

/* The names are collected first, because the caller's function may use the file system. */
static int trial_list(struct fs *fs, const char *path,
                      int (*entry)(void *context, const char *name), void *context)
{
    struct fs_trial *trial = trial_enter(fs);
    struct trial_listing listing = {.trial = trial, .directory = path};
    int result = trial->inner->ops->list(trial->inner, path, listing_add_real, &listing);

    for (struct trial_file *file = trial->files; result == 0 && file != NULL; file = file->next)
        if (name_within(path, file->path) != NULL)
            result = listing_add(&listing, name_within(path, file->path));
    (void)trial_leave(trial, 0);
    for (size_t i = 0; i < listing.count; i++) {
        if (result == 0)
            result = entry(context, listing.names[i]);
        free(listing.names[i]);
    }
    free(listing.names);
    return result;
}

/* ---- handles ---- */

/* Allocates a handle for the file. It takes ownership of the descriptor `real`, even if it
 * fails. */
static int trial_hand_out(struct fs_trial *trial, struct trial_file *file, int real,
                          int *ret_handle)
{
    size_t at = 0;

    while (at < trial->handle_count && trial->handles[at].is_open)
        at++;
    if (!ARRAY_RESERVE(trial->handles, trial->handle_capacity, at + 1, 8)) {
        if (real != NO_FILE)
            trial->inner->ops->close(trial->inner, real);
        return -ENOMEM;
    }
    trial->handle_count += at == trial->handle_count;
    trial->handles[at] = (struct trial_handle){true, file, real};
    *ret_handle = (int)at;
    return 0;
}

/* The real file is opened in the caller's mode, although nothing is written to it. So the trial
 * also finds out if the permission to write is missing. */
static int trial_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_handle)
{
    struct fs_trial *trial = trial_enter(fs);
    struct trial_file *file = NULL;
    int real = NO_FILE;
    int result = mode == FS_OPEN_CREATE ? trial_remove(trial, path)
                                        : trial_find(trial, path, &file);

    if (mode == FS_OPEN_CREATE && (result == 0 || result == -ENOENT))
        result = trial_add(trial, path, false, &file);
    if (result == 0 && file->origin != NULL)
        result = trial->inner->ops->open(trial->inner, file->origin, mode, &real);
    return trial_leave(trial, result != 0 ? result : trial_hand_out(trial, file, real, ret_handle));
}

/* If the lock file does not exist, locking succeeds without a real lock. No other process can
 * hold a lock on a missing file, and taking a real lock would create the file. */
static int trial_lock(struct fs *fs, const char *path, int *ret_handle)
{
    struct fs_trial *trial = trial_enter(fs);
    struct trial_file *file;
    int real = NO_FILE, result = trial_find(trial, path, &file);

    if (result == 0 && file->origin != NULL)
        result = trial->inner->ops->lock(trial->inner, file->origin, &real);
    else if (result == -ENOENT)
        result = 0;
    return trial_leave(trial, result != 0 ? result : trial_hand_out(trial, NULL, real, ret_handle));
}

static void trial_close(struct fs *fs, int handle)
{
    struct fs_trial *trial = trial_enter(fs);

    if (trial->handles[handle].inner != NO_FILE)
        trial->inner->ops->close(trial->inner, trial->handles[handle].inner);
    trial->handles[handle].is_open = false;
    (void)trial_leave(trial, 0);
}

/* ---- contents ---- */

static int trial_size(struct fs *fs, int handle, uint64_t *ret_bytes)
{
    struct fs_trial *trial = trial_enter(fs);

    *ret_bytes = trial->handles[handle].file->size;
    return trial_leave(trial, 0);
}

static void show_write(const struct trial_write *write, uint8_t *data, size_t size, uint64_t offset)
{
    uint64_t begin = max_u64(offset, write->offset);
    uint64_t end = min_u64(offset + size, write->offset + write->size);

    if (begin < end && write->is_zeros)
        memset(data + (begin - offset), 0, (size_t)(end - begin));
    else if (begin < end)
        memcpy(data + (begin - offset), write->data + (begin - write->offset),
               (size_t)(end - begin));
}

static ssize_t trial_read(struct fs *fs, int handle, void *data, size_t size, uint64_t offset)
{
    struct fs_trial *trial = trial_enter(fs);
    const struct trial_file *file = trial->handles[handle].file;
    int real = trial->handles[handle].inner;
    ssize_t got = 0;

    size = offset < file->size ? (size_t)min_u64(size, file->size - offset) : 0;
    if (size > 0 && real != NO_FILE)
        got = trial->inner->ops->read(trial->inner, real, data, size, offset);
    if (size > 0 && got == 0) { /* behind the end of the real file */
        memset(data, 0, size);
        got = (ssize_t)size;
    }
    for (const struct trial_write *write = file->writes; got > 0 && write != NULL;
         write = write->next)
        show_write(write, data, (size_t)got, offset);
    (void)trial_leave(trial, 0);
    return got;
}

static bool file_write(struct trial_file *file, const uint8_t *data, size_t size, uint64_t offset)
{
    bool is_zeros = size == 0 || (data[0] == 0 && memcmp(data, data + 1, size - 1) == 0);
    struct trial_write *write = malloc(sizeof(*write) + (is_zeros ? 0 : size));

    if (write == NULL)
        return false;
    *write = (struct trial_write){.offset = offset, .size = size, .is_zeros = is_zeros};
    if (!is_zeros)
        memcpy(write->data, data, size);
    *file->writes_end = write;
    file->writes_end = &write->next;
    file->size = max_u64(file->size, offset + size);
    return true;
}

static ssize_t trial_write(struct fs *fs, int handle, const struct iovec *pieces, int count,
                           uint64_t offset)
{
    struct fs_trial *trial = trial_enter(fs);
    size_t written = 0;

    for (int i = 0; i < count; i++) {
        if (!file_write(trial->handles[handle].file, pieces[i].iov_base, pieces[i].iov_len,
                        offset + written))
            return trial_leave(trial, -ENOMEM);
        written += pieces[i].iov_len;
    }
    (void)trial_leave(trial, 0);
    return (ssize_t)written;
}

/* ---- what a trial does not need ---- */

static int trial_reserve(struct fs *fs, int handle, uint64_t bytes)
{
    (void)fs, (void)handle, (void)bytes;
    return -EOPNOTSUPP;
}

static int trial_sync(struct fs *fs, int handle)
{
    (void)fs, (void)handle;
    return 0;
}

static int trial_sync_directory(struct fs *fs, const char *path)
{
    (void)fs, (void)path;
    return 0;
}

static int trial_make_directory(struct fs *fs, const char *path)
{
    (void)fs, (void)path;
    return -EEXIST;
}

static uint64_t trial_random(struct fs *fs)
{
    struct fs *inner = ((struct fs_trial *)fs)->inner;

    return inner->ops->random(inner);
}

struct fs *fs_trial_new(struct fs *inner)
{
    static const struct fs_ops ops = {.open = trial_open,
                                      .close = trial_close,
                                      .size = trial_size,
                                      .read = trial_read,
                                      .write = trial_write,
                                      .reserve = trial_reserve,
                                      .sync = trial_sync,
                                      .sync_directory = trial_sync_directory,
                                      .make_directory = trial_make_directory,
                                      .rename = trial_rename,
                                      .unlink = trial_unlink,
                                      .list = trial_list,
                                      .lock = trial_lock,
                                      .random = trial_random};
    struct fs_trial *trial = calloc(1, sizeof(*trial));

    if (trial == NULL)
        return NULL;
    trial->fs.ops = &ops;
    trial->inner = inner;
    pthread_mutex_init(&trial->mutex, NULL);
    return &trial->fs;
}

static void file_free(struct trial_file *file)
{
    while (file->writes != NULL) {
        struct trial_write *write = file->writes;

        file->writes = write->next;
        free(write);
    }
    free(file->path);
    free(file->origin);
    free(file);
}

void fs_trial_free(struct fs *fs)
{
    struct fs_trial *trial = (struct fs_trial *)fs;

    while (trial->files != NULL) {
        struct trial_file *file = trial->files;

        trial->files = file->next;
        file_free(file);
    }
    pthread_mutex_destroy(&trial->mutex);
    free(trial->handles);
    free(trial);
}
