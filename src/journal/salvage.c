/* SPDX-License-Identifier: MIT */
/* salvage.c -- sets a damaged journal aside, and begins an empty one.
 *
 * Each step is durable before the next one:
 *
 *  1. The empty file "salvaging" is made. Recovery refuses a directory that has it.
 *  2. The segments are set aside, oldest first, and then the file "synced".
 *  3. Checkpoints are set aside until the latest remaining one is intact. If that leaves no checkpoint, the
 *     store's slab files are set aside too.
 *  4. A new journal is made, which begins with the first lsn that the checkpoint needs.
 *  5. "salvaging" is deleted.
 *
 * After a crash all steps are repeated, on the files that are left.
 */
#include "salvage.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "aside.h"
#include "checkpoint.h"
#include "disk_journal_inside.h"

static int set_segments_aside(const struct directory *directory)
{
    char name[FS_NAME_MAX];
    uint64_t number;
    int result;

    while ((result = directory_first_segment(directory, &number)) == 0 && number != 0) {
        segment_name(name, number);
        if ((result = aside_add(directory, name)) != 0)
            break;
    }
    return result != 0 ? result : aside_add(directory, END_MARK_NAME);
}

static int ignore_contents(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    (void)context;
    (void)data;
    (void)size;
    (void)bytes;
    return 0;
}

static int copy_slab_name(void *context, const char *name)
{
    if (fs_slabs_number(name) != 0)
        memcpy(context, name, strlen(name) + 1);
    return 0;
}

/* Sets the store's slab files aside. They may hold the last copy of the values, and the store
 * would delete them once no checkpoint names them. */
static int set_slab_files_aside(const struct directory *directory)
{
    for (;;) {
        char name[FS_NAME_MAX] = "";
        int result = directory_list(directory, copy_slab_name, name);

        if (result != 0 || name[0] == '\0' || (result = aside_add(directory, name)) != 0)
            return result;
    }
}

/* Sets the damaged checkpoints aside, or all checkpoints if `all` is set. Afterwards
 * journal->needed_lsn is the first lsn that the remaining checkpoint needs. */
static int set_checkpoints_aside(struct disk_journal *journal, const struct directory *directory,
                                 bool all)
{
    char name[FS_NAME_MAX];
    bool has_moved = false;
    uint64_t bytes;
    int result;

    do {
        if (journal->checkpoint_is_damaged) {
            checkpoint_name(name, journal->checkpoint);
            if ((result = aside_add(directory, name)) != 0)
                return result;
            has_moved = true;
        }
        journal->needed_lsn = 1;
        result = disk_journal_load_checkpoint(journal, ignore_contents, NULL, &bytes,
                                              directory->error);
        if (all && result == 0 && bytes > 0) {
            journal->checkpoint_is_damaged = true;
            result = DECREE_CORRUPT;
        }
    } while (result == DECREE_CORRUPT);
    return result == 0 && has_moved && bytes == 0 ? set_slab_files_aside(directory) : result;
}

/* Writes a dummy record into the new journal, in order to record the lsn at which that journal
 * begins. Only a frame's header can hold that lsn, and a frame needs at least one record. */
static int write_placeholder(struct disk_journal *journal, uint64_t segment,
                             struct store_error *error)
{
    struct decree_record boot = {.type = DECREE_RECORD_BOOT, .lsn = journal->needed_lsn};
    struct disk_frame_header header = {.first_lsn = boot.lsn,
                                       .previous = journal->identity.incarnation};
    struct frame *frame = &journal->frame;
    struct fs *fs = journal->fs;
    char path[FS_PATH_MAX];
    uint64_t chain;
    int file, result;

    frame->salt = 0;
    frame_plan(frame, &boot, 1, SEGMENT_UNIT);
    if (frame_build(frame, &boot, header, journal->identity.incarnation,
                    position_make(segment, SEGMENT_FRAMES_AT), &chain) != 0)
        return store_error_set(error, DECREE_NOMEM, 0, "out of memory");
    disk_journal_path(journal, segment, path);
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &file)) == 0) {
        result = fs_write_pieces(fs, file, frame->pieces, frame->piece_count, SEGMENT_FRAMES_AT);
        if (result == 0)
            result = fs->ops->sync(fs, file);
        fs->ops->close(fs, file);
    }
    if (result != 0)
        return fs_fail(error, result, "write to", path);
    return 0;
}

/* Makes the first segment of the new journal. Segment 1 always begins with lsn 1, so a journal that
 * begins later starts with segment 2. */
static int begin_empty_journal(struct disk_journal *journal, struct store_error *error)
{
    struct segment_order order = {.fs = journal->fs,
                                  .directory = journal->directory,
                                  .incarnation = journal->identity.incarnation,
                                  .number = journal->needed_lsn == 1 ? 1 : 2,
                                  .bytes = journal->first_segment_bytes};
    int result = segment_prepare(&order, error);

    if (result != 0 || order.number == 1)
        return result;
    return write_placeholder(journal, order.number, error);
}

static int salvage_begin(struct disk_journal *journal, bool all, struct store_error *ret_error)
{
    struct directory directory = disk_journal_directory(journal, ret_error);
    int result;

    assert(!journal->recovered);
    if ((result = directory_replace(&directory, SALVAGING_NAME, NULL, 0)) != 0)
        return result;
    if ((result = set_segments_aside(&directory)) != 0)
        return result;
    if ((result = set_checkpoints_aside(journal, &directory, all)) != 0)
        return result;
    if ((result = begin_empty_journal(journal, ret_error)) != 0)
        return result;
    return directory_remove(&directory, SALVAGING_NAME);
}

int salvage_set_aside(struct disk_journal *journal, struct store_error *ret_error)
{
    return salvage_begin(journal, false, ret_error);
}

int salvage_set_all_aside(struct disk_journal *journal, struct store_error *ret_error)
{
    return salvage_begin(journal, true, ret_error);
}

void salvage_delete(struct disk_journal *journal)
{
    struct store_error ignored;
    struct directory directory = disk_journal_directory(journal, &ignored);
    struct aside_list list;
    char name[FS_NAME_MAX];

    if (aside_find(&directory, &list) != 0)
        return;
    for (size_t i = 0; i < list.count; i++) {
        aside_name(&list.files[i], name);
        (void)directory_remove(&directory, name);
    }
    free(list.files);
}
