/* SPDX-License-Identifier: MIT */
/* segment.c -- making a segment: written under another name, synced, renamed, directory synced.
 *
 * On a full disk the file is deleted and made again later, since nothing was promised on it. Any other failure of a
 * sync or a direct write is fatal.
 */
#include "segment.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "format.h"
#include "fs_direct.h"
#include "fs_util.h"

#define PIECE_BYTES (UINT64_C(1) << 20)
#define NEW_NAME "segment.new"
#define NAME_DIGITS 10u
#define NAME_END ".journal"

void segment_name(char *name, uint64_t number)
{
    assert(number > 0);
    assert(number <= SEGMENT_NUMBER_MAX);
    snprintf(name, FS_NAME_MAX, "%0*" PRIu64 NAME_END, (int)NAME_DIGITS, number);
}

uint64_t segment_number(const char *name)
{
    uint64_t number = 0;

    if (strlen(name) != NAME_DIGITS + strlen(NAME_END) || strcmp(name + NAME_DIGITS, NAME_END) != 0)
        return 0;
    for (size_t i = 0; i < NAME_DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9')
            return 0;
        number = number * 10 + (uint64_t)(name[i] - '0');
    }
    return number <= SEGMENT_NUMBER_MAX ? number : 0;
}

void segment_remove_unfinished(struct fs *fs, const char *directory)
{
    char path[FS_PATH_MAX];

    fs_path(path, directory, NEW_NAME);
    fs->ops->unlink(fs, path);
}

static int segment_fail(struct store_error *error, int result, const char *what, const char *path)
{
    assert(result < 0);
    return store_error_set(error, DECREE_IO, -result, "cannot %s %s: %s", what, path,
                           strerror(-result));
}

static int segment_fail_sync(struct store_error *error, int result, const char *what,
                             const char *path)
{
    segment_fail(error, result, what, path);
    return store_error_of_sync(error);
}

/* Claims space for as large a segment as there is room for. */
static int segment_reserve(const struct segment_order *order, int file, const char *path,
                           uint64_t *ret_bytes, struct store_error *error)
{
    uint64_t bytes = order->bytes;
    int result = order->fs->ops->reserve(order->fs, file, bytes);

    while (store_errno_is_full(-result) && bytes / 2 >= order->bytes_min && order->bytes_min > 0) {
        bytes = bytes / 2 / SEGMENT_UNIT * SEGMENT_UNIT;
        result = order->fs->ops->reserve(order->fs, file, bytes);
    }
    if (result != 0 && result != -EOPNOTSUPP)
        return segment_fail(error, result, "reserve space for", path);
    *ret_bytes = bytes;
    return 0;
}

/* Reserved space reads as zeros too. But the first write to each of its blocks changes metadata, so its
 * sync takes longer. */
static bool segment_is_reserved(struct fs *fs, int file, uint64_t bytes)
{
    uint64_t size;

    return fs->ops->size(fs, file, &size) == 0 && size == bytes;
}

static int segment_write_zeros(const struct segment_order *order, int file, const char *path,
                               uint64_t bytes, struct store_error *error)
{
    struct fs *fs = order->fs;
    bool is_reserved = order->pace != NULL && segment_is_reserved(fs, file, bytes);

    for (uint64_t at = 0; at < bytes; at += PIECE_BYTES) {
        uint64_t size = bytes - at < PIECE_BYTES ? bytes - at : PIECE_BYTES;
        enum segment_pace pace;
        int result = order->is_direct ? fs->ops->direct->fill(fs, file, size, at)
                                      : fs_write_zeros(fs, file, size, at);

        if (result != 0 && order->is_direct)
            return segment_fail_sync(error, result, "write zeros to", path);
        if (result != 0)
            return segment_fail(error, result, "write zeros to", path);
        if (order->pace == NULL)
            continue;
        if ((result = fs->ops->sync(fs, file)) != 0)
            return segment_fail_sync(error, result, "sync", path);
        pace = order->pace(order->pace_context, at + size);
        if (pace == SEGMENT_PACE_CANCEL)
            return store_error_set(error, DECREE_CLOSED, 0, "the creation of %s was cancelled",
                                   path);
        if (pace == SEGMENT_PACE_HURRY && is_reserved)
            break;
    }
    return 0;
}

/* Writes the zeros and the header, and syncs. */
static int segment_fill(const struct segment_order *order, int file, const char *path,
                        struct store_error *error)
{
    struct fs *fs = order->fs;
    struct segment_header header = {
        .version = FORMAT_VERSION, .incarnation = order->incarnation, .number = order->number};
    uint8_t data[SEGMENT_HEADER_BYTES];
    int result = segment_reserve(order, file, path, &header.bytes, error);

    if (result == 0)
        result = segment_write_zeros(order, file, path, header.bytes, error);
    if (result != 0)
        return result;
    segment_header_encode(&header, data);
    if ((result = fs_write_all(fs, file, data, sizeof(data), 0)) != 0)
        return segment_fail(error, result, "write", path);
    if ((result = fs->ops->sync(fs, file)) != 0)
        return segment_fail_sync(error, result, "sync", path);
    return 0;
}

int segment_prepare(const struct segment_order *order, struct store_error *ret_error)
{
    struct fs *fs = order->fs;
    char name[FS_NAME_MAX], path[FS_PATH_MAX], new_path[FS_PATH_MAX];
    int file, result;

    assert(order->bytes > SEGMENT_FRAMES_AT);
    assert(order->bytes <= SEGMENT_BYTES_MAX);
    segment_name(name, order->number);
    fs_path(path, order->directory, name);
    fs_path(new_path, order->directory, NEW_NAME);
    if ((result = fs->ops->open(fs, new_path, FS_OPEN_CREATE, &file)) != 0)
        return segment_fail(ret_error, result, "make", new_path);
    result = segment_fill(order, file, new_path, ret_error);
    fs->ops->close(fs, file);
    if (result != 0) {
        fs->ops->unlink(fs, new_path);
        return result;
    }
    if ((result = fs->ops->rename(fs, new_path, path)) != 0)
        return segment_fail(ret_error, result, "rename to", path);
    if ((result = fs->ops->sync_directory(fs, order->directory)) != 0)
        return segment_fail_sync(ret_error, result, "sync directory", order->directory);
    return 0;
}
