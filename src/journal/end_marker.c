/* SPDX-License-Identifier: MIT */
/* end_marker.c -- reads and writes the file "synced". */
#include "end_marker.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include <decree/error.h>

#include "bytes.h"
#include "checksum.h"
#include "format.h"
#include "fs_util.h"

#define END_MAGIC UINT64_C(0x0a45656572636564) /* "decreeE\n" */
#define MARKER_BYTES 32u
#define END_SUMMED_BYTES 24u
#define FILE_BYTES (FS_SECTOR_BYTES + MARKER_BYTES)

static void end_marker_encode(struct end_marker marker, uint64_t incarnation, uint8_t *data)
{
    struct writer writer;

    writer_init(&writer, data, MARKER_BYTES);
    write_u64(&writer, END_MAGIC);
    write_u64(&writer, marker.synced);
    write_u64(&writer, marker.last_slot);
    write_u64(&writer, checksum(data, END_SUMMED_BYTES, incarnation));
    assert(!writer.failed);
}

static struct end_marker end_marker_decode(const uint8_t *data, uint64_t incarnation)
{
    struct end_marker marker, none = {.synced = 0};
    struct reader reader;

    reader_init(&reader, data, MARKER_BYTES);
    if (read_u64(&reader) != END_MAGIC)
        return none;
    marker.synced = read_u64(&reader);
    marker.last_slot = read_u64(&reader);
    return read_u64(&reader) == checksum(data, END_SUMMED_BYTES, incarnation) ? marker : none;
}

static bool is_unreadable(const struct directory *directory, int result)
{
    return result == DECREE_IO && directory->error->system_errno == EIO;
}

/* An unreadable file is treated like a missing one. The file is smaller than a block, so a
 * single bad block makes all of it unreadable. */
int end_marker_read(const struct directory *directory, const char *name, uint64_t incarnation,
                    struct end_marker *ret_marker)
{
    uint8_t *data = NULL;
    size_t size = 0;
    int result = directory_read(directory, name, FILE_BYTES, &data, &size);

    if (is_unreadable(directory, result))
        result = directory_read(directory, name, FILE_BYTES, &data, &size);
    if (result != 0 && result != DECREE_NOT_FOUND && !is_unreadable(directory, result))
        return result;
    *ret_marker = (struct end_marker){.synced = 0};
    for (size_t at = 0; at + MARKER_BYTES <= size; at += FS_SECTOR_BYTES) {
        struct end_marker marker = end_marker_decode(data + at, incarnation);

        if (marker.synced > ret_marker->synced)
            *ret_marker = marker;
    }
    free(data);
    return 0;
}

int end_marker_open(struct end_marker_file *file, struct fs *fs, const char *directory,
                    uint64_t incarnation)
{
    char path[FS_PATH_MAX];
    int opened, result;

    assert(file->fs == NULL);
    fs_path(path, directory, END_MARKER_NAME);
    result = fs->ops->open(fs, path, FS_OPEN_WRITE, &opened);
    if (result == -ENOENT)
        result = fs->ops->open(fs, path, FS_OPEN_CREATE, &opened);
    if (result == 0)
        *file = (struct end_marker_file){.fs = fs, .file = opened, .incarnation = incarnation};
    return result;
}

int end_marker_write_both(struct end_marker_file *file, struct end_marker marker, bool syncs)
{
    uint8_t data[FILE_BYTES] = {0};
    int result;

    if (file->fs == NULL)
        return -EBADF;
    end_marker_encode(marker, file->incarnation, data);
    end_marker_encode(marker, file->incarnation, data + FS_SECTOR_BYTES);
    result = fs_write_all(file->fs, file->file, data, sizeof(data), 0);
    if (result == 0 && syncs)
        result = file->fs->ops->sync(file->fs, file->file);
    if (result == 0)
        file->durable_segment = position_segment(marker.synced);
    return result;
}

void end_marker_write(struct end_marker_file *file, struct end_marker marker)
{
    uint8_t data[MARKER_BYTES];

    if (file->fs == NULL)
        return;
    if (position_segment(marker.synced) != file->durable_segment) {
        (void)end_marker_write_both(file, marker, true);
        return;
    }
    end_marker_encode(marker, file->incarnation, data);
    (void)fs_write_all(file->fs, file->file, data, sizeof(data), 0);
}

void end_marker_close(struct end_marker_file *file)
{
    if (file->fs != NULL)
        file->fs->ops->close(file->fs, file->file);
    *file = (struct end_marker_file){.fs = NULL};
}
