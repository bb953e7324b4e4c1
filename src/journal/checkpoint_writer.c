/* SPDX-License-Identifier: MIT */
/* checkpoint_writer.c -- writes a checkpoint beside a running journal: pieces, header, sync, a check
 * by reading all of it back, the name.
 *
 * Each MiB goes to the disk before the next one. Otherwise the journal's syncs, which clients wait for,
 * would queue behind much data.
 */
#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checkpoint_inside.h"
#include "checksum.h"
#include "fs_util.h"

#define CACHED_BYTES_MAX (UINT64_C(1) << 20)

static void new_path(const struct checkpoint_writer *writer, char *path)
{
    fs_path(path, writer->place.directory, CHECKPOINT_NEW_NAME);
}

static int writer_fail(const struct checkpoint_writer *writer, int result, const char *what,
                       struct store_error *error)
{
    char path[FS_PATH_MAX];

    assert(result < 0);
    new_path(writer, path);
    return store_error_set(error, DECREE_IO, -result, "cannot %s %s: %s", what, path,
                           strerror(-result));
}

static int writer_fail_sync(const struct checkpoint_writer *writer, int result, const char *what,
                            struct store_error *error)
{
    writer_fail(writer, result, what, error);
    return store_error_of_sync(error);
}

static int writer_pause(const struct checkpoint_writer *writer, struct store_error *error)
{
    const struct checkpoint_place *place = &writer->place;

    if (place->pace == NULL || place->pace(place->pace_context))
        return 0;
    return store_error_set(error, DECREE_CLOSED, 0, "the checkpoint in %s was cancelled",
                           place->directory);
}

static int writer_sync(struct checkpoint_writer *writer, struct store_error *error)
{
    int result = writer->place.fs->ops->sync(writer->place.fs, writer->file);

    if (result != 0)
        return writer_fail_sync(writer, result, "sync", error);
    writer->cached = 0;
    return 0;
}

/* The page cache is for what clients read. */
static void writer_uncache(const struct checkpoint_writer *writer, int file)
{
    struct fs *fs = writer->place.fs;

    if (fs->ops->uncache != NULL)
        fs->ops->uncache(fs, file);
}

static int writer_write_back(struct checkpoint_writer *writer, struct store_error *error)
{
    struct fs *fs = writer->place.fs;
    int result;

    if (fs->ops->write_back == NULL)
        return writer_sync(writer, error);
    if ((result = fs->ops->write_back(fs, writer->file)) != 0)
        return writer_fail_sync(writer, result, "write", error);
    writer_uncache(writer, writer->file);
    writer->cached = 0;
    return 0;
}

int checkpoint_writer_open(struct checkpoint_writer *writer, const struct checkpoint_place *place,
                           struct store_error *ret_error)
{
    char path[FS_PATH_MAX];
    int result;

    assert(!writer->is_open);
    *writer = (struct checkpoint_writer){.place = *place, .at = CHECKPOINT_PIECES_AT};
    new_path(writer, path);
    result = place->fs->ops->open(place->fs, path, FS_OPEN_CREATE, &writer->file);
    if (result != 0)
        return writer_fail(writer, result, "make", ret_error);
    writer->is_open = true;
    writer->piece = malloc(CHECKPOINT_PIECE_BYTES);
    if (writer->piece == NULL)
        return store_error_set(ret_error, DECREE_NOMEM, 0, "out of memory for a checkpoint");
    result = fs_write_zeros(place->fs, writer->file, CHECKPOINT_PIECES_AT, 0);
    return result == 0 ? 0 : writer_fail(writer, result, "write", ret_error);
}

static int writer_put_piece(struct checkpoint_writer *writer, const uint8_t *data, size_t size,
                            struct store_error *error)
{
    uint8_t sum[CHECKPOINT_SUM_BYTES];
    struct iovec pieces[] = {{.iov_base = (void *)(uintptr_t)data, .iov_len = size},
                             {.iov_base = sum, .iov_len = sizeof(sum)}};
    struct writer sum_writer;
    int result;

    writer->sum = checksum(data, size, writer->sum);
    writer_init(&sum_writer, sum, sizeof(sum));
    write_u64(&sum_writer, writer->sum);
    result = fs_write_pieces(writer->place.fs, writer->file, pieces, 2, writer->at);
    if (result != 0)
        return writer_fail(writer, result, "write", error);
    writer->at += size + sizeof(sum);
    writer->bytes += size;
    writer->cached += size;
    if (writer->cached < CACHED_BYTES_MAX)
        return 0;
    result = writer_write_back(writer, error);
    return result == 0 ? writer_pause(writer, error) : result;
}

int checkpoint_writer_add(struct checkpoint_writer *writer, const uint8_t *data, size_t size,
                          struct store_error *ret_error)
{
    assert(writer->is_open);
    while (size > 0) {
        size_t room = CHECKPOINT_PIECE_BYTES - writer->filled, part = size < room ? size : room;
        const uint8_t *piece = data;
        int result;

        if (part < CHECKPOINT_PIECE_BYTES) {
            memcpy(writer->piece + writer->filled, data, part);
            piece = writer->piece;
        }
        writer->filled += part;
        data += part;
        size -= part;
        if (writer->filled < CHECKPOINT_PIECE_BYTES)
            continue;
        writer->filled = 0;
        if ((result = writer_put_piece(writer, piece, CHECKPOINT_PIECE_BYTES, ret_error)) != 0)
            return result;
    }
    return 0;
}

/* Reads back what the disk has, not what the kernel still remembers. */
static int writer_check(const struct checkpoint_writer *writer, uint64_t number,
                        struct store_error *error)
{
    struct checkpoint_reader reader = {.is_open = false};
    const uint8_t *data;
    size_t size = 1;
    int result = checkpoint_reader_open_name(&reader, &writer->place, CHECKPOINT_NEW_NAME, number,
                                             error);

    if (result == 0)
        writer_uncache(writer, reader.file);
    for (uint64_t i = 0; result == 0 && size > 0; i++) {
        result = checkpoint_reader_piece(&reader, i, &data, &size, error);
        if (result == 0 && i % (CACHED_BYTES_MAX / CHECKPOINT_PIECE_BYTES) == 0) {
            writer_uncache(writer, reader.file);
            result = writer_pause(writer, error);
        }
    }
    checkpoint_reader_close(&reader);
    return result;
}

static int writer_name(struct checkpoint_writer *writer, uint64_t number, struct store_error *error)
{
    struct fs *fs = writer->place.fs;
    char name[FS_NAME_MAX], from[FS_PATH_MAX], to[FS_PATH_MAX];
    int result;

    new_path(writer, from);
    checkpoint_name(name, number);
    fs_path(to, writer->place.directory, name);
    if ((result = fs->ops->rename(fs, from, to)) != 0)
        return writer_fail(writer, result, "rename", error);
    if ((result = fs->ops->sync_directory(fs, writer->place.directory)) != 0)
        return writer_fail_sync(writer, result, "sync the directory of", error);
    return 0;
}

static void writer_close(struct checkpoint_writer *writer)
{
    if (writer->is_open)
        writer->place.fs->ops->close(writer->place.fs, writer->file);
    writer->is_open = false;
    free(writer->piece);
    writer->piece = NULL;
}

static int writer_complete(struct checkpoint_writer *writer, struct checkpoint_header *header,
                           struct store_error *error)
{
    uint8_t data[CHECKPOINT_HEADER_BYTES];
    int result = writer->filled > 0 ? writer_put_piece(writer, writer->piece, writer->filled, error)
                                    : 0;

    if (result != 0)
        return result;
    header->bytes = writer->bytes;
    header->digest = writer->sum;
    checkpoint_header_write(header, data);
    result = fs_write_all(writer->place.fs, writer->file, data, sizeof(data), 0);
    return result == 0 ? writer_sync(writer, error) : writer_fail(writer, result, "write", error);
}

int checkpoint_writer_finish(struct checkpoint_writer *writer, decree_lsn first_lsn,
                             struct checkpoint_header *ret_header, struct store_error *ret_error)
{
    struct checkpoint_header header = {.incarnation = writer->place.incarnation,
                                       .first_lsn = first_lsn};
    int result;

    assert(writer->is_open);
    assert(first_lsn > 0);
    result = checkpoint_find(writer->place.fs, writer->place.directory, &header.number, ret_error);
    header.number++;
    if (result == 0)
        result = writer_complete(writer, &header, ret_error);
    if (result == 0)
        result = writer_check(writer, header.number, ret_error);
    if (result == 0)
        result = writer_name(writer, header.number, ret_error);
    if (result != 0)
        return result;
    writer_close(writer);
    /* Here, because to delete a large file takes long, and the journal must not wait for it. */
    checkpoint_remove_old(&writer->place, header.number);
    *ret_header = header;
    return 0;
}

void checkpoint_writer_abandon(struct checkpoint_writer *writer)
{
    char path[FS_PATH_MAX];

    if (!writer->is_open)
        return;
    writer_close(writer);
    new_path(writer, path);
    writer->place.fs->ops->unlink(writer->place.fs, path);
}
