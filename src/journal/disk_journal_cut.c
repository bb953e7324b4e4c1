/* SPDX-License-Identifier: MIT */
/* disk_journal_cut.c -- loads a journal's latest checkpoint, and deletes the segments that a
 * checkpoint replaces.
 *
 * A segment may be deleted once the checkpoint has its final name. Any of its records that the
 * checkpoint does not replace must also have been appended again, and be durable.
 *
 * Segments are deleted oldest first, but the directory is not synced after each. After a crash, an
 * old segment may therefore still exist while a newer one is gone. So recovery.c begins at the
 * first segment that it needs, and deletes all earlier segments.
 *
 * A replaced segment can also stay as a spare. It remains an ordinary segment, from which peers
 * can fetch, until its file is reused. To recovery, reusing a file looks the same as deleting
 * it.
 */
#include <assert.h>
#include <errno.h>

#include "arithmetic.h"
#include "checkpoint.h"
#include "checkpoint_policy.h"
#include "disk_journal_inside.h"

/* While a checkpoint is loaded, the part that was already read is dropped from the page cache once
 * per this many pieces. */
#define PIECES_PER_HINT 32u
/* One call deletes at most this many segments, because deleting much at once delays the next
 * sync. */
#define CUT_SEGMENTS_MAX 2u

void disk_journal_checkpoint_place(const struct disk_journal *journal,
                                   struct checkpoint_place *ret_place)
{
    *ret_place = (struct checkpoint_place){.fs = journal->fs,
                                           .directory = journal->directory,
                                           .incarnation = journal->identity.incarnation};
}

/* Passes all pieces of the checkpoint to `load`. The file leaves the page cache as it is read, so
 * that the loaded state can use that memory. */
static int load_pieces(struct checkpoint_reader *reader, disk_journal_load *load, void *context,
                       struct store_error *error)
{
    const uint8_t *data;
    size_t size;
    int result;

    for (uint64_t i = 0;; i++) {
        if (i % PIECES_PER_HINT == 0 && reader->fs->ops->read_once != NULL)
            reader->fs->ops->read_once(reader->fs, reader->file, i * CHECKPOINT_PIECE_BYTES);
        if ((result = checkpoint_reader_piece(reader, i, &data, &size, error)) != 0 || size == 0)
            return result;
        if ((result = load(context, data, size, reader->header.bytes)) != 0)
            return store_error_set(error, result, 0, "%s cannot be loaded: %s", reader->path,
                                   decree_error_text(result));
    }
}

int disk_journal_load_checkpoint(struct disk_journal *journal, disk_journal_load *load,
                                 void *context, uint64_t *ret_bytes, struct store_error *ret_error)
{
    struct checkpoint_reader reader = {.is_open = false};
    struct checkpoint_place place;
    int result;

    assert(!journal->recovered);
    *ret_bytes = 0;
    journal->checkpoint_loaded = true;
    journal->checkpoint_is_damaged = false;
    result = checkpoint_find(journal->fs, journal->directory, &journal->checkpoint, ret_error);
    if (result != 0 || journal->checkpoint == 0)
        return result;
    disk_journal_checkpoint_place(journal, &place);
    result = checkpoint_reader_open(&reader, &place, journal->checkpoint, ret_error);
    if (result == 0)
        result = load_pieces(&reader, load, context, ret_error);
    journal->checkpoint_is_damaged = result == DECREE_CORRUPT;
    journal->needed_lsn = reader.header.first_lsn;
    *ret_bytes = journal->checkpoint_bytes = reader.header.bytes;
    checkpoint_reader_close(&reader);
    return result;
}

/* ---- permission ---- */

bool disk_journal_permits_checkpoints(const struct disk_journal *journal)
{
    return identity_has(&journal->identity, IDENTITY_CHECKPOINTS);
}

/* A directory with the file "members" will soon need that feature too, so one write adds both. */
int disk_journal_permit_checkpoints(struct disk_journal *journal, struct store_error *ret_error)
{
    unsigned features = IDENTITY_CHECKPOINTS |
                        (journal->has_written_members ? IDENTITY_MEMBERS : 0);

    if (disk_journal_permits_checkpoints(journal))
        return 0;
    return identity_add(journal->fs, journal->directory, &journal->identity, features, ret_error);
}

/* ---- cutting ---- */

static bool first_may_go(const struct disk_journal *journal, uint64_t tail_bytes)
{
    const struct segment_table *segments = &journal->segments;
    uint32_t old = segment_table_before(segments, journal->needed_lsn);

    return old > 0 && (segment_table_bytes(segments, old) > tail_bytes ||
                       segments->first <= journal->damaged_segment);
}

/* Returns true if the oldest segment's file can be reused. Reuse appends a table to the file
 * (format.h), so the segment must be small enough to stay within SEGMENT_BYTES_MAX with that
 * table. */
static bool first_is_reusable(const struct disk_journal *journal)
{
    return journal->segments.entries[0].bytes == journal->segment_bytes &&
           journal->segment_bytes <= SEGMENT_BYTES_MAX / 2 &&
           journal->segments.first > journal->damaged_segment;
}

/* Returns true if the file is gone. An operator may have deleted it already, to free space. */
static bool delete_segment(struct fs *fs, const char *path)
{
    int result = fs->ops->unlink(fs, path);

    return result == 0 || result == -ENOENT;
}

static void forget_dropped(struct disk_journal *journal)
{
    assert(journal->segments.first + journal->segments.count == journal->segment + 1);
    /* If the file that is open for fetches has been deleted, close it. Otherwise its disk space
     * would not be freed. */
    if (journal->window.segment != 0 && journal->window.segment < journal->segments.first)
        fetch_window_release(&journal->window, journal->fs);
    slot_index_cut(&journal->index, position_make(journal->segments.first, 0));
}

void disk_journal_keep_spares(struct disk_journal *journal, uint64_t bytes)
{
    journal->spare_bytes = bytes;
}

/* If the oldest segment's file cannot be renamed for reuse, it is deleted. Only the oldest segment
 * is ever reused, so keeping that file would block the reuse of all later segments. */
void disk_journal_reuse_segment(struct disk_journal *journal, uint64_t tail_bytes,
                                struct segment_order *order)
{
    char path[FS_PATH_MAX], new_path[FS_PATH_MAX];
    struct fs *fs = journal->fs;

    assert(journal->ordered);
    if (!first_may_go(journal, tail_bytes) || !first_is_reusable(journal) ||
        order->bytes != journal->segment_bytes)
        return;
    assert(journal->segments.first < journal->segment);
    assert(order->number == journal->segment_last + 1);
    disk_journal_path(journal, journal->segments.first, path);
    fs_path(new_path, journal->directory, SEGMENT_NEW_NAME);
    order->reuses = fs->ops->rename(fs, path, new_path) == 0;
    if (!order->reuses && !delete_segment(fs, path))
        return;
    segment_table_drop_first(&journal->segments);
    forget_dropped(journal);
}

/* The oldest segment that is still needed may begin with records that the checkpoint has replaced.
 * This returns an upper bound for their size. The bound can exceed journal->segment_bytes, because
 * an earlier run may have made larger segments. */
static uint64_t first_needed_bytes(const struct disk_journal *journal)
{
    const struct segment_table *segments = &journal->segments;
    uint32_t first = segment_table_before(segments, journal->needed_lsn);

    return max_u64(journal->segment_bytes,
                   first + 1 < segments->count ? segments->entries[first].bytes : journal->offset);
}

uint64_t disk_journal_cut(struct disk_journal *journal, decree_lsn needed_lsn, uint64_t tail_bytes)
{
    struct segment_table *segments = &journal->segments;
    uint64_t before = segment_table_bytes(segments, segments->count);
    bool anew = needed_lsn > journal->needed_lsn;
    char path[FS_PATH_MAX];

    assert(journal->recovered);
    assert(needed_lsn == 0 || needed_lsn >= journal->needed_lsn);
    assert(needed_lsn <= journal->synced_lsn + 1);
    if (needed_lsn != 0) {
        journal->needed_lsn = needed_lsn;
        journal->has_new_checkpoint = true;
    }
    for (uint32_t i = 0; i < CUT_SEGMENTS_MAX; i++) {
        uint64_t spare_bytes = first_is_reusable(journal) ? journal->spare_bytes : 0;

        if (!first_may_go(journal, tail_bytes) || !first_may_go(journal, tail_bytes + spare_bytes))
            break;
        assert(segments->first < journal->segment);
        disk_journal_path(journal, segments->first, path);
        if (!delete_segment(journal->fs, path))
            break;
        segment_table_drop_first(segments);
    }
    forget_dropped(journal);
    if (anew)
        journal->outlived_bytes = journal->again_bytes + first_needed_bytes(journal);
    return before - segment_table_bytes(segments, segments->count);
}

uint64_t disk_journal_damaged_segment(const struct disk_journal *journal)
{
    return journal->damaged_segment;
}

void disk_journal_appended_again(struct disk_journal *journal, uint64_t bytes)
{
    journal->again_bytes = bytes;
}

bool disk_journal_has_checkpoint(const struct disk_journal *journal)
{
    return journal->checkpoint != 0 || journal->has_new_checkpoint;
}

uint64_t disk_journal_checkpoint_bytes(const struct disk_journal *journal)
{
    return journal->checkpoint_bytes;
}

decree_lsn disk_journal_needed_lsn(const struct disk_journal *journal)
{
    return journal->needed_lsn;
}

struct journal_files disk_journal_files(const struct disk_journal *journal, decree_lsn needed_lsn)
{
    uint32_t replaced = segment_table_before(&journal->segments,
                                             max_u64(needed_lsn, journal->needed_lsn));

    return (struct journal_files){journal->segments.first + replaced, journal->segment,
                                  journal->segment_last, journal->checkpoint};
}

void disk_journal_measure(const struct disk_journal *journal, struct journal_sizes *ret_sizes)
{
    const struct segment_table *segments = &journal->segments;
    uint32_t old = segment_table_before(segments, journal->needed_lsn);
    uint64_t unused = segments->entries[segments->count - 1].bytes - journal->offset;
    uint64_t bytes = segment_table_bytes(segments, segments->count);
    uint64_t replay = bytes - segment_table_bytes(segments, old) - unused;

    *ret_sizes = (struct journal_sizes){
        .bytes = bytes,
        .replay_bytes = replay,
        .grown_bytes = replay > journal->outlived_bytes ? replay - journal->outlived_bytes : 0,
        .replays_damage = journal->damaged_segment >= segments->first + old};
}
