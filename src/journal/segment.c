/* SPDX-License-Identifier: MIT */
/* segment.c -- makes a segment: writes it under another name, syncs it, renames it, and syncs the
 * directory.
 *
 * On a full disk the file is deleted and made again later, because it holds no records yet. Any
 * other failure of a sync or a direct write is fatal.
 */
#include "segment.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "format.h"
#include "fs_direct.h"
#include "fs_util.h"

#define READ_BYTES ((size_t)128 << 10)

void segment_name(char *name, uint64_t number)
{
    fs_numbered_name(name, number, SEGMENT_ENDING);
}

uint64_t segment_number(const char *name)
{
    return fs_name_number(name, SEGMENT_ENDING);
}

void segment_remove_unfinished(struct fs *fs, const char *directory)
{
    char path[FS_PATH_MAX];

    fs_path(path, directory, SEGMENT_NEW_NAME);
    fs->ops->unlink(fs, path);
}

static int segment_fail(const struct segment_maker *maker, int result, const char *what,
                        struct store_error *error)
{
    assert(result < 0);
    return store_error_set(error, DECREE_IO, -result, "cannot %s %s/" SEGMENT_NEW_NAME ": %s", what,
                           maker->order.directory, strerror(-result));
}

static int segment_sync(const struct segment_maker *maker, struct store_error *error)
{
    int result = maker->order.fs->ops->sync(maker->order.fs, maker->file);

    if (result == 0)
        return 0;
    segment_fail(maker, result, "sync", error);
    return store_error_of_sync(error);
}

static void segment_close(struct segment_maker *maker)
{
    assert(maker->is_open);
    maker->order.fs->ops->close(maker->order.fs, maker->file);
    maker->is_open = false;
    free(maker->edges);
    maker->edges = NULL;
}

/* Creates the file, and reserves its space. If the disk is too full for the wanted size, the
 * segment gets a smaller size. Each attempt begins with an empty file, because a failed one may
 * leave the file longer than the next size. */
static int segment_begin(struct segment_maker *maker, struct store_error *error)
{
    const struct segment_order *order = &maker->order;
    struct fs *fs = order->fs;
    char path[FS_PATH_MAX];
    int result;

    assert(order->bytes > SEGMENT_FRAMES_AT);
    assert(order->bytes <= SEGMENT_BYTES_MAX);
    assert(!maker->is_open && !order->reuses);
    fs_path(path, order->directory, SEGMENT_NEW_NAME);
    maker->bytes = order->bytes;
    for (;;) {
        if ((result = fs->ops->open(fs, path, FS_OPEN_CREATE, &maker->file)) != 0)
            return segment_fail(maker, result, "make", error);
        maker->is_open = true;
        maker->file_id = fs_file_id(fs, path);
        result = fs->ops->reserve(fs, maker->file, maker->bytes);
        if (!store_errno_is_full(-result) || order->bytes_min == 0 ||
            maker->bytes / 2 < order->bytes_min)
            break;
        segment_close(maker);
        segment_remove_unfinished(fs, order->directory);
        maker->bytes = maker->bytes / 2 / SEGMENT_UNIT * SEGMENT_UNIT;
    }
    if (result != 0 && result != -EOPNOTSUPP)
        return segment_fail(maker, result, "reserve space for", error);
    return 0;
}

static int segment_write_zeros(struct segment_maker *maker, uint64_t bytes_max,
                               struct store_error *error)
{
    struct fs *fs = maker->order.fs;
    uint64_t rest = maker->bytes - maker->filled, size = rest < bytes_max ? rest : bytes_max;
    int result = maker->order.is_direct
                     ? fs->ops->direct->fill(fs, maker->file, size, maker->filled)
                     : fs_write_zeros(fs, maker->file, size, maker->filled);

    maker->filled += size;
    assert(maker->filled <= maker->bytes);
    if (result == 0)
        return 0;
    segment_fail(maker, result, "write zeros to", error);
    return maker->order.is_direct ? store_error_of_sync(error) : error->code;
}

static int segment_sync_directory(const struct segment_maker *maker, struct store_error *error)
{
    const struct segment_order *order = &maker->order;
    int result = order->fs->ops->sync_directory(order->fs, order->directory);

    if (result == 0)
        return 0;
    fs_fail(error, result, "sync directory", order->directory);
    return store_error_of_sync(error);
}

static int segment_complete(struct segment_maker *maker, struct store_error *error)
{
    const struct segment_order *order = &maker->order;
    struct segment_header header = {.version = order->reuses ? FORMAT_VERSION_REUSED
                                                             : FORMAT_VERSION,
                                    .incarnation = order->incarnation,
                                    .number = order->number,
                                    .bytes = maker->bytes};
    char name[FS_NAME_MAX], path[FS_PATH_MAX], new_path[FS_PATH_MAX];
    uint8_t data[SEGMENT_HEADER_BYTES];
    struct fs *fs = order->fs;
    int result;

    assert(maker->is_open);
    assert(maker->filled == maker->bytes || maker->is_reserved || order->reuses);
    if (order->number > SEGMENT_NUMBER_MAX)
        return segment_fail(maker, -EOVERFLOW, "find a number for", error);
    segment_header_encode(&header, data);
    if ((result = fs_write_all(fs, maker->file, data, sizeof(data), 0)) != 0)
        return segment_fail(maker, result, "write", error);
    if ((result = segment_sync(maker, error)) != 0)
        return result;
    segment_close(maker);
    segment_name(name, order->number);
    fs_path(path, order->directory, name);
    fs_path(new_path, order->directory, SEGMENT_NEW_NAME);
    if ((result = fs_rename_own(fs, maker->file_id, new_path, path)) != 0)
        return fs_fail(error, result, "rename to", path);
    result = segment_sync_directory(maker, error);
    maker->is_complete = result == 0;
    return result;
}

void segment_abandon(struct segment_maker *maker)
{
    if (!maker->is_open && (!maker->order.reuses || maker->is_complete))
        return;
    if (maker->is_open)
        segment_close(maker);
    maker->order.reuses = false;
    segment_remove_unfinished(maker->order.fs, maker->order.directory);
}

/* ---- reuse ---- */

/* Opens an old segment's file for reuse. Its rename is made durable before any of its bytes
 * change. */
static int reuse_begin(struct segment_maker *maker, struct store_error *error)
{
    struct fs *fs = maker->order.fs;
    char path[FS_PATH_MAX];
    int result;

    if ((result = segment_sync_directory(maker, error)) != 0)
        return result;
    fs_path(path, maker->order.directory, SEGMENT_NEW_NAME);
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &maker->file)) != 0)
        return segment_fail(maker, result, "open", error);
    maker->is_open = true;
    maker->file_id = fs_file_id(fs, path);
    maker->bytes = maker->order.bytes;
    maker->edges = calloc(1, (size_t)segment_edges_bytes(maker->bytes) + READ_BYTES);
    return maker->edges != NULL ? 0 : segment_fail(maker, -ENOMEM, "read", error);
}

static int reuse_read_edges(struct segment_maker *maker, uint64_t bytes, struct store_error *error)
{
    uint64_t end = maker->bytes - maker->filled < bytes ? maker->bytes : maker->filled + bytes;
    uint8_t *data = maker->edges + segment_edges_bytes(maker->bytes);
    struct fs *fs = maker->order.fs;

    assert(bytes % SEGMENT_EDGE_UNIT == 0);
    assert(maker->filled < maker->bytes);
    while (maker->filled < end) {
        size_t size = end - maker->filled < READ_BYTES ? (size_t)(end - maker->filled) : READ_BYTES;
        ssize_t got = fs_read_all(fs, maker->file, data, size, maker->filled);

        if (got != (ssize_t)size)
            return segment_fail(maker, got < 0 ? (int)got : -EIO, "read", error);
        for (size_t at = 0; at < size; at += SEGMENT_EDGE_UNIT)
            maker->edges[(maker->filled + at) / SEGMENT_EDGE_UNIT] =
                data[at + SEGMENT_EDGE_UNIT - 1];
        maker->filled += size;
    }
    return 0;
}

/* Completes a reused file by appending its table of edges, which are the last bytes of its old
 * sectors (format.h). The file must then have exactly the expected length, because the length
 * marks it as reused. */
static int reuse_complete(struct segment_maker *maker, struct store_error *error)
{
    size_t size = (size_t)segment_edges_bytes(maker->bytes);
    struct fs *fs = maker->order.fs;
    struct writer writer;
    uint64_t file_bytes;
    int result;

    assert(maker->order.reuses);
    assert(maker->filled <= maker->bytes);
    if ((result = fs->ops->size(fs, maker->file, &file_bytes)) != 0 ||
        (file_bytes != maker->bytes && file_bytes != maker->bytes + size))
        return segment_fail(maker, result != 0 ? result : -EIO, "reuse", error);
    writer_init(&writer, maker->edges + size - SEGMENT_EDGE_COUNT_BYTES, SEGMENT_EDGE_COUNT_BYTES);
    write_u32(&writer, (uint32_t)(maker->filled / SEGMENT_EDGE_UNIT));
    if (maker->order.is_direct && fs->ops->uncache != NULL)
        fs->ops->uncache(fs, maker->file);
    if ((result = fs_write_all(fs, maker->file, maker->edges, size, maker->bytes)) != 0)
        return segment_fail(maker, result, "write", error);
    return segment_complete(maker, error);
}

static int reuse_advance(struct segment_maker *maker, uint64_t bytes, bool hurries,
                         struct store_error *error)
{
    int result;

    if (!maker->is_open && (result = reuse_begin(maker, error)) != 0)
        return result;
    if (maker->filled == maker->bytes || hurries)
        return reuse_complete(maker, error);
    return reuse_read_edges(maker, bytes, error);
}

/* ---- steps ---- */

/* Does one step of making a new file, which usually writes some zeros. Merely reserved space
 * would read as zeros too. But the first write to a reserved block changes metadata, which would
 * slow down the journal's syncs. */
static int segment_advance(struct segment_maker *maker, uint64_t bytes, bool hurries,
                           struct store_error *error)
{
    struct fs *fs = maker->order.fs;
    uint64_t size;
    int result;

    if (!maker->is_open) {
        if ((result = segment_begin(maker, error)) != 0)
            return result;
        maker->is_reserved = fs->ops->size(fs, maker->file, &size) == 0 && size == maker->bytes;
    } else if (maker->filled == maker->bytes || (hurries && maker->is_reserved)) {
        return segment_complete(maker, error);
    }
    result = segment_write_zeros(maker, bytes, error);
    return result != 0 ? result : segment_sync(maker, error);
}

int segment_step(struct segment_maker *maker, uint64_t bytes, bool hurries,
                 struct store_error *ret_error)
{
    int result;

    assert(!maker->is_complete);
    result = (maker->order.reuses ? reuse_advance : segment_advance)(maker, bytes, hurries,
                                                                     ret_error);
    if (result != 0)
        segment_abandon(maker);
    return result;
}

int segment_prepare(const struct segment_order *order, struct store_error *ret_error)
{
    struct segment_maker maker = {.order = *order};
    int result = segment_begin(&maker, ret_error);

    while (result == 0 && maker.filled < maker.bytes)
        result = segment_write_zeros(&maker, SEGMENT_STEP_BYTES, ret_error);
    if (result == 0)
        result = segment_complete(&maker, ret_error);
    segment_abandon(&maker);
    return result;
}
