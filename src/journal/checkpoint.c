/* SPDX-License-Identifier: MIT */
/* checkpoint.c -- names and headers of checkpoints, and reading them; checkpoint_writer.c writes
 * them. */
#include "checkpoint.h"

#include <assert.h>
#include <decree/error.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checkpoint_inside.h"
#include "checksum.h"
#include "fs_util.h"

#define MAGIC UINT64_C(0x0a43656572636564) /* "decreeC\n" */
#define NAME_DIGITS 10u
#define NAME_END ".checkpoint"
#define STEP_BYTES (UINT64_C(16) << 20)
#define SUMMED_BYTES (CHECKPOINT_HEADER_BYTES - CHECKPOINT_SUM_BYTES)

/* ---- names ---- */

void checkpoint_name(char *name, uint64_t number)
{
    assert(number > 0);
    assert(number <= UINT32_MAX);
    snprintf(name, FS_NAME_MAX, "%0*" PRIu64 NAME_END, (int)NAME_DIGITS, number);
}

uint64_t checkpoint_number(const char *name)
{
    uint64_t number = 0;

    if (strlen(name) != NAME_DIGITS + strlen(NAME_END) || strcmp(name + NAME_DIGITS, NAME_END) != 0)
        return 0;
    for (size_t i = 0; i < NAME_DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9')
            return 0;
        number = number * 10 + (uint64_t)(name[i] - '0');
    }
    return number <= UINT32_MAX ? number : 0;
}

struct found {
    uint64_t below, highest; /* of the numbers below this one, the highest */
};

static int note_number(void *context, const char *name)
{
    struct found *found = context;
    uint64_t number = checkpoint_number(name);

    if (number < found->below && number > found->highest)
        found->highest = number;
    return 0;
}

int checkpoint_find(struct fs *fs, const char *directory, uint64_t *ret_number,
                    struct store_error *ret_error)
{
    struct found found = {.below = UINT64_MAX};
    int result = fs->ops->list(fs, directory, note_number, &found);

    if (result != 0)
        return store_error_set(ret_error, DECREE_IO, -result, "cannot list %s: %s", directory,
                               strerror(-result));
    *ret_number = found.highest;
    return 0;
}

/* If much space is freed at once, some disks delay the syncs of the journal for long. */
static void free_in_steps(const struct checkpoint_place *place, int file)
{
    struct fs *fs = place->fs;
    uint64_t bytes;

    if (fs->ops->size(fs, file, &bytes) != 0)
        return;
    while (bytes > STEP_BYTES && place->pace(place->pace_context)) {
        bytes -= STEP_BYTES;
        if (fs->ops->shrink(fs, file, bytes) != 0 || fs->ops->sync(fs, file) != 0)
            return;
    }
}

static void remove_one(const struct checkpoint_place *place, uint64_t number)
{
    char name[FS_NAME_MAX], path[FS_PATH_MAX];
    struct fs *fs = place->fs;
    bool at_once = place->pace == NULL || fs->ops->shrink == NULL;
    int file;

    checkpoint_name(name, number);
    fs_path(path, place->directory, name);
    if (at_once || fs->ops->open(fs, path, FS_OPEN_WRITE, &file) != 0) {
        fs->ops->unlink(fs, path);
        return;
    }
    fs->ops->unlink(fs, path);
    if (place->read == NULL || atomic_load(place->read) != number)
        free_in_steps(place, file);
    fs->ops->close(fs, file);
}

void checkpoint_remove_old(const struct checkpoint_place *place, uint64_t number)
{
    struct found found = {.below = number};

    while (place->fs->ops->list(place->fs, place->directory, note_number, &found) == 0 &&
           found.highest != 0) {
        remove_one(place, found.highest);
        found = (struct found){.below = found.highest};
    }
}

void checkpoint_remove_unfinished(struct fs *fs, const char *directory)
{
    char path[FS_PATH_MAX];

    fs_path(path, directory, CHECKPOINT_NEW_NAME);
    fs->ops->unlink(fs, path);
}

/* ---- headers ---- */

void checkpoint_header_write(const struct checkpoint_header *header, uint8_t *data)
{
    struct writer writer;

    writer_init(&writer, data, CHECKPOINT_HEADER_BYTES);
    write_u64(&writer, MAGIC);
    write_u32(&writer, CHECKPOINT_VERSION);
    write_u32(&writer, 0);
    write_u64(&writer, header->incarnation);
    write_u64(&writer, header->number);
    write_u64(&writer, header->first_lsn);
    write_u64(&writer, header->bytes);
    write_u64(&writer, header->digest);
    write_u64(&writer, checksum(data, SUMMED_BYTES, 0));
    assert(!writer.failed);
}

static int checkpoint_fail(const char *path, int result, const char *what,
                           struct store_error *error)
{
    assert(result < 0);
    return store_error_set(error, DECREE_IO, -result, "cannot %s %s: %s", what, path,
                           strerror(-result));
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
    if (version != CHECKPOINT_VERSION)
        return store_error_set(error, DECREE_VERSION, 0,
                               "%s has version %" PRIu32 "; this program supports version %u",
                               reader->path, version, CHECKPOINT_VERSION);
    if (header.incarnation != place->incarnation)
        return store_error_set(error, DECREE_IDENTITY, 0, "%s belongs to another data directory",
                               reader->path);
    if (header.number != number || header.first_lsn == 0)
        return checkpoint_damaged(reader, 24, "its header contradicts its name", error);
    reader->header = header;
    return 0;
}

/* ---- reading ---- */

int checkpoint_reader_open_name(struct checkpoint_reader *reader,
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
        return checkpoint_fail(reader->path, result, "open", ret_error);
    reader->is_open = true;
    size = fs_read_around(place->fs, reader->file, data, sizeof(data), 0);
    if (size < 0)
        result = checkpoint_fail(reader->path, (int)size, "read", ret_error);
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
    got = fs_read_around(reader->fs, reader->file, reader->piece, wanted, at);
    if (got < 0)
        return checkpoint_fail(reader->path, (int)got, "read", ret_error);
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
