/* SPDX-License-Identifier: MIT */
/* storage_fs.c -- the journal's file operations on a program's own storage; see storage_fs.h.
 *
 * The journal may delete a checkpoint that is still being read for a slow peer. So removing an
 * open file only renames it to the hidden name "gone.N", and the file is deleted when it is
 * closed. If a crash leaves such files behind, the next start deletes them.
 */
#include "storage_fs.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>

#include "byte_buffer.h"
#include "random_seed.h"
#include "sentence.h"

#define FILES_MAX 64
/* A dummy descriptor that stands for the lock on the data directory. No file has this number. */
#define LOCK_FILE FILES_MAX
#define GONE "gone."

struct open_file {
    uint32_t users;                /* 0 if this entry is free */
    char name[STORAGE_NAME_BYTES]; /* This is empty if a rename has replaced the file. */
    uint64_t bytes;
};

struct storage_fs {
    struct fs fs; /* must be first */
    struct decree_storage storage;
    pthread_mutex_t lock; /* This is held during every call, and guards the following fields. */
    struct open_file files[FILES_MAX];
    uint8_t joined[STORAGE_WRITE_BYTES_MAX];
};

static struct storage_fs *enter(struct fs *fs)
{
    pthread_mutex_lock(&((struct storage_fs *)fs)->lock);
    return (struct storage_fs *)fs;
}

/* Makes an errno negative, because the program's storage callbacks may return a positive one. */
static int signed_errno(int result)
{
    return result > 0 ? -result : result;
}

static int leave(struct storage_fs *self, int result)
{
    pthread_mutex_unlock(&self->lock);
    return signed_errno(result);
}

/* ---- names ---- */

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static bool is_gone(const char *name)
{
    return strncmp(name, GONE, strlen(GONE)) == 0;
}

static struct open_file *find_open(struct storage_fs *self, const char *name)
{
    for (int i = 0; i < FILES_MAX; i++)
        if (self->files[i].users > 0 && strcmp(self->files[i].name, name) == 0)
            return &self->files[i];
    return NULL;
}

static void set_name(struct open_file *file, const char *name)
{
    (void)snprintf(file->name, sizeof(file->name), "%s", name);
}

static int measure(struct storage_fs *self, const char *name, uint64_t *ret_bytes)
{
    if (strlen(name) >= STORAGE_NAME_BYTES)
        return -ENAMETOOLONG;
    return signed_errno(self->storage.size(self->storage.context, name, ret_bytes));
}

static int remove_name(struct storage_fs *self, const char *name)
{
    struct open_file *file = find_open(self, name);
    char gone[STORAGE_NAME_BYTES];
    uint64_t bytes;
    int result = measure(self, name, &bytes);

    if (result != 0 || file == NULL)
        return result != 0 ? result
                           : signed_errno(self->storage.remove(self->storage.context, name));
    (void)snprintf(gone, sizeof(gone), GONE "%d", (int)(file - self->files));
    result = self->storage.rename(self->storage.context, name, gone);
    if (result == 0)
        set_name(file, gone);
    return signed_errno(result);
}

static int storage_unlink(struct fs *fs, const char *path)
{
    struct storage_fs *self = enter(fs);

    return leave(self, remove_name(self, name_of(path)));
}

static int storage_rename(struct fs *fs, const char *from_path, const char *to_path)
{
    const char *from = name_of(from_path), *to = name_of(to_path);
    struct storage_fs *self = enter(fs);
    struct open_file *moved = find_open(self, from), *replaced = find_open(self, to);
    uint64_t bytes;
    int result = strlen(to) < STORAGE_NAME_BYTES ? measure(self, from, &bytes) : -ENAMETOOLONG;

    if (result == 0)
        result = self->storage.rename(self->storage.context, from, to);
    if (result == 0 && replaced != NULL)
        set_name(replaced, "");
    if (result == 0 && moved != NULL)
        set_name(moved, to);
    return leave(self, result);
}

static void note_name(void *argument, const char *name)
{
    byte_buffer_append(argument, name, strlen(name) + 1);
}

/* Calls `entry` for the hidden names "gone.N" if of_gone is set, and otherwise for all other names.
 * The names are collected first, so that `entry` may use the storage. */
static int visit_names(struct fs *fs, bool of_gone, int (*entry)(void *context, const char *name),
                       void *context)
{
    struct storage_fs *self = enter(fs);
    struct byte_buffer names = {0};
    int result = leave(self, self->storage.list(self->storage.context, note_name, &names));

    if (result == 0 && names.failed)
        result = -ENOMEM;
    for (size_t at = 0; result == 0 && at < names.size;) {
        const char *name = (const char *)names.data + at;

        at += strlen(name) + 1;
        if (is_gone(name) == of_gone)
            result = entry(context, name);
    }
    byte_buffer_release(&names);
    return result;
}

static int storage_list(struct fs *fs, const char *, int (*entry)(void *context, const char *name),
                        void *context)
{
    return visit_names(fs, false, entry, context);
}

static int storage_sync_directory(struct fs *fs, const char *)
{
    struct storage_fs *self = enter(fs);

    return leave(self, self->storage.sync(self->storage.context, NULL));
}

static int storage_make_directory(struct fs *fs, const char *path)
{
    (void)fs, (void)path;
    return -EEXIST;
}

static int remove_leftover(void *context, const char *name)
{
    return storage_unlink(context, name);
}

static int storage_lock(struct fs *fs, const char *, int *ret_file)
{
    *ret_file = LOCK_FILE;
    return visit_names(fs, true, remove_leftover, fs);
}

/* ---- open files ---- */

static int create_anew(struct storage_fs *self, const char *name)
{
    int result = remove_name(self, name);

    return result != 0 && result != -ENOENT ? result
                                            : self->storage.create(self->storage.context, name);
}

static int storage_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    const char *name = name_of(path);
    struct storage_fs *self = enter(fs);
    struct open_file *file;
    uint64_t bytes = 0;
    int result = mode == FS_OPEN_CREATE ? create_anew(self, name) : measure(self, name, &bytes);

    if (result != 0)
        return leave(self, result);
    file = find_open(self, name);
    for (int i = 0; file == NULL && i < FILES_MAX; i++)
        if (self->files[i].users == 0)
            file = &self->files[i];
    if (file == NULL)
        return leave(self, -EMFILE);
    set_name(file, name);
    file->bytes = bytes;
    file->users++;
    *ret_file = (int)(file - self->files);
    return leave(self, 0);
}

static void storage_close(struct fs *fs, int number)
{
    struct storage_fs *self = enter(fs);

    if (number != LOCK_FILE && --self->files[number].users == 0 &&
        is_gone(self->files[number].name))
        (void)self->storage.remove(self->storage.context, self->files[number].name);
    (void)leave(self, 0);
}

static int storage_size(struct fs *fs, int number, uint64_t *ret_bytes)
{
    struct storage_fs *self = enter(fs);

    *ret_bytes = self->files[number].bytes;
    return leave(self, 0);
}

static ssize_t storage_read(struct fs *fs, int number, void *data, size_t size, uint64_t offset)
{
    struct storage_fs *self = enter(fs);
    const struct open_file *file = &self->files[number];
    int result;

    if (file->name[0] == '\0' || offset >= file->bytes || size == 0)
        return leave(self, file->name[0] == '\0' ? -ESTALE : 0);
    if (size > file->bytes - offset)
        size = (size_t)(file->bytes - offset);
    result = leave(self, self->storage.read(self->storage.context, file->name, offset, data, size));
    return result != 0 ? result : (ssize_t)size;
}

/* Writes the first `size` bytes of self->joined, and updates the file's size. Even a write that
 * fails may have made the file longer. */
static int write_joined(struct storage_fs *self, struct open_file *file, uint64_t offset,
                        size_t size)
{
    int result = self->storage.write(self->storage.context, file->name, offset, self->joined, size);
    uint64_t end = offset + size;

    if ((result == 0 || measure(self, file->name, &end) == 0) && end > file->bytes)
        file->bytes = end;
    return result;
}

static int fill_gap(struct storage_fs *self, struct open_file *file, uint64_t offset)
{
    int result = 0;

    while (result == 0 && file->bytes < offset) {
        uint64_t gap = offset - file->bytes;
        size_t size = gap < sizeof(self->joined) ? (size_t)gap : sizeof(self->joined);

        memset(self->joined, 0, size);
        result = write_joined(self, file, file->bytes, size);
    }
    return result;
}

static ssize_t storage_write(struct fs *fs, int number, const struct iovec *pieces, int count,
                             uint64_t offset)
{
    struct storage_fs *self = enter(fs);
    struct open_file *file = &self->files[number];
    int result = file->name[0] == '\0' ? -ESTALE : fill_gap(self, file, offset);
    size_t size = 0;

    for (int i = 0; i < count; i++) {
        size_t room = sizeof(self->joined) - size;
        size_t part = pieces[i].iov_len < room ? pieces[i].iov_len : room;

        if (part > 0)
            memcpy(self->joined + size, pieces[i].iov_base, part);
        size += part;
    }
    if (result == 0 && size > 0)
        result = write_joined(self, file, offset, size);
    result = leave(self, result);
    return result != 0 ? result : (ssize_t)size;
}

static int storage_sync(struct fs *fs, int number)
{
    struct storage_fs *self = enter(fs);
    const char *name = self->files[number].name;

    return leave(self, name[0] == '\0' ? -ESTALE : self->storage.sync(self->storage.context, name));
}

static int storage_reserve(struct fs *fs, int number, uint64_t bytes)
{
    (void)fs, (void)number, (void)bytes;
    return -EOPNOTSUPP;
}

static uint64_t storage_random(struct fs *)
{
    return random_seed();
}

/* ---- lifetime ---- */

int storage_copy_in(struct decree_storage *ret_own, const struct decree_storage *given,
                    char *error_text)
{
    *ret_own = *given;
    if (ret_own->create != NULL && ret_own->size != NULL && ret_own->read != NULL &&
        ret_own->write != NULL && ret_own->sync != NULL && ret_own->rename != NULL &&
        ret_own->remove != NULL && ret_own->list != NULL)
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "a storage needs all of create, size, read, write, sync, rename, remove and list");
}

int storage_fs_new(struct fs **ret_fs, const struct decree_storage *storage, char *error_text)
{
    static const struct fs_ops ops = {.open = storage_open,
                                      .close = storage_close,
                                      .size = storage_size,
                                      .read = storage_read,
                                      .write = storage_write,
                                      .reserve = storage_reserve,
                                      .sync = storage_sync,
                                      .sync_directory = storage_sync_directory,
                                      .make_directory = storage_make_directory,
                                      .rename = storage_rename,
                                      .unlink = storage_unlink,
                                      .list = storage_list,
                                      .lock = storage_lock,
                                      .random = storage_random};
    struct decree_storage own;
    struct storage_fs *self;

    if (storage_copy_in(&own, storage, error_text) != 0)
        return DECREE_INVALID;
    self = calloc(1, sizeof(*self));
    if (self == NULL || pthread_mutex_init(&self->lock, NULL) != 0) {
        free(self);
        return sentence_explain(error_text, DECREE_NOMEM);
    }
    self->fs.ops = &ops;
    self->storage = own;
    *ret_fs = &self->fs;
    return 0;
}

void storage_fs_free(struct fs *fs)
{
    struct storage_fs *self = (struct storage_fs *)fs;

    pthread_mutex_destroy(&self->lock);
    free(self);
}
