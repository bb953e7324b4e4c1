/* SPDX-License-Identifier: MIT */
/* end_mark.c -- reads and writes the file "synced". */
#include "end_mark.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include <decree/error.h>

#include "bytes.h"
#include "checksum.h"
#include "format.h"
#include "fs_util.h"

#define END_MAGIC UINT64_C(0x0a45656572636564) /* "decreeE\n" */
#define MARK_BYTES 32u
#define END_SUMMED_BYTES 24u
#define FILE_BYTES (FS_SECTOR_BYTES + MARK_BYTES)

static void end_mark_encode(struct end_mark mark, uint64_t incarnation, uint8_t *data)
{
    struct writer writer;

    writer_init(&writer, data, MARK_BYTES);
    write_u64(&writer, END_MAGIC);
    write_u64(&writer, mark.synced);
    write_u64(&writer, mark.last_slot);
    write_u64(&writer, checksum(data, END_SUMMED_BYTES, incarnation));
    assert(!writer.failed);
}

static struct end_mark end_mark_decode(const uint8_t *data, uint64_t incarnation)
{
    struct end_mark mark, none = {.synced = 0};
    struct reader reader;

    reader_init(&reader, data, MARK_BYTES);
    if (read_u64(&reader) != END_MAGIC)
        return none;
    mark.synced = read_u64(&reader);
    mark.last_slot = read_u64(&reader);
    return read_u64(&reader) == checksum(data, END_SUMMED_BYTES, incarnation) ? mark : none;
}

static bool is_unreadable(const struct directory *directory, int result)
{
    return result == DECREE_IO && directory->error->system_errno == EIO;
}

/* An unreadable file is treated like a missing one. The file is smaller than a block, so a
 * single bad block makes all of it unreadable. */
int end_mark_read(const struct directory *directory, const char *name, uint64_t incarnation,
                  struct end_mark *ret_mark)
{
    uint8_t *data = NULL;
    size_t size = 0;
    int result = directory_read(directory, name, FILE_BYTES, &data, &size);

    if (is_unreadable(directory, result))
        result = directory_read(directory, name, FILE_BYTES, &data, &size);
    if (result != 0 && result != DECREE_NOT_FOUND && !is_unreadable(directory, result))
        return result;
    *ret_mark = (struct end_mark){.synced = 0};
    for (size_t at = 0; at + MARK_BYTES <= size; at += FS_SECTOR_BYTES) {
        struct end_mark mark = end_mark_decode(data + at, incarnation);

        if (mark.synced > ret_mark->synced)
            *ret_mark = mark;
    }
    free(data);
    return 0;
}

int end_mark_open(struct end_mark_file *file, struct fs *fs, const char *directory,
                  uint64_t incarnation)
{
    char path[FS_PATH_MAX];
    int opened, result;

    assert(file->fs == NULL);
    fs_path(path, directory, END_MARK_NAME);
    result = fs->ops->open(fs, path, FS_OPEN_WRITE, &opened);
    if (result == -ENOENT)
        result = fs->ops->open(fs, path, FS_OPEN_CREATE, &opened);
    if (result == 0)
        *file = (struct end_mark_file){.fs = fs, .file = opened, .incarnation = incarnation};
    return result;
}

int end_mark_write_both(struct end_mark_file *file, struct end_mark mark, bool syncs)
{
    uint8_t data[FILE_BYTES] = {0};
    int result;

    if (file->fs == NULL)
        return -EBADF;
    end_mark_encode(mark, file->incarnation, data);
    end_mark_encode(mark, file->incarnation, data + FS_SECTOR_BYTES);
    result = fs_write_all(file->fs, file->file, data, sizeof(data), 0);
    if (result == 0 && syncs)
        result = file->fs->ops->sync(file->fs, file->file);
    if (result == 0)
        file->durable_segment = position_segment(mark.synced);
    return result;
}

void end_mark_write(struct end_mark_file *file, struct end_mark mark)
{
    uint8_t data[MARK_BYTES];

    if (file->fs == NULL)
        return;
    if (position_segment(mark.synced) != file->durable_segment) {
        (void)end_mark_write_both(file, mark, true);
        return;
    }
    end_mark_encode(mark, file->incarnation, data);
    (void)fs_write_all(file->fs, file->file, data, sizeof(data), 0);
}

void end_mark_close(struct end_mark_file *file)
{
    if (file->fs != NULL)
        file->fs->ops->close(file->fs, file->file);
    *file = (struct end_mark_file){.fs = NULL};
}
