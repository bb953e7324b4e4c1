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
#include "checksum.h"
#include "disk_journal_inside.h"
#include "record.h"
#include "segment_scan.h"

static int set_segments_aside(const struct directory *directory)
{
    int result = directory_clear_segments(directory, aside_add);

    return result != 0 ? result : aside_add(directory, END_MARKER_NAME);
}

static int ignore_contents(void *, const uint8_t *, size_t, uint64_t)
{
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

/* ---- reading ----
 *
 * Finds the intact records in the files that were set aside, in linear time.
 *
 * A right checksum alone does not prove that a record belongs to this journal, because a client's
 * value may contain a copy of a journal. A frame header cannot be imitated that way, because its
 * checksum is right only at its own position. So a record counts if its checksum is right, and one
 * of these rules ties it to a frame:
 *
 *  1. A chain of records leads to it from the beginning of a frame.
 *  2. A chain leads from it to the end of a frame. A chain inside a value always ends before that.
 *  3. It lies between two such chains, and the records there add up to the size and to the number of records
 *     that the frame's header names.
 *
 * The old records in a reused segment have no right checksum, because the seeds depend on the segment's number.
 *
 * Each record's checksum is the seed for the next record's. If only a stored checksum is damaged, it is computed
 * again. A lost frame header is rebuilt from the previous frame. Some undamaged records cannot be proven, and are
 * left out:
 *
 *     - the record that follows damage to both a checksum and the bytes that this checksum covers;
 *     - the records between two damaged places in a frame, if a record's length or the frame's header is lost.
 */

/* A search along consecutive records stops after this many records in a row with a wrong
 * checksum. */
#define UNPROVEN_MAX 16u
/* A backward search may compute checksums over at most PASSES_MAX times the size of the range that
 * it searches. This keeps its time linear. */
#define PASSES_MAX 64u

struct salvage_scan { /* the caller sets the first three fields, and zeros the others */
    int (*found)(void *context,
                 const struct record_image *image); /* a result other than 0 ends the scan */
    int (*found_damaged)(void *context, const struct record_image *image); /* may be NULL */
    void *context;
    int result;
    struct segment_scan segment;
    /* The values of first_lsn, previous and synced that are expected in the next frame's header. */
    struct disk_frame_header next;
    uint64_t last_end; /* the position after the last frame */
};

struct run { /* records without gaps, at bytes [start, end) of the segment */
    uint64_t start, end;
    uint32_t count;
};

/* Bytes that can be parsed as a record. The record's checksum may be wrong. */
struct candidate {
    uint64_t start, end;
    struct record_image image;
};

/* ---- records ---- */

static uint64_t sum_before(const struct salvage_scan *scan, uint64_t at)
{
    struct reader reader;

    assert(at >= RECORD_CHECKSUM_BYTES);
    assert(at <= scan->segment.bytes);
    reader_init(&reader, scan->segment.data + at - RECORD_CHECKSUM_BYTES, RECORD_CHECKSUM_BYTES);
    return read_u64(&reader);
}

static bool candidate_at(const struct salvage_scan *scan, uint64_t at, uint64_t limit,
                         struct candidate *ret_candidate)
{
    struct record_image image;
    struct reader reader;

    assert(limit <= scan->segment.bytes);
    if (at >= limit)
        return false;
    reader_init(&reader, scan->segment.data + at, (size_t)(limit - at));
    if (!record_read_header(&reader, &image))
        return false;
    image.value = read_bytes(&reader, image.value_size);
    read_bytes(&reader, RECORD_CHECKSUM_BYTES);
    if (reader.failed)
        return false;
    *ret_candidate = (struct candidate){at, limit - reader_left(&reader), image};
    return true;
}

static uint64_t candidate_sum(const struct salvage_scan *scan, const struct candidate *candidate,
                              uint64_t seed)
{
    const struct record_image *image = &candidate->image;
    const uint8_t *header = scan->segment.data + candidate->start;

    return record_checksum_bytes(header, (size_t)(image->value - header),
                                 image->has_value ? image->value : NULL, image->value_size,
                                 seed ^ scan->segment.salt);
}

static void run_hand_out(struct salvage_scan *scan, struct run run)
{
    struct candidate record = {.end = run.start};

    while (scan->result == 0 && candidate_at(scan, record.end, run.end, &record))
        scan->result = scan->found(scan->context, &record.image);
}

/* Returns the intact records that follow each other from `start` on. Each record's seed is
 * computed from the earlier records, and not read from the file. So one right checksum proves
 * all records before it too. */
static struct run run_forward(const struct salvage_scan *scan, uint64_t start, uint64_t limit,
                              uint64_t seed)
{
    struct run run = {start, start, 0};
    struct candidate record = {.end = start};

    for (uint32_t count = 1; count - run.count <= UNPROVEN_MAX; count++) {
        if (!candidate_at(scan, record.end, limit, &record) || !record_known(&record.image))
            break;
        seed = candidate_sum(scan, &record, seed);
        if (seed == sum_before(scan, record.end))
            run = (struct run){start, record.end, count};
    }
    return run;
}

/* Searches backwards from `end`, and returns the chain of intact records that leads up to it.
 * The last record may end up to `padding` bytes before `end`. */
static struct run run_backward(const struct salvage_scan *scan, uint64_t lowest, uint64_t end,
                               uint64_t padding)
{
    struct run run = {end, end, 0};
    struct candidate record;
    uint64_t summed = 0;

    assert(lowest <= end);
    assert(padding < RECORD_CHECKSUM_BYTES);
    for (uint64_t at = end; at-- > lowest && summed <= PASSES_MAX * (end - lowest);) {
        if (!candidate_at(scan, at, run.start, &record) || !record_known(&record.image) ||
            record.end + padding < run.start)
            continue;
        summed += record.end - at;
        if (candidate_sum(scan, &record, sum_before(scan, at)) != sum_before(scan, record.end))
            continue;
        run = (struct run){at, run.count == 0 ? record.end : run.end, run.count + 1};
        padding = 0;
    }
    return run;
}

static bool lengths_add_up(const struct salvage_scan *scan, struct run gap)
{
    struct candidate record = {.end = gap.start};
    uint32_t count = 0;

    while (candidate_at(scan, record.end, gap.end, &record))
        count++;
    return record.end == gap.end && count == gap.count;
}

/* Delivers the intact records between two damaged places in a frame. It does so only if the
 * records there exactly fill the gap, and their number is the expected one. */
static void scan_gap(struct salvage_scan *scan, struct run gap)
{
    struct run run = {.end = gap.start};
    struct candidate damaged;

    if (!lengths_add_up(scan, gap))
        return;
    while (candidate_at(scan, run.end, gap.end, &damaged)) {
        run = run_forward(scan, damaged.end, gap.end, sum_before(scan, damaged.end));
        run_hand_out(scan, run);
    }
}

/* Passes the damaged records in [start, end) to found_damaged(). A value whose size is too large is
 * cut at `end`, so that its beginning is still shown. */
static void hand_out_damaged(struct salvage_scan *scan, uint64_t start, uint64_t end)
{
    struct record_image image;
    struct reader reader;

    if (scan->found_damaged == NULL || start >= end)
        return;
    reader_init(&reader, scan->segment.data + start, (size_t)(end - start));
    while (scan->result == 0 && record_read_header(&reader, &image) &&
           reader_left(&reader) >= RECORD_CHECKSUM_BYTES) {
        if (image.value_size > reader_left(&reader) - RECORD_CHECKSUM_BYTES)
            image.value_size = (uint32_t)(reader_left(&reader) - RECORD_CHECKSUM_BYTES);
        image.value = read_bytes(&reader, image.value_size);
        read_bytes(&reader, RECORD_CHECKSUM_BYTES);
        if (image.has_value && image.record.pvalue.slot != 0)
            scan->result = scan->found_damaged(scan->context, &image);
    }
}

/* ---- frames ---- */

static void note_frame_end(struct salvage_scan *scan, uint64_t end, uint32_t record_count)
{
    scan->next.first_lsn += record_count;
    scan->next.previous = sum_before(scan, end);
    scan->last_end = position_make(scan->segment.number, frame_align(end));
}

static bool whole_header_at(const struct salvage_scan *scan, uint64_t at,
                            struct disk_frame_header *ret_header)
{
    const struct segment_scan *segment = &scan->segment;
    uint64_t sum;

    return at + DISK_FRAME_HEADER_BYTES <= segment->bytes &&
           frame_header_decode(segment->data + at, segment->incarnation,
                               position_make(segment->number, at), ret_header, &sum);
}

/* Scans a frame whose header is intact. Returns where the next frame begins. */
static uint64_t scan_with_header(struct salvage_scan *scan, uint64_t at,
                                 const struct disk_frame_header *header)
{
    uint64_t body = at + DISK_FRAME_HEADER_BYTES, end = body + header->body_bytes;
    uint64_t limit = end < scan->segment.bytes ? end : scan->segment.bytes;
    struct run front = run_forward(scan, body, limit, sum_before(scan, body)), back;

    run_hand_out(scan, front);
    back = limit < end ? (struct run){limit, limit, 0} : run_backward(scan, front.end, end, 0);
    hand_out_damaged(scan, front.end, back.start);
    if (limit < end)
        return limit;
    scan_gap(scan,
             (struct run){front.end, back.start, header->record_count - front.count - back.count});
    run_hand_out(scan, back);
    scan->next = *header;
    note_frame_end(scan, end, header->record_count);
    return frame_align(end);
}

/* Rebuilds a lost frame header from the frame before, and returns the intact records after it. The
 * checksum of the first record shows if the header is right. */
static struct run run_with_rebuilt_header(const struct salvage_scan *scan, uint64_t at,
                                          uint64_t limit, uint64_t synced)
{
    uint64_t body = at + DISK_FRAME_HEADER_BYTES,
             position = position_make(scan->segment.number, at);
    struct disk_frame_header header = scan->next;
    uint8_t data[DISK_FRAME_HEADER_BYTES];
    struct candidate first;
    struct run rest;

    if (synced > position || !candidate_at(scan, body, limit, &first))
        return (struct run){body, body, 0};
    rest = run_forward(scan, first.end, limit, sum_before(scan, first.end));
    header.body_bytes = (uint32_t)(rest.end - body);
    header.record_count = rest.count + 1;
    header.synced = synced;
    return run_forward(scan, body, limit,
                       frame_header_encode(&header, scan->segment.incarnation, position, data));
}

/* Returns the intact records after a damaged frame header. The header's checksum is the seed of the
 * first record, so this function tries three candidates for that checksum: recomputed, as stored,
 * and from a rebuilt header. The stored checksum proves nothing about the position, because a copy
 * of the frame inside a client's value has it too. So the stored checksum is tried only where a
 * frame is known to begin. */
static struct run run_after_damaged_header(const struct salvage_scan *scan, uint64_t at,
                                           uint64_t limit, bool is_frame)
{
    const struct segment_scan *segment = &scan->segment;
    uint64_t body = at + DISK_FRAME_HEADER_BYTES, sum_at = body - RECORD_CHECKSUM_BYTES;
    uint64_t computed = checksum(segment->data + at, (size_t)(sum_at - at),
                                 segment->incarnation ^ position_make(segment->number, at));
    struct run run = run_forward(scan, body, limit, computed);

    if (run.count == 0 && (is_frame || sum_before(scan, sum_at) == scan->next.previous))
        run = run_forward(scan, body, limit, sum_before(scan, body));
    if (run.count == 0)
        run = run_with_rebuilt_header(scan, at, limit, scan->last_end);
    if (run.count == 0)
        run = run_with_rebuilt_header(scan, at, limit, scan->next.synced);
    return run;
}

/* Scans frames whose headers are damaged, each forwards from its beginning. Returns the end of
 * the last record. */
static uint64_t scan_without_headers(struct salvage_scan *scan, uint64_t start, uint64_t limit)
{
    uint64_t done = start;

    while (frame_align(done) + DISK_FRAME_HEADER_BYTES < limit) {
        struct run run = run_after_damaged_header(scan, frame_align(done), limit, done == start);

        if (run.count == 0)
            break;
        run_hand_out(scan, run);
        note_frame_end(scan, run.end, run.count);
        done = run.end;
    }
    return done;
}

/* Scans from a damaged header to the next place where a frame is known to end, and returns that
 * place. */
static uint64_t scan_to_next_frame(struct salvage_scan *scan, uint64_t start, uint64_t known_end)
{
    const struct segment_scan *segment = &scan->segment;
    struct disk_frame_header header;
    uint64_t sealed = 0;

    (void)seal_decode(segment->incarnation, segment->number, segment->data + SEGMENT_SEAL_AT,
                      &sealed);
    for (uint64_t at = start + DISK_FRAME_HEADER_BYTES; at <= segment->bytes;
         at += FRAME_ALIGNMENT) {
        uint64_t position = position_make(segment->number, at), done;

        if (position != known_end && position != sealed && !whole_header_at(scan, at, &header))
            continue;
        done = scan_without_headers(scan, start, at);
        run_hand_out(scan, run_backward(scan, done, at, FRAME_ALIGNMENT - 1));
        return at;
    }
    scan_without_headers(scan, start, segment->bytes);
    return segment->bytes;
}

static bool is_another_segment(const struct segment_scan *segment)
{
    struct segment_header header;

    return segment_header_decode(segment->data, &header) &&
           (header.incarnation != segment->incarnation || header.number != segment->number);
}

/* Returns true if the segment's file was reused. The segment's header says so. If the header is
 * damaged, the checksum of any frame's first record gives the answer, because reused files have
 * other seeds. As a last resort, the file's length decides. */
static bool is_reused(struct salvage_scan *scan)
{
    struct segment_header segment;
    struct disk_frame_header frame;
    struct candidate first;

    if (segment_header_decode(scan->segment.data, &segment))
        return segment.version == FORMAT_VERSION_REUSED;
    for (uint64_t at = SEGMENT_FRAMES_AT; at < scan->segment.bytes; at += FRAME_ALIGNMENT) {
        uint64_t body = at + DISK_FRAME_HEADER_BYTES;

        if (!whole_header_at(scan, at, &frame) ||
            !candidate_at(scan, body, scan->segment.bytes, &first))
            continue;
        for (int tried = 0; tried < 2; tried++) {
            scan->segment.salt = segment_salt(scan->segment.number, tried == 1);
            if (candidate_sum(scan, &first, sum_before(scan, body)) == sum_before(scan, first.end))
                return tried == 1;
        }
    }
    return segment_is_reused(scan->segment.bytes);
}

/* Delivers the intact records of the next segment, which may have any length. known_end is a
 * position where a frame ends, or 0. Returns 0, or the error of found(). */
static int salvage_scan_segment(struct salvage_scan *scan, const struct segment_scan *segment,
                                uint64_t known_end)
{
    uint64_t at = SEGMENT_FRAMES_AT;
    struct disk_frame_header header;

    if (segment->bytes <= at || is_another_segment(segment))
        return 0;
    scan->segment = *segment;
    scan->segment.salt = segment_salt(segment->number, is_reused(scan));
    if (segment->number == 1) {
        scan->next = (struct disk_frame_header){.first_lsn = 1, .previous = segment->incarnation};
        scan->last_end = position_make(1, at);
    }
    while (scan->result == 0 && at < segment->bytes)
        at = whole_header_at(scan, at, &header) ? scan_with_header(scan, at, &header)
                                                : scan_to_next_frame(scan, at, known_end);
    return scan->result;
}

/* ---- files ---- */

struct salvage {
    struct directory directory;
    uint64_t incarnation;
    struct aside_list list;
    struct salvage_scan scan;
    disk_journal_restore *restore, *damaged;
    void *context;
    struct salvage_summary summary;
};

static void salvage_note_slot(struct salvage *salvage, decree_slot slot)
{
    if (slot > salvage->summary.last_slot)
        salvage->summary.last_slot = slot;
}

static bool is_placeholder(const struct decree_record *record)
{
    return record->type == DECREE_RECORD_BOOT && record_size(record) == RECORD_BYTES_MIN;
}

static int salvage_found(void *context, const struct record_image *image)
{
    struct salvage *salvage = context;
    struct decree_record record = image->record;
    int result;

    if (is_placeholder(&record))
        return 0;
    if (image->has_value) {
        record.pvalue.command.value = decree_value_copy(image->value, image->value_size);
        if (record.pvalue.command.value == NULL)
            return DECREE_NOMEM;
    }
    if (record.type == DECREE_RECORD_ACCEPT)
        salvage_note_slot(salvage, record.pvalue.slot);
    salvage->summary.records++;
    result = salvage->restore(salvage->context, &record);
    decree_value_unref(record.pvalue.command.value);
    return result;
}

static int salvage_found_damaged(void *context, const struct record_image *image)
{
    struct salvage *salvage = context;
    struct decree_record record = image->record;
    int result;

    record.pvalue.command.value = decree_value_copy(image->value, image->value_size);
    if (record.pvalue.command.value == NULL)
        return DECREE_NOMEM;
    result = salvage->damaged(salvage->context, &record);
    decree_value_unref(record.pvalue.command.value);
    return result;
}

/* Reads how far the journal was synced, from a file "synced" or from a segment's first frame. The
 * marker is all zero if the file has none. */
static int salvage_read_marker(const struct salvage *salvage, const struct aside *aside,
                               struct end_marker *ret_marker)
{
    const size_t wanted = SEGMENT_FRAMES_AT + DISK_FRAME_HEADER_BYTES;
    uint64_t position = position_make(segment_number(aside->original), SEGMENT_FRAMES_AT), sum;
    struct disk_frame_header header = {.synced = 0};
    char name[FS_NAME_MAX];
    uint8_t *data;
    size_t size;
    int result;

    aside_name(aside, name);
    if (strcmp(aside->original, END_MARKER_NAME) == 0)
        return end_marker_read(&salvage->directory, name, salvage->incarnation, ret_marker);
    if ((result = directory_read(&salvage->directory, name, wanted, &data, &size)) != 0)
        return result;
    if (size == wanted)
        (void)frame_header_decode(data + SEGMENT_FRAMES_AT, salvage->incarnation, position, &header,
                                  &sum);
    free(data);
    *ret_marker = (struct end_marker){.synced = header.synced};
    return 0;
}

/* Finds where the last frame of a segment ends. That position is recorded in a later file of the
 * same journal: in the first frame of a later segment, or in the file "synced". */
static int salvage_find_end(const struct salvage *salvage, size_t index, uint64_t *ret_position)
{
    const struct aside *files = salvage->list.files;
    struct end_marker marker = {.synced = 0};
    int result;

    for (size_t i = index + 1; i < salvage->list.count && marker.synced == 0; i++) {
        uint64_t before = segment_number(files[i - 1].original);
        uint64_t number = segment_number(files[i].original);

        if (before == 0 || (number != 0 && number <= before))
            break;
        if ((result = salvage_read_marker(salvage, &files[i], &marker)) != 0)
            return result;
    }
    *ret_position = marker.synced;
    return 0;
}

static int salvage_read_segment(struct salvage *salvage, size_t index)
{
    const struct aside *aside = &salvage->list.files[index];
    struct segment_scan segment = {.incarnation = salvage->incarnation,
                                   .number = segment_number(aside->original)};
    char name[FS_NAME_MAX];
    uint64_t end = 0;
    uint8_t *data;
    size_t size;
    int result;

    aside_name(aside, name);
    if ((result = salvage_find_end(salvage, index, &end)) != 0 ||
        (result = directory_read(&salvage->directory, name, SEGMENT_BYTES_MAX, &data, &size)) != 0)
        return result;
    segment.data = data;
    segment.bytes = size;
    result = salvage_scan_segment(&salvage->scan, &segment, end);
    free(data);
    if (result != 0)
        return store_error_set(salvage->directory.error, result, 0, "a record of %s/%s: %s",
                               salvage->directory.path, name, decree_error_text(result));
    return 0;
}

static int salvage_read_file(struct salvage *salvage, size_t index)
{
    const struct aside *aside = &salvage->list.files[index];
    struct end_marker marker = {.synced = 0};
    int result = 0;

    if (segment_number(aside->original) != 0)
        return salvage_read_segment(salvage, index);
    if (strcmp(aside->original, END_MARKER_NAME) == 0)
        result = salvage_read_marker(salvage, aside, &marker);
    salvage_note_slot(salvage, marker.last_slot);
    return result;
}

int salvage_read(struct disk_journal *journal, disk_journal_restore *restore, void *context,
                 struct salvage_summary *ret_summary, struct store_error *ret_error)
{
    return salvage_read_with_damaged(journal, restore, NULL, context, ret_summary, ret_error);
}

int salvage_read_with_damaged(struct disk_journal *journal, disk_journal_restore *restore,
                              disk_journal_restore *damaged, void *context,
                              struct salvage_summary *ret_summary, struct store_error *ret_error)
{
    struct salvage salvage = {
        .directory = disk_journal_directory(journal, ret_error),
        .incarnation = journal->identity.incarnation,
        .scan = {.found = salvage_found,
                 .found_damaged = damaged != NULL ? salvage_found_damaged : NULL,
                 .context = &salvage},
        .restore = restore,
        .damaged = damaged,
        .context = context};
    int result = aside_find(&salvage.directory, &salvage.list);

    assert(restore != NULL);
    for (size_t i = 0; result == 0 && i < salvage.list.count; i++)
        result = salvage_read_file(&salvage, i);
    free(salvage.list.files);
    if (result == 0)
        *ret_summary = salvage.summary;
    return result;
}
