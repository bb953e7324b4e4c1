/* SPDX-License-Identifier: MIT */
/* checkpoint.c -- names and headers of checkpoints, reading them, and writing them. */
#include "checkpoint.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checksum.h"
#include "fs_util.h"

#define MAGIC UINT64_C(0x0a43656572636564) /* "decreeC\n" */
#define CHECKPOINT_NEW_NAME "checkpoint.new"
#define SUMMED_BYTES (CHECKPOINT_HEADER_BYTES - CHECKPOINT_SUM_BYTES)

/* ---- names ---- */

void checkpoint_name(char *name, uint64_t number)
{
    fs_numbered_name(name, number, CHECKPOINT_ENDING);
}

int checkpoint_find(struct fs *fs, const char *directory, uint64_t *ret_number,
                    struct store_error *ret_error)
{
    return fs_find_numbered(fs, directory, CHECKPOINT_ENDING, UINT64_MAX, ret_number, ret_error);
}

void checkpoint_remove_unfinished(struct fs *fs, const char *directory)
{
    char path[FS_PATH_MAX];

    fs_path(path, directory, CHECKPOINT_NEW_NAME);
    fs->ops->unlink(fs, path);
}

/* ---- headers ---- */

static void checkpoint_header_write(const struct checkpoint_header *header, uint8_t *data)
{
    struct writer writer;

    assert(header->first_lsn > 0);
    writer_init(&writer, data, CHECKPOINT_HEADER_BYTES);
    write_u64(&writer, MAGIC);
    write_u32(&writer, header->is_local ? CHECKPOINT_VERSION_LOCAL : CHECKPOINT_VERSION);
    write_u32(&writer, 0);
    write_u64(&writer, header->incarnation);
    write_u64(&writer, header->number);
    write_u64(&writer, header->first_lsn);
    write_u64(&writer, header->bytes);
    write_u64(&writer, header->digest);
    write_u64(&writer, checksum(data, SUMMED_BYTES, 0));
    assert(!writer.failed);
}

static int checkpoint_damaged(const struct checkpoint_reader *reader, uint64_t offset,
                              const char *why, struct store_error *error)
{
    return store_error_set(error, DECREE_CORRUPT, 0, "%s is damaged at byte %" PRIu64 ": %s",
                           reader->path, offset, why);
}

static int checkpoint_header_read(struct checkpoint_reader *reader, const uint8_t *data,
                                  const struct checkpoint_place *place, uint64_t number,
                                  struct store_error *error)
{
    struct checkpoint_header header;
    struct reader fields;
    uint64_t magic;
    uint32_t version;

    reader_init(&fields, data, CHECKPOINT_HEADER_BYTES);
    magic = read_u64(&fields);
    version = read_u32(&fields);
    (void)read_u32(&fields);
    header.incarnation = read_u64(&fields);
    header.number = read_u64(&fields);
    header.first_lsn = read_u64(&fields);
    header.bytes = read_u64(&fields);
    header.digest = read_u64(&fields);
    if (magic != MAGIC)
        return checkpoint_damaged(reader, 0, "it does not begin like a checkpoint", error);
    if (read_u64(&fields) != checksum(data, SUMMED_BYTES, 0))
        return checkpoint_damaged(reader, 0, "the checksum of its header is wrong", error);
    header.is_local = version == CHECKPOINT_VERSION_LOCAL;
    if (version != CHECKPOINT_VERSION && !header.is_local)
        return store_error_set(error, DECREE_VERSION, 0,
                               "%s has version %" PRIu32
                               "; this program supports versions up to %u",
                               reader->path, version, CHECKPOINT_VERSION_LOCAL);
    if (header.incarnation != place->incarnation)
        return store_error_set(error, DECREE_IDENTITY, 0, "%s belongs to another data directory",
                               reader->path);
    if (header.number != number)
        return checkpoint_damaged(reader, 24, "its header contradicts its name", error);
    if (header.first_lsn == 0 || header.first_lsn > CHECKPOINT_LSN_MAX)
        return checkpoint_damaged(reader, 32, "it needs a record that cannot exist", error);
    reader->header = header;
    return 0;
}

/* ---- reading ---- */

static int checkpoint_reader_open_name(struct checkpoint_reader *reader,
                                       const struct checkpoint_place *place, const char *name,
                                       uint64_t number, struct store_error *ret_error)
{
    uint8_t data[CHECKPOINT_HEADER_BYTES];
    ssize_t size;
    int result;

    assert(!reader->is_open);
    fs_path(reader->path, place->directory, name);
    reader->fs = place->fs;
    if ((result = place->fs->ops->open(place->fs, reader->path, FS_OPEN_READ, &reader->file)) != 0)
        return fs_fail(ret_error, result, "open", reader->path);
    reader->is_open = true;
    size = fs_read_all(place->fs, reader->file, data, sizeof(data), 0);
    if (size < 0)
        result = fs_fail_read(ret_error, size, place->fs, reader->file, reader->path, data,
                              sizeof(data), 0);
    else if (size < (ssize_t)sizeof(data))
        result = checkpoint_damaged(reader, (uint64_t)size, "the file is too short", ret_error);
    else
        result = checkpoint_header_read(reader, data, place, number, ret_error);
    if (result == 0) {
        reader->piece = malloc(CHECKPOINT_PIECE_BYTES + 2 * CHECKPOINT_SUM_BYTES);
        if (reader->piece == NULL)
            result = store_error_set(ret_error, DECREE_NOMEM, 0, "out of memory for reading %s",
                                     reader->path);
    }
    if (result != 0)
        checkpoint_reader_close(reader);
    return result;
}

int checkpoint_reader_open(struct checkpoint_reader *reader, const struct checkpoint_place *place,
                           uint64_t number, struct store_error *ret_error)
{
    char name[FS_NAME_MAX];

    checkpoint_name(name, number);
    return checkpoint_reader_open_name(reader, place, name, number, ret_error);
}

static uint64_t sum_at(const uint8_t *data)
{
    struct reader reader;

    reader_init(&reader, data, CHECKPOINT_SUM_BYTES);
    return read_u64(&reader);
}

int checkpoint_reader_piece(struct checkpoint_reader *reader, uint64_t index,
                            const uint8_t **ret_data, size_t *ret_size,
                            struct store_error *ret_error)
{
    uint64_t from = index * CHECKPOINT_PIECE_BYTES, bytes = reader->header.bytes;
    uint64_t at = CHECKPOINT_HEADER_BYTES + index * (CHECKPOINT_PIECE_BYTES + CHECKPOINT_SUM_BYTES);
    size_t size = from >= bytes                           ? 0
                  : bytes - from < CHECKPOINT_PIECE_BYTES ? (size_t)(bytes - from)
                                                          : CHECKPOINT_PIECE_BYTES;
    size_t wanted = size + 2 * CHECKPOINT_SUM_BYTES;
    const uint8_t *data = reader->piece + CHECKPOINT_SUM_BYTES;
    ssize_t got;

    assert(reader->is_open);
    *ret_size = size;
    *ret_data = data;
    if (size == 0)
        return 0;
    got = fs_read_all(reader->fs, reader->file, reader->piece, wanted, at);
    if (got < 0)
        return fs_fail_read(ret_error, got, reader->fs, reader->file, reader->path, reader->piece,
                            wanted, at);
    if ((size_t)got < wanted)
        return checkpoint_damaged(reader, at + (uint64_t)got, "the file is too short", ret_error);
    if (checksum(data, size, sum_at(reader->piece)) != sum_at(data + size))
        return checkpoint_damaged(reader, at + CHECKPOINT_SUM_BYTES, "a checksum is wrong",
                                  ret_error);
    if (from + size == bytes && sum_at(data + size) != reader->header.digest)
        return checkpoint_damaged(reader, at + CHECKPOINT_SUM_BYTES,
                                  "its last piece contradicts its header", ret_error);
    return 0;
}

void checkpoint_reader_close(struct checkpoint_reader *reader)
{
    if (reader->is_open)
        reader->fs->ops->close(reader->fs, reader->file);
    free(reader->piece);
    reader->piece = NULL;
    reader->is_open = false;
}

/* ---- writing ----
 *
 * Each MiB goes to the disk before the next one. Otherwise the journal's syncs, which clients wait for,
 * would queue behind much data. */

#define CACHED_BYTES_MAX (UINT64_C(1) << 20)
/* One step frees at most this much of the previous checkpoint's disk space, because freeing much at
 * once can delay the journal's syncs. */
#define FREED_BYTES_MAX (UINT64_C(16) << 20)

static int writer_fail(const struct checkpoint_writer *writer, int result, const char *what,
                       struct store_error *error)
{
    char path[FS_PATH_MAX];

    fs_path(path, writer->place.directory, CHECKPOINT_NEW_NAME);
    return fs_fail(error, result, what, path);
}

static int writer_fail_sync(const struct checkpoint_writer *writer, int result, const char *what,
                            struct store_error *error)
{
    writer_fail(writer, result, what, error);
    return store_error_of_sync(error);
}

static int writer_sync(struct checkpoint_writer *writer, struct store_error *error)
{
    int result = writer->place.fs->ops->sync(writer->place.fs, writer->file);

    if (result != 0)
        return writer_fail_sync(writer, result, "sync", error);
    writer->cached = 0;
    return 0;
}

/* Drops the file from the page cache, to leave that memory to the data that clients read. */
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

    assert(writer->stage == CHECKPOINT_NONE);
    *writer = (struct checkpoint_writer){
        .place = *place, .at = CHECKPOINT_PIECES_AT, .header.incarnation = place->incarnation};
    fs_path(path, writer->place.directory, CHECKPOINT_NEW_NAME);
    result = place->fs->ops->open(place->fs, path, FS_OPEN_CREATE, &writer->file);
    if (result != 0)
        return writer_fail(writer, result, "make", ret_error);
    writer->file_id = fs_file_id(place->fs, path);
    writer->stage = CHECKPOINT_COMPLETE;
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

    assert(writer->stage == CHECKPOINT_COMPLETE);
    assert(size > 0 && size <= CHECKPOINT_PIECE_BYTES);
    assert(writer->header.bytes % CHECKPOINT_PIECE_BYTES == 0);
    writer->header.digest = checksum(data, size, writer->header.digest);
    writer_init(&sum_writer, sum, sizeof(sum));
    write_u64(&sum_writer, writer->header.digest);
    result = fs_write_pieces(writer->place.fs, writer->file, pieces, 2, writer->at);
    if (result != 0)
        return writer_fail(writer, result, "write", error);
    writer->at += size + sizeof(sum);
    writer->header.bytes += size;
    writer->cached += size;
    return writer->cached < CACHED_BYTES_MAX ? 0 : writer_write_back(writer, error);
}

static bool has_local_marker(const uint8_t *data, size_t size)
{
    size_t at = size >= 4 && memcmp(data, "DSUM", 4) == 0 ? 24 : 0;

    return size >= at + 4 && memcmp(data + at, "DLOC", 4) == 0;
}

int checkpoint_writer_add(struct checkpoint_writer *writer, const uint8_t *data, size_t size,
                          struct store_error *ret_error)
{
    assert(writer->stage == CHECKPOINT_COMPLETE);
    assert(writer->filled < CHECKPOINT_PIECE_BYTES);
    if (writer->at == CHECKPOINT_PIECES_AT && writer->filled == 0)
        writer->header.is_local = has_local_marker(data, size);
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

/* ---- the steps of finishing ---- */

static int writer_complete(struct checkpoint_writer *writer, struct store_error *error)
{
    const struct checkpoint_place *place = &writer->place;
    uint8_t data[CHECKPOINT_HEADER_BYTES];
    uint64_t found = 0;
    int result = checkpoint_find(place->fs, place->directory, &found, error);

    /* A checkpoint that was moved away may return, and must not count as the latest then. */
    writer->header.number = (found > writer->previous ? found : writer->previous) + 1;
    if (writer->header.number > UINT32_MAX)
        return writer_fail(writer, -EOVERFLOW, "find a number for", error);
    if (result == 0 && writer->filled > 0)
        result = writer_put_piece(writer, writer->piece, writer->filled, error);
    if (result != 0)
        return result;
    checkpoint_header_write(&writer->header, data);
    if ((result = fs_write_all(place->fs, writer->file, data, sizeof(data), 0)) != 0)
        return writer_fail(writer, result, "write", error);
    if ((result = writer_sync(writer, error)) != 0)
        return result;
    writer->stage = CHECKPOINT_CHECK;
    return checkpoint_reader_open_name(&writer->check, place, CHECKPOINT_NEW_NAME,
                                       writer->header.number, error);
}

/* Reads a part of the file back. It first drops the page cache, so that the bytes come from the
 * disk. */
static int writer_check(struct checkpoint_writer *writer, struct store_error *error)
{
    const uint8_t *data;
    size_t size = 1;
    int result = 0;

    assert(writer->cached == 0);
    assert(writer->check.header.number == writer->header.number);
    writer_uncache(writer, writer->check.file);
    for (uint64_t bytes = 0; result == 0 && size > 0 && bytes < CACHED_BYTES_MAX; bytes += size)
        result = checkpoint_reader_piece(&writer->check, writer->checked++, &data, &size, error);
    if (result == 0 && size == 0)
        writer->stage = CHECKPOINT_NAME;
    return result;
}

static int writer_name(struct checkpoint_writer *writer, struct store_error *error)
{
    struct fs *fs = writer->place.fs;
    char name[FS_NAME_MAX], from[FS_PATH_MAX], to[FS_PATH_MAX];
    int result;

    assert(writer->cached == 0);
    assert(writer->check.is_open && writer->checked > 0);
    fs_path(from, writer->place.directory, CHECKPOINT_NEW_NAME);
    checkpoint_name(name, writer->header.number);
    fs_path(to, writer->place.directory, name);
    if ((result = fs_rename_own(fs, writer->file_id, from, to)) != 0)
        return writer_fail(writer, result, "rename", error);
    if ((result = fs->ops->sync_directory(fs, writer->place.directory)) != 0)
        return writer_fail_sync(writer, result, "sync the directory of", error);
    writer->stage = CHECKPOINT_REMOVE;
    return 0;
}

static void writer_close(struct checkpoint_writer *writer)
{
    assert(writer->stage != CHECKPOINT_NONE);
    writer->place.fs->ops->close(writer->place.fs, writer->file);
    checkpoint_reader_close(&writer->check);
    writer->stage = CHECKPOINT_NONE;
    free(writer->piece);
    writer->piece = NULL;
}

/* Deletes the older checkpoints. This is done here and not on the journal's thread, because
 * deleting a large file takes long.
 *
 * On some disks, freeing much space at once also delays the journal's syncs. So the previous
 * checkpoint is kept open while its name is removed, and later steps shrink it little by little.
 */
static void writer_remove(struct checkpoint_writer *writer)
{
    struct fs *fs = writer->place.fs;
    char name[FS_NAME_MAX], path[FS_PATH_MAX];

    writer_close(writer);
    if (writer->header.number > 1 && fs->ops->shrink != NULL) {
        checkpoint_name(name, writer->header.number - 1);
        fs_path(path, writer->place.directory, name);
        if (fs->ops->open(fs, path, FS_OPEN_WRITE, &writer->file) == 0)
            writer->stage = CHECKPOINT_FREE;
    }
    fs_remove_numbered(fs, writer->place.directory, CHECKPOINT_ENDING, writer->header.number);
}

static void writer_free(struct checkpoint_writer *writer, uint64_t read_number)
{
    struct fs *fs = writer->place.fs;
    uint64_t bytes;

    assert(writer->header.number > 1);
    if (read_number == UINT64_MAX || read_number == writer->header.number - 1 ||
        fs->ops->size(fs, writer->file, &bytes) != 0 || bytes <= FREED_BYTES_MAX ||
        fs->ops->shrink(fs, writer->file, bytes - FREED_BYTES_MAX) != 0 ||
        fs->ops->sync(fs, writer->file) != 0)
        writer_close(writer);
}

int checkpoint_writer_step(struct checkpoint_writer *writer, decree_lsn first_lsn,
                           uint64_t read_number, struct store_error *ret_error)
{
    assert(writer->stage != CHECKPOINT_NONE);
    assert(first_lsn > 0);
    writer->header.first_lsn = first_lsn;
    switch (writer->stage) {
    case CHECKPOINT_COMPLETE:
        return writer_complete(writer, ret_error);
    case CHECKPOINT_CHECK:
        return writer_check(writer, ret_error);
    case CHECKPOINT_NAME:
        return writer_name(writer, ret_error);
    case CHECKPOINT_REMOVE:
        writer_remove(writer);
        break;
    case CHECKPOINT_FREE:
        writer_free(writer, read_number);
        break;
    case CHECKPOINT_NONE:
        break;
    }
    return 0;
}

int checkpoint_writer_finish(struct checkpoint_writer *writer, decree_lsn first_lsn,
                             struct checkpoint_header *ret_header, struct store_error *ret_error)
{
    int result;

    do
        result = checkpoint_writer_step(writer, first_lsn, UINT64_MAX, ret_error);
    while (result == 0 && writer->stage != CHECKPOINT_NONE);
    if (result == 0)
        *ret_header = writer->header;
    return result;
}

void checkpoint_writer_abandon(struct checkpoint_writer *writer)
{
    if (writer->stage == CHECKPOINT_NONE)
        return;
    writer_close(writer);
    checkpoint_remove_unfinished(writer->place.fs, writer->place.directory);
}
