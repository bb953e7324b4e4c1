/* SPDX-License-Identifier: MIT */
/* disk_journal.c -- appending to the journal: frames, segments, syncs and what happens when they
 * fail.
 *
 * recovery.c relies on an invariant: the journal's end is followed only by zeros, or by old
 * sectors of a reused segment (format.h). A write that fails half-way breaks this invariant. So
 * the next write first puts the zeros back and syncs them, even if it writes the same frame
 * again. journal_resume_refused() has the one exception.
 *
 * A segment is synced as a whole before the next one is written to.
 *
 * Frames bypass the page cache where the file system allows that (fs_direct.h). Such a direct
 * write is also the sync of its frame, and it rewrites the earlier frames in its first block. So
 * any error of a direct write counts as a failed sync, except for a full disk.
 */
#include "disk_journal.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "disk_journal_inside.h"

/* A frame has at most this size, unless a single record is larger. */
#define FRAME_BYTES_MAX (UINT64_C(4) << 20)
/* The next segment's file is made in advance, once 1 / ORDER_PART of the current one is used. */
#define ORDER_PART 16u

static int journal_fail(struct disk_journal *journal, int result, const char *what,
                        struct store_error *error)
{
    char path[FS_PATH_MAX];

    disk_journal_path(journal, journal->segment, path);
    return fs_fail(error, result, what, path);
}

void disk_journal_abandon(struct disk_journal *journal, const struct store_error *error)
{
    assert(error->fatal);
    journal->dead = true;
    journal->death = *error;
}

static int journal_die(struct disk_journal *journal, struct store_error *error)
{
    error->fatal = true;
    disk_journal_abandon(journal, error);
    return error->code;
}

int disk_journal_sync_file(struct disk_journal *journal, struct store_error *error)
{
    int result;

    assert(!journal->dead);
    result = journal->fs->ops->sync(journal->fs, journal->file);
    if (result == 0)
        return 0;
    journal_fail(journal, result, "sync", error);
    return journal_die(journal, error);
}

static int journal_dead(struct disk_journal *journal, struct store_error *error)
{
    assert(journal->death.fatal);
    *error = journal->death;
    return error->code;
}

int disk_journal_sync(struct disk_journal *journal, struct store_error *ret_error)
{
    int result;

    assert(journal->recovered);
    if (journal->dead)
        return journal_dead(journal, ret_error);
    if (journal->synced_lsn == journal->written_lsn)
        return 0;
    if (journal->has_cached_frames && (result = disk_journal_sync_file(journal, ret_error)) != 0)
        return result;
    journal->has_cached_frames = false;
    journal->synced = disk_journal_position(journal);
    journal->synced_lsn = journal->written_lsn;
    end_marker_write(&journal->end_marker, disk_journal_end_mark(journal));
    return 0;
}

/* Returns the size of the largest frame that a new segment has room for. */
static uint64_t frame_bytes_max(const struct disk_journal *journal)
{
    uint64_t room = journal->segment_bytes - SEGMENT_FRAMES_AT;

    return room < FRAME_BYTES_MAX ? room : FRAME_BYTES_MAX;
}

static bool journal_fits(const struct disk_journal *journal, uint64_t bytes)
{
    assert(journal->offset >= SEGMENT_FRAMES_AT);
    return journal->offset + bytes <= journal->segment_size &&
           journal->segment != journal->damaged_segment;
}

static uint64_t whole_units(uint64_t bytes)
{
    return (bytes + SEGMENT_UNIT - 1) & ~(uint64_t)(SEGMENT_UNIT - 1);
}

/* Returns the smallest size that a new segment may get when the disk is nearly full. Such a
 * segment still has room for a frame of any usual size. */
static uint64_t segment_bytes_min(const struct disk_journal *journal)
{
    uint64_t frame = (uint64_t)journal->value_bytes_max + DISK_FRAME_HEADER_BYTES +
                     RECORD_BYTES_MAX;
    uint64_t bytes = SEGMENT_FRAMES_AT + (frame > FRAME_BYTES_MAX ? frame : FRAME_BYTES_MAX);

    bytes = whole_units(bytes);
    return bytes < journal->segment_bytes ? bytes : journal->segment_bytes;
}

/* Describes the next segment to be made, in *ret_order. Each segment is larger than the one before,
 * up to the configured size, so a journal that is hardly used stays small. A segment exceeds that
 * size only if a frame of frame_bytes needs it. */
static void journal_order(const struct disk_journal *journal, uint64_t frame_bytes,
                          struct segment_order *ret_order)
{
    uint64_t bytes = GROWTH * journal->segment_size, bytes_min = segment_bytes_min(journal);
    uint64_t needed = whole_units(SEGMENT_FRAMES_AT + frame_bytes);

    assert(!journal->ordered);
    assert(journal->segment_last == journal->segment);
    if (bytes < bytes_min)
        bytes = bytes_min;
    if (bytes > journal->segment_bytes)
        bytes = journal->segment_bytes;
    if (bytes < needed)
        bytes = needed;
    if (bytes_min < needed)
        bytes_min = needed;
    assert(bytes_min <= bytes);
    *ret_order = (struct segment_order){.fs = journal->fs,
                                        .directory = journal->directory,
                                        .incarnation = journal->identity.incarnation,
                                        .number = journal->segment_last + 1,
                                        .bytes = bytes,
                                        .bytes_min = bytes_min,
                                        .is_direct = journal->appender != NULL};
}

bool disk_journal_wants_segment(const struct disk_journal *journal)
{
    return !journal->ordered && journal->segment_last == journal->segment &&
           journal->offset >= SEGMENT_FRAMES_AT + journal->segment_size / ORDER_PART;
}

bool disk_journal_order_segment(struct disk_journal *journal, struct segment_order *ret_order)
{
    assert(journal->recovered);
    if (!disk_journal_wants_segment(journal))
        return false;
    journal_order(journal, 0, ret_order);
    journal->ordered = true;
    return true;
}

void disk_journal_order_done(struct disk_journal *journal, bool made)
{
    assert(journal->ordered);
    assert(journal->segment_last == journal->segment);
    journal->ordered = false;
    if (made)
        journal->segment_last++;
}

bool disk_journal_needs_segment(const struct disk_journal *journal,
                                const struct decree_record *records, uint32_t count)
{
    struct frame frame = {.record_count = 0};

    if (journal->segment_last > journal->segment)
        return false;
    frame_plan(&frame, records, count, frame_bytes_max(journal));
    return !journal_fits(journal, frame.bytes);
}

/* Writes the blocks of the current segment in which a copy differs. Returns 0 or a negative errno,
 * which is -ESTALE if the file is no copy of this segment. */
static int journal_update_copy(const struct disk_journal *journal, int copy)
{
    uint8_t ours[4 * FS_BLOCK_BYTES], theirs[sizeof(ours)];
    struct fs *fs = journal->fs;
    int result = 0;

    for (uint64_t at = 0; at < journal->segment_size && result == 0; at += sizeof(ours)) {
        ssize_t size = fs_read_all(fs, journal->file, ours, sizeof(ours), at);
        ssize_t found = size < 0 ? size : fs_read_all(fs, copy, theirs, sizeof(theirs), at);

        if (found < 0)
            return (int)found;
        if (found != size || (at == 0 && (size < (ssize_t)SEGMENT_HEADER_BYTES ||
                                          memcmp(ours, theirs, SEGMENT_HEADER_BYTES) != 0)))
            return -ESTALE;
        if (memcmp(ours, theirs, (size_t)size) != 0)
            result = fs_write_all(fs, copy, ours, (size_t)size, at);
    }
    return result;
}

int disk_journal_follow(struct disk_journal *journal, struct store_error *error)
{
    struct fs *fs = journal->fs;
    char path[FS_PATH_MAX];
    int copy, result;
    uint64_t id;

    disk_journal_path(journal, journal->segment, path);
    if (journal->file_id == 0 || journal->dead || (id = fs_file_id(fs, path)) == journal->file_id)
        return 0;
    if ((result = disk_journal_sync(journal, error)) != 0)
        return result;
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &copy)) != 0)
        return fs_fail(error, result, "open", path);
    if ((result = journal_update_copy(journal, copy)) != 0 ||
        (result = fs->ops->sync_directory(fs, journal->directory)) != 0) {
        fs->ops->close(fs, copy);
        return fs_fail(error, result, "continue in", path);
    }
    fs->ops->close(fs, journal->file);
    fetch_window_release(&journal->window, fs);
    journal->file = copy;
    journal->file_id = max_u64(id, 1);
    journal->appender_segment = 0;
    result = disk_journal_sync_file(journal, error);
    if (fs->ops->uncache != NULL)
        fs->ops->uncache(fs, copy);
    return result;
}

/* Continues the journal in the next segment. If that is not prepared, it is made now, with room for
 * a frame of frame_bytes. */
static int journal_roll(struct disk_journal *journal, uint64_t frame_bytes,
                        struct store_error *error)
{
    struct fs *fs = journal->fs;
    struct segment_order order;
    char path[FS_PATH_MAX];
    uint64_t size;
    int file, result;

    assert(journal->dirty_end == 0);
    assert(journal->segments.first + journal->segments.count == journal->segment + 1);
    if ((result = disk_journal_sync(journal, error)) != 0)
        return result;
    if ((result = disk_journal_follow(journal, error)) != 0)
        return result;
    if (journal->segment_last == journal->segment) {
        assert(!journal->ordered);
        journal_order(journal, frame_bytes, &order);
        if ((result = segment_prepare(&order, error)) != 0)
            return error->fatal ? journal_die(journal, error) : result;
        journal->segment_last++;
    }
    disk_journal_path(journal, journal->segment + 1, path);
    if (!segment_table_reserve(&journal->segments, journal->segment + 1))
        return journal_fail(journal, -ENOMEM, "continue after", error);
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &file)) != 0)
        return fs_fail(error, result, "open", path);
    if ((result = fs->ops->size(fs, file, &size)) != 0) {
        fs->ops->close(fs, file);
        return fs_fail(error, result, "stat", path);
    }
    if (journal->file_id != 0)
        journal->file_id = max_u64(fs_file_id(fs, path), 1);
    /* Drop the full segment from the page cache, so that the next segment can reuse its pages.
     * The first use of a fresh page costs several times as much as the write itself. */
    if (fs->ops->uncache != NULL)
        fs->ops->uncache(fs, journal->file);
    fs->ops->close(fs, journal->file);
    assert(journal->synced_lsn == journal->written_lsn);
    assert(journal->segment < journal->segment_last);
    journal->file = file;
    journal->segment++;
    segment_table_add(&journal->segments, journal->segment, journal->written_lsn + 1, size);
    journal->segment_size = segment_bytes_of(size);
    journal->offset = SEGMENT_FRAMES_AT;
    return 0;
}

/* Overwrites with zeros whatever a failed write may have left after the last frame. */
static int journal_repair(struct disk_journal *journal, struct store_error *error)
{
    uint64_t size = journal->dirty_end - journal->offset;
    int result;

    assert(journal->dirty_end > journal->offset);
    assert(!journal->frame_is_refused);
    result = fs_write_zeros(journal->fs, journal->file, size, journal->offset);
    if (result != 0)
        return journal_fail(journal, result, "write zeros to", error);
    if ((result = disk_journal_sync_file(journal, error)) != 0)
        return result;
    journal->dirty_end = 0;
    return 0;
}

void disk_journal_note_record(struct disk_journal *journal, const struct decree_record *record,
                              uint64_t position)
{
    if (record->type != DECREE_RECORD_ACCEPT || record->pvalue.slot == 0)
        return;
    slot_index_set(&journal->index, record->pvalue.slot, position);
    if (record->pvalue.slot > journal->last_slot)
        journal->last_slot = record->pvalue.slot;
}

/* Notes the positions of the accept records in a frame that was just written, and moves the
 * journal's end past it. */
static void journal_advance(struct disk_journal *journal, const struct decree_record *records,
                            uint64_t chain)
{
    const struct frame *frame = &journal->frame;
    uint64_t position = disk_journal_position(journal);

    assert(!journal->dead);
    assert(frame->record_count > 0);
    assert(journal->offset + frame->bytes <= journal->segment_size);
    for (uint32_t i = 0; i < frame->record_count; i++)
        disk_journal_note_record(journal, &records[i], position + frame->offsets[i]);
    journal->chain = chain;
    journal->written_lsn += frame->record_count;
    journal->offset = frame_align(journal->offset + frame->bytes);
    assert(records[frame->record_count - 1].lsn == journal->written_lsn);
}

/* Builds the planned frame, for the end of the journal. Errors: NOMEM. */
static int journal_build_frame(struct disk_journal *journal, const struct decree_record *records)
{
    struct disk_frame_header header = {.first_lsn = journal->written_lsn + 1,
                                       .synced = journal->synced,
                                       .previous = journal->chain};

    assert(!journal->dead);
    assert(journal->dirty_end == 0 && !journal->frame_is_refused);
    assert(journal->offset % FRAME_ALIGNMENT == 0);
    assert(journal->segment != journal->damaged_segment);
    journal->frame.salt = disk_journal_salt(journal, journal->segment);
    return frame_build(&journal->frame, records, header, journal->identity.incarnation,
                       disk_journal_position(journal), &journal->frame_chain);
}

static void journal_drop_appender(struct disk_journal *journal)
{
    if (journal->appender != NULL)
        journal->fs->ops->direct->destroy(journal->appender);
    journal->appender = NULL;
    journal->appender_segment = 0;
}

/* Attaches the appender for direct writes to the current segment, if necessary. Returns true if the
 * next frame can be written directly. */
static bool journal_attach(struct disk_journal *journal)
{
    char path[FS_PATH_MAX];
    int result;

    if (journal->appender == NULL || journal->appender_segment == journal->segment)
        return journal->appender != NULL;
    disk_journal_path(journal, journal->segment, path);
    result = journal->fs->ops->direct->attach(journal->appender, path, journal->offset,
                                              journal->segment_size);
    /* All frames must go to one file, which disk_journal_follow() can then copy. */
    if (result == 0 && journal->file_id != 0 && fs_file_id(journal->fs, path) != journal->file_id)
        result = -ESTALE;
    journal->appender_segment = result == 0 ? journal->segment : 0;
    if (result == -EINVAL)
        journal_drop_appender(journal);
    return result == 0;
}

static int journal_fail_write(struct disk_journal *journal, int result, bool is_direct,
                              struct store_error *error)
{
    journal->dirty_end = journal->offset + journal->frame.bytes;
    journal->appender_segment = 0;
    journal_fail(journal, result, "write to", error);
    if (is_direct && !store_errno_is_full(-result))
        return journal_die(journal, error);
    return error->code;
}

static int journal_write_frame(struct disk_journal *journal, const struct decree_record *records,
                               struct store_error *error)
{
    struct frame *frame = &journal->frame;
    bool is_direct = journal_attach(journal);
    int result = -EINVAL;

    if (journal_build_frame(journal, records) != 0)
        return journal_fail(journal, -ENOMEM, "build a batch for", error);
    if (is_direct)
        result = journal->fs->ops->direct->write(journal->appender, frame->pieces,
                                                 frame->piece_count, journal->offset);
    if (is_direct && result == -EINVAL && !journal->has_written_directly) {
        journal_drop_appender(journal);
        is_direct = false;
    }
    if (!is_direct) {
        journal->has_cached_frames = true;
        /* In a reused segment, the frame is padded to whole pages. The kernel then need not read
         * the old contents of a page before it writes a part of it. */
        if (frame->salt != 0)
            frame_pad(frame, journal->offset);
        result = fs_write_pieces(journal->fs, journal->file, frame->pieces, frame->piece_count,
                                 journal->offset);
    }
    if (result != 0)
        return journal_fail_write(journal, result, is_direct, error);
    journal->has_written_directly |= is_direct;
    journal_advance(journal, records, journal->frame_chain);
    return 0;
}

/* Returns the number of records for the next frame, which is usually `count`. But if the kernel
 * has refused a direct write, the next frame gets just the records of that write. The same bytes
 * then overwrite whatever part was written, so no zeros need to be put back. */
static uint32_t journal_resume_refused(struct disk_journal *journal, uint32_t count)
{
    bool is_refused = journal->frame_is_refused;

    journal->frame_is_refused = false;
    if (!is_refused || count < journal->frame.record_count ||
        !journal_fits(journal, journal->frame.bytes))
        return count;
    assert(journal->dirty_end == journal->offset + journal->frame.bytes);
    journal->dirty_end = 0;
    return journal->frame.record_count;
}

int disk_journal_write(struct disk_journal *journal, const struct decree_record *records,
                       uint32_t count, uint32_t *ret_count, struct store_error *ret_error)
{
    int result;

    assert(journal->recovered);
    assert(records[0].lsn == journal->written_lsn + 1);
    if (journal->dead)
        return journal_dead(journal, ret_error);
    count = journal_resume_refused(journal, count);
    if (journal->dirty_end != 0 && (result = journal_repair(journal, ret_error)) != 0)
        return result;
    frame_plan(&journal->frame, records, count, frame_bytes_max(journal));
    assert(journal->frame.bytes <= SEGMENT_BYTES_MAX - SEGMENT_FRAMES_AT);
    while (!journal_fits(journal, journal->frame.bytes))
        if ((result = journal_roll(journal, journal->frame.bytes, ret_error)) != 0)
            return result;
    if ((result = journal_write_frame(journal, records, ret_error)) != 0)
        return result;
    *ret_count = journal->frame.record_count;
    return 0;
}

/* Returns true if the next frame can be written directly, with no other work to do first, such as a
 * sync or ordering a segment. */
static bool journal_is_ready(const struct disk_journal *journal)
{
    return !journal->dead && journal->dirty_end == 0 &&
           journal->synced_lsn == journal->written_lsn &&
           journal->appender_segment == journal->segment &&
           journal->end_marker.durable_segment == journal->segment &&
           !disk_journal_wants_segment(journal);
}

int disk_journal_begin(struct disk_journal *journal, const struct decree_record *records,
                       uint32_t count, int event)
{
    struct frame *frame = &journal->frame;

    assert(records[0].lsn == journal->written_lsn + 1);
    assert(journal->recovered);
    if (!journal_is_ready(journal))
        return DECREE_FULL;
    frame_plan(frame, records, count, FS_BEGIN_BYTES_MAX);
    if (frame->record_count < count || frame->bytes > FS_BEGIN_BYTES_MAX ||
        !journal_fits(journal, frame->bytes) || journal_build_frame(journal, records) != 0)
        return DECREE_FULL;
    if (journal->fs->ops->direct->begin(journal->appender, frame->pieces, frame->piece_count,
                                        journal->offset, event) != 0)
        return DECREE_IO;
    return 0;
}

int disk_journal_end(struct disk_journal *journal, const struct decree_record *records, bool wait,
                     uint32_t *ret_count)
{
    int result = journal->fs->ops->direct->end(journal->appender, wait);
    struct store_error unused;

    *ret_count = 0;
    if (result == -EINPROGRESS)
        return 0;
    /* These errors mean only that the kernel cannot write without waiting. The writer's thread then
     * writes the same blocks again, from memory. */
    if (result == -EAGAIN || result == -EOPNOTSUPP) {
        journal->dirty_end = journal->offset + journal->frame.bytes;
        journal->frame_is_refused = true;
    } else if (result != 0) {
        /* If the error is fatal, the next disk_journal_write() reports it. */
        (void)journal_fail_write(journal, result, true, &unused);
    }
    if (result != 0)
        return DECREE_IO;
    assert(!journal->has_cached_frames);
    assert(journal->appender_segment == journal->segment);
    assert(journal->synced_lsn == journal->written_lsn);
    journal_advance(journal, records, journal->frame_chain);
    *ret_count = journal->frame.record_count;
    return disk_journal_sync(journal, &unused);
}

bool disk_journal_is_direct(const struct disk_journal *journal)
{
    return journal->appender != NULL;
}

void disk_journal_write_directly(struct disk_journal *journal)
{
    const struct fs_direct_ops *direct = journal->fs->ops->direct;

    assert(journal->appender == NULL);
    if (direct != NULL && direct->is_durable(journal->fs, journal->directory, journal->file_system))
        journal->appender = direct->create(journal->fs);
}

const char *disk_journal_file_system(const struct disk_journal *journal)
{
    return journal->file_system;
}

int disk_journal_append(struct disk_journal *journal, const struct decree_record *records,
                        uint32_t count, struct store_error *ret_error)
{
    while (count > 0) {
        uint32_t written = 0;
        int result = disk_journal_write(journal, records, count, &written, ret_error);

        if (result != 0)
            return result;
        assert(written <= count);
        records += written;
        count -= written;
    }
    return disk_journal_sync(journal, ret_error);
}

int disk_journal_write_seal(struct disk_journal *journal)
{
    uint8_t seal[SEGMENT_SEAL_BYTES];
    int result;

    if (position_segment(journal->synced) != journal->segment || journal->sealed >= journal->synced)
        return 0;
    assert(!journal->dead);
    assert(position_offset(journal->synced) <= journal->offset);
    seal_encode(journal->identity.incarnation, journal->segment, journal->synced, seal);
    result = fs_write_all(journal->fs, journal->file, seal, sizeof(seal), SEGMENT_SEAL_AT);
    if (result == 0)
        journal->sealed = journal->synced;
    return result;
}

void disk_journal_seal(struct disk_journal *journal)
{
    assert(journal->recovered);
    if (!journal->dead)
        (void)disk_journal_write_seal(journal);
}

decree_lsn disk_journal_written_lsn(const struct disk_journal *journal)
{
    return journal->written_lsn;
}

uint64_t disk_journal_frame_bytes(const struct disk_journal *journal)
{
    return journal->frame.bytes;
}

decree_lsn disk_journal_synced_lsn(const struct disk_journal *journal)
{
    return journal->synced_lsn;
}

uint64_t disk_journal_dropped_bytes(const struct disk_journal *journal)
{
    return journal->dropped_bytes;
}

void disk_journal_close(struct disk_journal *journal)
{
    struct store_error ignored;

    if (journal == NULL)
        return;
    if (journal->recovered && !journal->dead && disk_journal_sync(journal, &ignored) == 0) {
        if (disk_journal_write_seal(journal) == 0 && !journal->spares_syncs)
            (void)disk_journal_sync_file(journal, &ignored);
        (void)end_marker_write_both(&journal->end_marker, disk_journal_end_mark(journal),
                                    !journal->spares_syncs);
    }
    end_marker_close(&journal->end_marker);
    journal_drop_appender(journal);
    if (journal->file != FILE_NONE)
        journal->fs->ops->close(journal->fs, journal->file);
    fetch_window_release(&journal->window, journal->fs);
    if (journal->lock_file != FILE_NONE)
        journal->fs->ops->close(journal->fs, journal->lock_file);
    frame_release(&journal->frame);
    slot_index_release(&journal->index);
    segment_table_release(&journal->segments);
    free(journal->directory);
    free(journal);
}
