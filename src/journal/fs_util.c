/* SPDX-License-Identifier: MIT */
/* fs_util.c -- helpers for the file operations of fs.h; see fs_util.h. */
#include "fs_util.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs_direct.h"
#include "number.h"

#define ZEROS_BYTES ((size_t)64 << 10)
#define ZEROS_PIECES 16u
#define NAME_DIGITS 10u

ssize_t fs_read_all(struct fs *fs, int file, void *data, size_t size, uint64_t offset)
{
    size_t done = 0;

    while (done < size) {
        ssize_t got = fs->ops->read(fs, file, (uint8_t *)data + done, size - done, offset + done);

        if (got < 0)
            return got;
        if (got == 0)
            break;
        assert((size_t)got <= size - done);
        done += (size_t)got;
    }
    return (ssize_t)done;
}

/* Returns true if a read that returned `result` has failed because of an unreadable sector; see
 * fs_read_around(). `data` is overwritten. */
static bool meets_lost_sector(struct fs *fs, int file, ssize_t result, void *data, size_t size,
                              uint64_t offset)
{
    uint64_t bytes;
    uint8_t byte;

    if (result != -EIO || fs_read_all(fs, file, data, size, offset) != -EIO ||
        fs->ops->size(fs, file, &bytes) != 0 || bytes == 0)
        return false;
    return fs_read_all(fs, file, &byte, 1, 0) == 1 ||
           fs_read_all(fs, file, &byte, 1, bytes - 1) == 1;
}

ssize_t fs_read_around(struct fs *fs, int file, void *data, size_t size, uint64_t offset)
{
    ssize_t got = fs_read_all(fs, file, data, size, offset);
    size_t done = 0;

    if (!meets_lost_sector(fs, file, got, data, size, offset))
        return got;
    while (done < size && got != 0) {
        size_t part = FS_SECTOR_BYTES - (offset + done) % FS_SECTOR_BYTES;
        uint8_t *at = (uint8_t *)data + done;

        if (part > size - done)
            part = size - done;
        got = fs_read_all(fs, file, at, part, offset + done);
        if (meets_lost_sector(fs, file, got, at, part, offset + done)) {
            memset(at, 0, part);
            got = (ssize_t)part;
        }
        if (got < 0)
            return got;
        done += (size_t)got;
    }
    return (ssize_t)done;
}

/* Removes the first `put` bytes from the pieces, after a write has taken them. Returns the number
 * of pieces that are used up. */
static size_t pieces_consume(struct iovec *pieces, size_t count, size_t put)
{
    size_t i = 0;

    for (; i < count && put >= pieces[i].iov_len; i++)
        put -= pieces[i].iov_len;
    if (put > 0) {
        assert(i < count);
        pieces[i].iov_base = (uint8_t *)pieces[i].iov_base + put;
        pieces[i].iov_len -= put;
    }
    return i;
}

int fs_write_pieces(struct fs *fs, int file, struct iovec *pieces, size_t count, uint64_t offset)
{
    while (count > 0) {
        size_t turn = count < IOV_MAX ? count : IOV_MAX;
        ssize_t put = fs->ops->write(fs, file, pieces, (int)turn, offset);
        size_t gone;

        if (put < 0)
            return (int)put;
        gone = pieces_consume(pieces, count, (size_t)put);
        if (put == 0 && gone == 0)
            return -ENOSPC;
        pieces += gone;
        count -= gone;
        offset += (uint64_t)put;
    }
    return 0;
}

int fs_write_all(struct fs *fs, int file, const void *data, size_t size, uint64_t offset)
{
    struct iovec piece = {.iov_base = (void *)(uintptr_t)data, .iov_len = size};

    return fs_write_pieces(fs, file, &piece, 1, offset);
}

int fs_write_zeros(struct fs *fs, int file, uint64_t size, uint64_t offset)
{
    static _Alignas(FS_BLOCK_BYTES) uint8_t zeros[ZEROS_BYTES]; /* never written to */

    while (size > 0) {
        struct iovec pieces[ZEROS_PIECES];
        size_t count = 0;
        uint64_t turn = 0;
        int result;

        for (; count < ZEROS_PIECES && turn < size; count++) {
            uint64_t length = size - turn < ZEROS_BYTES ? size - turn : ZEROS_BYTES;

            pieces[count] = (struct iovec){.iov_base = zeros, .iov_len = (size_t)length};
            turn += length;
        }
        result = fs_write_pieces(fs, file, pieces, count, offset);
        if (result != 0)
            return result;
        offset += turn;
        size -= turn;
    }
    return 0;
}

void fs_path(char *path, const char *directory, const char *name)
{
    int length = snprintf(path, FS_PATH_MAX, "%s/%s", directory, name);

    assert(length > 0);
    assert((size_t)length < FS_PATH_MAX);
}

uint64_t fs_file_id(struct fs *fs, const char *path)
{
    struct fs_stamp stamp;

    return fs->ops->stamp != NULL && fs->ops->stamp(fs, path, &stamp) == 0 ? stamp.id : 0;
}

int fs_rename_own(struct fs *fs, uint64_t id, const char *from, const char *to)
{
    uint64_t found = fs_file_id(fs, from);

    return found != 0 && id != 0 && found != id ? -ESTALE : fs->ops->rename(fs, from, to);
}

int fs_fail(struct store_error *error, int result, const char *what, const char *path)
{
    assert(result < 0);
    store_error_set(error, DECREE_IO, -result, "cannot %s %s: %s", what, path, strerror(-result));
    return DECREE_IO;
}

int fs_fail_read(struct store_error *error, ssize_t result, struct fs *fs, int file,
                 const char *path, void *data, size_t size, uint64_t offset)
{
    if (!meets_lost_sector(fs, file, result, data, size, offset))
        return fs_fail(error, (int)result, "read", path);
    return store_error_set(error, DECREE_CORRUPT, EIO,
                           "cannot read a part of %s: %s; if that lasts, the part is lost", path,
                           strerror(EIO));
}

void fs_numbered_name(char *name, uint64_t number, const char *ending)
{
    assert(number > 0);
    assert(number <= UINT32_MAX);
    (void)snprintf(name, FS_NAME_MAX, "%0*" PRIu64 "%s", (int)NAME_DIGITS, number, ending);
}

uint64_t fs_name_number(const char *name, const char *ending)
{
    uint64_t number = 0;

    return number_parse_sized(name, NAME_DIGITS, 0, UINT32_MAX, &number) &&
                   strcmp(name + NAME_DIGITS, ending) == 0
               ? number
               : 0;
}

struct number_search {
    const char *ending;
    uint64_t below, highest;
};

static int note_number(void *context, const char *name)
{
    struct number_search *search = context;
    uint64_t number = fs_name_number(name, search->ending);

    if (number < search->below && number > search->highest)
        search->highest = number;
    return 0;
}

int fs_find_numbered(struct fs *fs, const char *directory, const char *ending, uint64_t below,
                     uint64_t *ret_number, struct store_error *ret_error)
{
    struct number_search search = {.ending = ending, .below = below};
    int result = fs->ops->list(fs, directory, note_number, &search);

    if (result != 0)
        return fs_fail(ret_error, result, "list", directory);
    *ret_number = search.highest;
    return 0;
}

void fs_remove_numbered(struct fs *fs, const char *directory, const char *ending, uint64_t below)
{
    char name[FS_NAME_MAX], path[FS_PATH_MAX];
    struct store_error ignored;

    while (fs_find_numbered(fs, directory, ending, below, &below, &ignored) == 0 && below != 0) {
        fs_numbered_name(name, below, ending);
        fs_path(path, directory, name);
        fs->ops->unlink(fs, path);
    }
}

/* Syncs the directory that contains `path`. The sync is skipped if this process lacks the
 * permission for it. */
static int fs_sync_parent(struct fs *fs, const char *path)
{
    char parent[FS_PATH_MAX] = ".";
    size_t length = strlen(path);
    int result;

    while (length > 1 && path[length - 1] == '/')
        length--;
    while (length > 0 && path[length - 1] != '/')
        length--;
    if (length > 0)
        (void)snprintf(parent, sizeof(parent), "%.*s", (int)length, path);
    result = fs->ops->sync_directory(fs, parent);
    return result == -EACCES || result == -EPERM || result == -EROFS ? 0 : result;
}

/* Makes a directory, and syncs its parent. It also syncs if the directory exists, because the
 * process that made it may have died before the sync. */
static int fs_make_durably(struct fs *fs, const char *path)
{
    int result = fs->ops->make_directory(fs, path);

    return result == 0 || result == -EEXIST ? fs_sync_parent(fs, path) : result;
}

int fs_make_directories(struct fs *fs, const char *path)
{
    char part[FS_PATH_MAX];
    size_t length = strlen(path);
    int result;

    assert(length < FS_PATH_MAX);
    if ((result = fs_make_durably(fs, path)) != -ENOENT)
        return result;
    for (size_t end = 1; end < length; end++) {
        if (path[end] != '/')
            continue;
        (void)snprintf(part, sizeof(part), "%.*s", (int)end, path);
        if ((result = fs_make_durably(fs, part)) != 0)
            return result;
    }
    return fs_make_durably(fs, path);
}

uint64_t fs_slabs_number(const char *name)
{
    return strspn(name, "0123456789abcdef") == 16 && strcmp(name + 16, FS_SLABS_ENDING) == 0
               ? strtoull(name, NULL, 16)
               : 0;
}

struct slabs_listing {
    void (*visit)(void *argument, uint64_t number);
    void *argument;
};

static int slabs_list_name(void *context, const char *name)
{
    const struct slabs_listing *listing = context;

    if (fs_slabs_number(name) != 0)
        listing->visit(listing->argument, fs_slabs_number(name));
    return 0;
}

int fs_slabs_list(struct fs *fs, const char *directory,
                  void (*visit)(void *argument, uint64_t number), void *argument)
{
    return fs->ops->list(fs, directory, slabs_list_name, &(struct slabs_listing){visit, argument});
}
