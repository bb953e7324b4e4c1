/* SPDX-License-Identifier: MIT */
/* recovery.c -- reads the journal back after a stop of any kind.
 *
 *  0. If a checkpoint replaces the beginning, find the segment with the first record that is needed.
 *  1. Read every segment from there on, in order. Follow the chain of checksums as far as it goes, and
 *     deliver its records. Beyond the end of the chain, collect the marks, which say how far the journal
 *     was synced.
 *  2. Judge whether the end of the chain is the end of the journal. If records are missing there, stop
 *     with an error. Nothing on disk has been changed so far.
 *  3. Mend. Write the frames again that no mark shows to be synced, put zeros behind the end, sync, and
 *     write the seal. Delete the files that an interrupted cut has left.
 *
 * The rules and their reasons are in format.h.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "checkpoint.h"
#include "disk_journal_inside.h"
#include "record.h"
#include "segment_scan.h"

/* If disk_journal_open() has just created the directory, recovery reads only this much of the
 * segment. The rest has the zeros that were just written. */
#define NEW_READ_BYTES (UINT64_C(128) << 10)

struct recovery {
    struct disk_journal *journal;
    disk_journal_restore *restore;
    void *context;
    struct store_error *error;
    struct segment_scan scan; /* the loaded segment; its number is 0 if none is loaded */
    uint8_t *data;            /* the bytes of the loaded segment */
    uint64_t file_bytes, capacity;
    uint64_t first; /* the number of the segment at which recovery begins */
    uint64_t end;   /* the position at which the chain of valid frames ends */
    uint64_t chain; /* the checksum that ends the last valid frame */
    decree_lsn next_lsn;
    uint64_t mark; /* the highest position that the disk records as synced */
    enum frame_state end_state;
    /* The position after the last nonzero byte beyond `end`, or 0 if only zeros follow `end`. */
    uint64_t junk_end;
};

static int recovery_corrupt(struct recovery *recovery, uint64_t position, const char *why)
{
    char path[FS_PATH_MAX];

    disk_journal_path(recovery->journal, position_segment(position), path);
    return store_error_set(recovery->error, DECREE_CORRUPT, 0,
                           "%s is damaged at byte %" PRIu64
                           ": %s; the records before it, up to lsn %" PRIu64 ", are intact",
                           path, position_offset(position), why, recovery->next_lsn - 1);
}

static int recovery_missing(struct recovery *recovery, uint64_t segment, const char *evidence)
{
    char path[FS_PATH_MAX];

    disk_journal_path(recovery->journal, segment, path);
    return store_error_set(recovery->error, DECREE_CORRUPT, 0,
                           "%s is missing, but %s; the records before it, up to lsn %" PRIu64
                           ", are intact",
                           path, evidence, recovery->next_lsn - 1);
}

static int check_header(struct recovery *recovery, uint64_t number, uint64_t file_bytes)
{
    struct segment_header header;
    char path[FS_PATH_MAX];
    uint64_t length;

    if (file_bytes < SEGMENT_FRAMES_AT)
        return recovery_corrupt(recovery, position_make(number, file_bytes),
                                "the file is too short");
    if (!segment_header_decode(recovery->data, &header))
        return recovery_corrupt(recovery, position_make(number, 0),
                                "the checksum of its header is wrong");
    disk_journal_path(recovery->journal, number, path);
    if (header.version != FORMAT_VERSION && header.version != FORMAT_VERSION_REUSED)
        return store_error_set(recovery->error, DECREE_VERSION, 0,
                               "%s has version %" PRIu32
                               "; this program supports versions up to %u",
                               path, header.version, FORMAT_VERSION_REUSED);
    if (header.incarnation != recovery->journal->identity.incarnation)
        return store_error_set(recovery->error, DECREE_IDENTITY, 0,
                               "%s belongs to another data directory", path);
    if (header.number != number)
        return recovery_corrupt(recovery, position_make(number, 24),
                                "its header names another segment");
    length = header.bytes +
             (header.version == FORMAT_VERSION_REUSED ? segment_edges_bytes(header.bytes) : 0);
    if (length != file_bytes)
        return recovery_corrupt(recovery,
                                position_make(number, file_bytes < length ? file_bytes : length),
                                "the file does not have its original length");
    if (header.bytes % SEGMENT_UNIT != 0 || header.bytes != segment_bytes_of(file_bytes) ||
        header.bytes < SEGMENT_FRAMES_AT)
        return recovery_corrupt(recovery, position_make(number, 32),
                                "its length is not a valid length of a segment");
    return 0;
}

static int read_segment(struct recovery *recovery, int file, const char *path, uint64_t *ret_bytes,
                        uint64_t *ret_file_bytes)
{
    struct fs *fs = recovery->journal->fs;
    uint64_t bytes;
    ssize_t got;
    int result = fs->ops->size(fs, file, &bytes);

    if (result != 0)
        return fs_fail(recovery->error, result, "stat", path);
    if (bytes > SEGMENT_BYTES_MAX)
        bytes = SEGMENT_BYTES_MAX + FRAME_ALIGNMENT;
    *ret_file_bytes = bytes;
    if (recovery->journal->is_new && bytes > NEW_READ_BYTES)
        bytes = NEW_READ_BYTES;
    if (bytes > recovery->capacity) {
        free(recovery->data);
        recovery->capacity = 0;
        recovery->data = malloc((size_t)bytes);
        if (recovery->data == NULL)
            return store_error_set(recovery->error, DECREE_NOMEM, 0, "out of memory for reading %s",
                                   path);
        recovery->capacity = bytes;
    }
    got = fs_read_all(fs, file, recovery->data, (size_t)bytes, 0);
    if (got < 0)
        return fs_fail_read(recovery->error, got, fs, file, path, recovery->data, (size_t)bytes, 0);
    *ret_bytes = (uint64_t)got;
    if (*ret_bytes < bytes)
        *ret_file_bytes = *ret_bytes;
    return 0;
}

/* Reads a segment into memory and checks its header. */
static int load_segment(struct recovery *recovery, uint64_t number)
{
    struct disk_journal *journal = recovery->journal;
    char path[FS_PATH_MAX];
    uint64_t bytes = 0, known_bytes = 0;
    int file, result;

    if (recovery->scan.number == number)
        return 0;
    recovery->scan.number = 0;
    disk_journal_path(journal, number, path);
    result = journal->fs->ops->open(journal->fs, path, FS_OPEN_READ, &file);
    if (result == -ENOENT && number == 1 && disk_journal_permits_checkpoints(journal) &&
        !disk_journal_has_checkpoint(journal))
        return store_error_set(
            recovery->error, DECREE_CORRUPT, 0,
            "%s lacks its latest NUMBER.checkpoint, which the rest of the journal "
            "needs",
            journal->directory);
    if (result == -ENOENT)
        return recovery_missing(recovery, number, "later ones exist");
    if (result != 0)
        return fs_fail(recovery->error, result, "open", path);
    result = read_segment(recovery, file, path, &known_bytes, &bytes);
    journal->fs->ops->close(journal->fs, file);
    if (result == 0)
        result = check_header(recovery, number, bytes);
    if (result != 0)
        return result;
    recovery->scan = (struct segment_scan){.data = recovery->data,
                                           .bytes = segment_bytes_of(bytes),
                                           .incarnation = journal->identity.incarnation,
                                           .number = number,
                                           .salt = segment_salt(number, segment_is_reused(bytes))};
    if (known_bytes < bytes)
        recovery->scan.bytes = known_bytes;
    else if (segment_is_reused(bytes))
        recovery->scan.edges = recovery->data + recovery->scan.bytes;
    recovery->file_bytes = bytes;
    return 0;
}

static int restore_record(struct recovery *recovery, const struct record_image *image,
                          uint64_t position)
{
    struct decree_record record = image->record;
    char path[FS_PATH_MAX];
    int result;

    record.lsn = recovery->next_lsn;
    disk_journal_note_record(recovery->journal, &record, position);
    if (record.lsn < recovery->journal->needed_lsn) {
        recovery->next_lsn++;
        return 0;
    }
    if (image->has_value) {
        record.pvalue.command.value = decree_value_copy(image->value, image->value_size);
        if (record.pvalue.command.value == NULL)
            return store_error_set(recovery->error, DECREE_NOMEM, 0,
                                   "out of memory for recovered records");
    }
    result = recovery->restore(recovery->context, &record);
    decree_value_unref(record.pvalue.command.value);
    if (result == 0) {
        recovery->next_lsn++;
        return 0;
    }
    disk_journal_path(recovery->journal, position_segment(position), path);
    return store_error_set(recovery->error, result, 0,
                           "record %" PRIu64 " at byte %" PRIu64 " of %s: %s", record.lsn,
                           position_offset(position), path, decree_error_text(result));
}

/* Passes the records of a checked frame to the restore function. */
static int restore_frame(struct recovery *recovery, const struct frame_found *found)
{
    struct reader reader;

    assert(found->header.first_lsn == recovery->next_lsn);
    assert(found->body_at + found->header.body_bytes <= recovery->scan.bytes);
    reader_init(&reader, recovery->data + found->body_at, found->header.body_bytes);
    for (uint32_t i = 0; i < found->header.record_count; i++) {
        uint64_t offset = (uint64_t)(reader.at - recovery->data);
        struct record_image image;
        bool readable = record_read_header(&reader, &image);
        int result;

        assert(readable);
        image.value = read_bytes(&reader, image.value_size);
        read_bytes(&reader, RECORD_CHECKSUM_BYTES);
        assert(!reader.failed);
        result = restore_record(recovery, &image, position_make(recovery->scan.number, offset));
        if (result != 0)
            return result;
    }
    assert(reader_done(&reader));
    return 0;
}

/* Restores the valid frames of the loaded segment, and sets `end` and `end_state`. A segment
 * whose first frame was cut off counts as unused, so the journal then ends in the previous
 * segment. */
static int follow_chain(struct recovery *recovery)
{
    uint64_t offset = SEGMENT_FRAMES_AT;
    struct frame_found found;

    for (;;) {
        enum frame_state state = segment_scan_frame(&recovery->scan, offset, recovery->chain,
                                                    recovery->next_lsn, &found);
        int result;

        if (state == FRAME_NONE && offset == SEGMENT_FRAMES_AT &&
            recovery->scan.number > recovery->first)
            return 0;
        recovery->end = position_make(recovery->scan.number, offset);
        recovery->end_state = state;
        if (state != FRAME_GOOD)
            return 0;
        if (found.header.synced > recovery->mark)
            recovery->mark = found.header.synced;
        if ((result = restore_frame(recovery, &found)) != 0)
            return result;
        assert(recovery->next_lsn == found.header.first_lsn + found.header.record_count);
        assert(found.end > offset);
        recovery->chain = found.chain;
        offset = found.end;
    }
}

static int look_at_segment(struct recovery *recovery, uint64_t number)
{
    uint64_t mark, used_end, rest = SEGMENT_FRAMES_AT;
    decree_lsn first_lsn = recovery->next_lsn;
    int result = load_segment(recovery, number);

    if (result != 0)
        return result;
    assert(recovery->scan.number == number);
    assert(position_segment(recovery->end) < number);
    if (!segment_table_reserve(&recovery->journal->segments, number))
        return store_error_set(recovery->error, DECREE_NOMEM, 0, "out of memory for recovery");
    if (number == recovery->first || segment_scan_continues(&recovery->scan, SEGMENT_FRAMES_AT,
                                                            recovery->chain, recovery->next_lsn)) {
        if ((result = follow_chain(recovery)) != 0)
            return result;
        if (position_segment(recovery->end) == number) {
            segment_table_add(&recovery->journal->segments, number, first_lsn,
                              recovery->file_bytes);
            rest = position_offset(recovery->end);
            recovery->junk_end = 0;
        }
    }
    if (rest < recovery->scan.bytes) {
        segment_scan_rest(&recovery->scan, rest, &used_end, &mark);
        if (mark > recovery->mark)
            recovery->mark = mark;
        if (used_end > rest)
            recovery->junk_end = position_make(number, used_end);
    }
    if (seal_decode(recovery->scan.incarnation, number, recovery->data + SEGMENT_SEAL_AT, &mark) &&
        mark > recovery->mark)
        recovery->mark = mark;
    return 0;
}

/* Returns an error if records are missing after the last valid frame. */
static int judge_end(struct recovery *recovery)
{
    char path[FS_PATH_MAX];

    if (recovery->mark > recovery->end)
        return recovery_corrupt(recovery, recovery->end,
                                "later records show that more was synced here");
    switch (recovery->end_state) {
    case FRAME_GOOD:
    case FRAME_NONE:
        return 0;
    case FRAME_ROTTEN:
        return recovery_corrupt(recovery, recovery->end,
                                "this batch has changed since it was written");
    case FRAME_FOREIGN:
        return recovery_corrupt(recovery, recovery->end, "this batch does not belong here");
    case FRAME_UNKNOWN:
        disk_journal_path(recovery->journal, position_segment(recovery->end), path);
        return store_error_set(recovery->error, DECREE_VERSION, 0,
                               "%s holds records of an unknown type, at or after byte %" PRIu64,
                               path, position_offset(recovery->end));
    }
    return 0;
}

static int note_slab_file(void *context, const char *name)
{
    *(bool *)context |= fs_slabs_number(name) != 0;
    return 0;
}

/* Refuses a directory that has slab files, but neither a checkpoint nor the file "synced"
 * (end_marker.h). Without "synced", a journal that has lost its later segments looks complete. The
 * slab files show that the member had much data, so such a loss is plausible. If the start went
 * on, it would delete the slab files, because no checkpoint names them.
 *
 * A directory of release 0.1.0 is exempt. It gets "synced" only after its first replay, which
 * writes slab files. Its identity keeps the first version until then. */
static int check_no_later_state(struct recovery *recovery, const struct directory *directory)
{
    bool has_slab_files = false;
    int result;

    if (recovery->next_lsn == 1 || disk_journal_has_checkpoint(recovery->journal) ||
        recovery->journal->identity.version == IDENTITY_VERSION)
        return 0;
    result = directory_list(directory, note_slab_file, &has_slab_files);
    if (result != 0 || !has_slab_files)
        return result;
    return store_error_set(
        recovery->error, DECREE_CORRUPT, 0,
        "%s has slab files, but neither a checkpoint nor a whole file " END_MARKER_NAME
        ", so the end of its journal may be missing",
        directory->path);
}

static int check_end_mark(struct recovery *recovery)
{
    struct disk_journal *journal = recovery->journal;
    struct directory directory = disk_journal_directory(journal, recovery->error);
    struct end_marker mark;
    int result = end_marker_read(&directory, END_MARKER_NAME, journal->identity.incarnation, &mark);

    if (result == 0 && mark.synced == 0)
        result = check_no_later_state(recovery, &directory);
    if (result != 0)
        return result;
    if (position_segment(mark.synced) > journal->segment_last)
        return recovery_missing(recovery, journal->segment_last + 1, "records were synced there");
    if (mark.synced > recovery->end)
        return recovery_corrupt(recovery, recovery->end,
                                "the journal ends here, but more was synced");
    if (mark.last_slot > journal->last_slot)
        journal->last_slot = mark.last_slot;
    return 0;
}

static int check_no_salvage(struct recovery *recovery)
{
    struct directory directory = disk_journal_directory(recovery->journal, recovery->error);
    bool salvaging;
    int result = directory_has(&directory, SALVAGING_NAME, &salvaging);

    if (result != 0 || !salvaging)
        return result;
    return store_error_set(recovery->error, DECREE_CORRUPT, 0,
                           "%s is damaged, and its journal is only partly set aside",
                           directory.path);
}

/* Overwrites the bytes after `offset` with zeros. The segment is loaded and open for writing. */
static int mend_rest(struct recovery *recovery, int file, uint64_t offset)
{
    uint64_t used_end, mark;
    char path[FS_PATH_MAX];
    int result;

    segment_scan_rest(&recovery->scan, offset, &used_end, &mark);
    if (used_end == offset)
        return 0;
    assert(offset < used_end && used_end <= recovery->scan.bytes);
    assert(position_make(recovery->scan.number, offset) >= recovery->end);
    recovery->journal->dropped_bytes += used_end - offset;
    result = fs_write_zeros(recovery->journal->fs, file, used_end - offset, offset);
    if (result == 0)
        return 0;
    disk_journal_path(recovery->journal, recovery->scan.number, path);
    return fs_fail(recovery->error, result, "write zeros to", path);
}

/* Cleans a segment that comes after the last used segment. Such a segment must hold only zeros, or
 * the old contents of a reused file, when it comes into use. */
static int mend_unused(struct recovery *recovery, uint64_t number)
{
    struct fs *fs = recovery->journal->fs;
    char path[FS_PATH_MAX];
    int file, result;

    assert(number <= recovery->journal->segment_last);
    if ((result = load_segment(recovery, number)) != 0)
        return result;
    disk_journal_path(recovery->journal, number, path);
    if ((result = fs->ops->open(fs, path, FS_OPEN_WRITE, &file)) != 0)
        return fs_fail(recovery->error, result, "open", path);
    result = mend_rest(recovery, file, SEGMENT_FRAMES_AT);
    if (result == 0 && (result = fs->ops->sync(fs, file)) != 0)
        result = fs_fail(recovery->error, result, "sync", path);
    fs->ops->close(fs, file);
    return result;
}

/* Writes the last frames again if nothing on disk records them as synced, and puts zeros behind the
 * journal's end. */
static int mend_last(struct recovery *recovery)
{
    struct disk_journal *journal = recovery->journal;
    uint64_t end = position_offset(recovery->end), start = SEGMENT_FRAMES_AT;
    char path[FS_PATH_MAX];
    int result;

    if (position_segment(recovery->mark) == journal->segment)
        start = position_offset(recovery->mark);
    assert(start <= end);
    if (start == end && recovery->junk_end < recovery->end)
        return 0;
    if ((result = load_segment(recovery, journal->segment)) != 0)
        return result;
    if (start < end) {
        result = fs_write_all(journal->fs, journal->file, recovery->data + start,
                              (size_t)(end - start), start);
        if (result != 0) {
            disk_journal_path(journal, journal->segment, path);
            return fs_fail(recovery->error, result, "write to", path);
        }
    }
    return end < recovery->scan.bytes ? mend_rest(recovery, journal->file, end) : 0;
}

/* Opens the last used segment for writing. */
static int open_last(struct recovery *recovery)
{
    struct disk_journal *journal = recovery->journal;
    char path[FS_PATH_MAX];
    int result;

    journal->segment = position_segment(recovery->end);
    journal->offset = position_offset(recovery->end);
    journal->chain = recovery->chain;
    assert(journal->segment <= journal->segment_last);
    assert(journal->offset >= SEGMENT_FRAMES_AT);
    disk_journal_path(journal, journal->segment, path);
    result = journal->fs->ops->open(journal->fs, path, FS_OPEN_WRITE, &journal->file);
    if (result != 0) {
        journal->file = FILE_NONE;
        return fs_fail(recovery->error, result, "open", path);
    }
    result = journal->fs->ops->size(journal->fs, journal->file, &journal->segment_size);
    journal->segment_size = segment_bytes_of(journal->segment_size);
    return result == 0 ? 0 : fs_fail(recovery->error, result, "stat", path);
}

static int mend(struct recovery *recovery)
{
    struct disk_journal *journal = recovery->journal;
    /* If disk_journal_open() has just created the directory, all of its files are synced
     * already. */
    bool is_durable = journal->spares_syncs && journal->is_new;
    int result, marked;

    assert(recovery->end_state == FRAME_NONE);
    assert(recovery->mark <= recovery->end);
    if ((result = open_last(recovery)) != 0)
        return result;
    for (uint64_t number = journal->segment + 1; number <= position_segment(recovery->junk_end);
         number++)
        if ((result = mend_unused(recovery, number)) != 0)
            return result;
    if ((result = mend_last(recovery)) != 0)
        return result;
    if (!is_durable && (result = disk_journal_sync_file(journal, recovery->error)) != 0)
        return result;
    marked = end_marker_open(&journal->end_marker, journal->fs, journal->directory,
                             journal->identity.incarnation);
    result = is_durable ? 0 : journal->fs->ops->sync_directory(journal->fs, journal->directory);
    if (result != 0)
        return fs_fail(recovery->error, result, "sync directory", journal->directory);
    journal->written_lsn = recovery->next_lsn - 1;
    journal->synced_lsn = journal->written_lsn;
    journal->synced = recovery->end;
    if (marked == 0)
        marked = end_marker_write_both(&journal->end_marker, disk_journal_end_mark(journal),
                                       !journal->spares_syncs);
    /* An empty journal may have no earlier mark. If it ran without one, and crashed before its first
     * sync, check_no_later_state() could take the directory for damaged. */
    if (marked != 0 && journal->written_lsn == 0)
        return fs_fail(recovery->error, marked, "write the file " END_MARKER_NAME " in",
                       journal->directory);
    if ((result = disk_journal_write_seal(journal)) != 0)
        return fs_fail(recovery->error, result, "write the seal in", journal->directory);
    return journal->spares_syncs ? 0 : disk_journal_sync_file(journal, recovery->error);
}

/* Reads the header of a segment's first frame. Returns NOT_FOUND, without setting an error message,
 * if the segment is unused, damaged or missing. */
static int read_first_frame(const struct recovery *recovery, uint64_t number,
                            struct disk_frame_header *ret_header)
{
    const struct disk_journal *journal = recovery->journal;
    struct fs *fs = journal->fs;
    uint8_t data[DISK_FRAME_HEADER_BYTES];
    char path[FS_PATH_MAX];
    uint64_t sum;
    ssize_t got;
    int file, result;

    disk_journal_path(journal, number, path);
    if ((result = fs->ops->open(fs, path, FS_OPEN_READ, &file)) != 0)
        return result == -ENOENT ? DECREE_NOT_FOUND
                                 : fs_fail(recovery->error, result, "open", path);
    got = fs_read_all(fs, file, data, sizeof(data), SEGMENT_FRAMES_AT);
    if (got < 0)
        result = fs_fail_read(recovery->error, got, fs, file, path, data, sizeof(data),
                              SEGMENT_FRAMES_AT);
    else if (got != (ssize_t)sizeof(data) ||
             !frame_header_decode(data, journal->identity.incarnation,
                                  position_make(number, SEGMENT_FRAMES_AT), ret_header, &sum))
        result = DECREE_NOT_FOUND;
    fs->ops->close(fs, file);
    return result;
}

/* find_first() tries segment numbers one by one. After this many tries, it lists the directory to
 * find the next segment that exists. */
#define FIND_TRIES 1024u

/* Finds the segment with the first record that is needed, where recovery begins. The initial
 * checksum and lsn are taken from that segment's first frame, because the previous segment may
 * be deleted. */
static int find_first(struct recovery *recovery, uint64_t highest)
{
    const struct disk_journal *journal = recovery->journal;
    struct disk_frame_header header = {.first_lsn = 0};

    recovery->first = 1;
    if (journal->needed_lsn == 1)
        return 0;
    for (uint64_t number = highest, tries = 1; number > 0; number--, tries++) {
        /* Do not try every number: a stray file can have a number that is billions above the
         * others. */
        int result = tries % FIND_TRIES != 0
                         ? 0
                         : fs_find_numbered(journal->fs, journal->directory, SEGMENT_ENDING,
                                            number + 1, &number, recovery->error);

        if (result != 0)
            return result;
        if (number == 0)
            break;
        result = read_first_frame(recovery, number, &header);
        if (result != 0 && result != DECREE_NOT_FOUND)
            return result;
        if (result != 0 || header.first_lsn > journal->needed_lsn)
            continue;
        recovery->first = number;
        if (number > 1) {
            recovery->chain = header.previous;
            recovery->next_lsn = header.first_lsn;
        }
        return 0;
    }
    return store_error_set(recovery->error, DECREE_CORRUPT, 0,
                           "%s lacks a part of the journal: no segment has record %" PRIu64
                           ", which the checkpoint needs",
                           journal->directory, journal->needed_lsn);
}

/* Deletes the files that a crash or an earlier cut has left. It first syncs the directory. The
 * previous process may have ended just after renaming the checkpoint, and that name must be
 * durable before anything that it replaces is deleted. */
static int remove_leftovers(const struct recovery *recovery)
{
    const char *directory = recovery->journal->directory;
    struct fs *fs = recovery->journal->fs;
    int result = recovery->journal->checkpoint != 0 ? fs->ops->sync_directory(fs, directory) : 0;

    if (result != 0)
        return fs_fail(recovery->error, result, "sync directory", directory);
    assert(recovery->first <= position_segment(recovery->end));
    segment_remove_unfinished(fs, directory);
    checkpoint_remove_unfinished(fs, directory);
    fs_remove_numbered(fs, directory, CHECKPOINT_ENDING, recovery->journal->checkpoint);
    fs_remove_numbered(fs, directory, SEGMENT_ENDING, recovery->first);
    return 0;
}

static int recovery_run(struct recovery *recovery)
{
    struct disk_journal *journal = recovery->journal;
    uint64_t highest = 0;
    int result = fs_find_numbered(journal->fs, journal->directory, SEGMENT_ENDING, UINT64_MAX,
                                  &highest, recovery->error);

    if (result != 0 || (result = check_no_salvage(recovery)) != 0)
        return result;
    if (highest == 0)
        return store_error_set(recovery->error, DECREE_CORRUPT, 0,
                               "%s lacks its journal: all files NUMBER.journal are missing",
                               journal->directory);
    if ((result = find_first(recovery, highest)) != 0)
        return result;
    for (uint64_t number = recovery->first; number <= highest; number++)
        if ((result = look_at_segment(recovery, number)) != 0)
            return result;
    journal->segment_last = highest;
    if ((result = judge_end(recovery)) != 0 || (result = check_end_mark(recovery)) != 0)
        return result;
    if (recovery->next_lsn <= journal->needed_lsn && journal->needed_lsn > 1)
        result = DECREE_CORRUPT;
    else if (journal->check != NULL)
        result = journal->check(journal->check_context);
    if (result == DECREE_CORRUPT)
        return recovery_corrupt(recovery, recovery->end,
                                "the records that the checkpoint needs are missing");
    if (result != 0)
        return store_error_set(recovery->error, result, 0, "the commands in %s cannot be applied",
                               journal->directory);
    result = remove_leftovers(recovery);
    return result != 0 ? result : mend(recovery);
}

int disk_journal_recover(struct disk_journal *journal, disk_journal_restore *restore, void *context,
                         struct store_error *ret_error)
{
    struct recovery recovery = {.journal = journal,
                                .restore = restore,
                                .context = context,
                                .error = ret_error,
                                .chain = journal->identity.incarnation,
                                .next_lsn = 1};
    int result;

    assert(!journal->recovered);
    assert(!journal->dead);
    if (!journal->checkpoint_loaded && disk_journal_permits_checkpoints(journal))
        return store_error_set(ret_error, DECREE_VERSION, 0,
                               "%s may hold a checkpoint, which this kind of node does not read",
                               journal->directory);
    result = recovery_run(&recovery);
    free(recovery.data);
    journal->recovered = result == 0;
    return result;
}
