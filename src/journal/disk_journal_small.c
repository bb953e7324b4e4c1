/* SPDX-License-Identifier: MIT */
/* disk_journal_small.c -- helpers for a process with thousands of small journals; see
 * disk_journal_small.h. */
#include "disk_journal_small.h"

#include <assert.h>

#include "arithmetic.h"
#include "disk_journal_inside.h"

#define CONDEMNED_FRAME_BYTES (UINT64_C(16) << 20)

void disk_journal_grow_slowly(struct disk_journal *journal, uint64_t bytes_max)
{
    assert(journal->recovered && bytes_max % SEGMENT_UNIT == 0);
    journal->segment_bytes = min_u64(GROWTH * journal->segment_size, bytes_max);
}

void disk_journal_rest(struct disk_journal *journal)
{
    assert(journal->appender == NULL);
    frame_release(&journal->frame);
    fetch_window_release(&journal->window, journal->fs);
}

/* Makes a segment with a single frame. This segment is only ever salvaged and never replayed, so
 * the frame need not continue the chain of checksums. */
static int write_lone_frame(const struct segment_order *order, struct frame *frame,
                            const struct decree_record *records, struct store_error *error)
{
    char name[FS_NAME_MAX], path[FS_PATH_MAX];
    struct fs *fs = order->fs;
    uint64_t chain;
    int file, result = segment_prepare(order, error);

    if (result != 0)
        return result;
    if (frame_build(frame, records, (struct disk_frame_header){.first_lsn = records[0].lsn},
                    order->incarnation, position_make(order->number, SEGMENT_FRAMES_AT),
                    &chain) != 0)
        return store_error_set(error, DECREE_NOMEM, 0, "out of memory");
    segment_name(name, order->number);
    fs_path(path, order->directory, name);
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &file)) == 0) {
        result = fs_write_pieces(fs, file, frame->pieces, frame->piece_count, SEGMENT_FRAMES_AT);
        if (result == 0)
            result = fs->ops->sync(fs, file);
        fs->ops->close(fs, file);
    }
    return result == 0 ? 0 : fs_fail(error, result, "write to", path);
}

/* The directory is marked as damaged by creating the file SALVAGING_NAME. Recovery refuses a
 * directory that has this file (salvage.c). */
int disk_journal_condemn(struct fs *fs, const char *directory, uint64_t folder,
                         const struct decree_record *records, uint32_t count,
                         struct store_error *ret_error)
{
    struct segment_order order = {.fs = fs, .directory = directory, .incarnation = folder};
    struct directory files = {fs, directory, ret_error};
    struct frame frame = {.record_count = 0};
    int result = directory_replace(&files, SALVAGING_NAME, NULL, 0);

    if (result == 0 && count > 0)
        result = fs_find_numbered(fs, directory, SEGMENT_ENDING, SEGMENT_NUMBER_MAX / 2,
                                  &order.number, ret_error);
    for (uint32_t done = 0; result == 0 && done < count; done += frame.record_count) {
        /* The records in one frame must have consecutive log sequence numbers (lsns). */
        uint32_t run = 1;

        while (done + run < count && records[done + run].lsn == records[done].lsn + run)
            run++;
        frame_plan(&frame, records + done, run, CONDEMNED_FRAME_BYTES);
        order.number++;
        order.bytes = SEGMENT_FRAMES_AT + (frame.bytes / SEGMENT_UNIT + 1) * SEGMENT_UNIT;
        result = write_lone_frame(&order, &frame, records + done, ret_error);
    }
    frame_release(&frame);
    return result;
}
