/* SPDX-License-Identifier: MIT */
/* disk_journal_inside.h -- the state of a journal on disk; only files of journal/ include it. */
#ifndef DECREE_STORE_DISK_JOURNAL_INSIDE_H
#define DECREE_STORE_DISK_JOURNAL_INSIDE_H

#include <assert.h>

#include "directory.h"
#include "disk_journal.h"
#include "end_marker.h"
#include "format.h"
#include "frame.h"
#include "fs_direct.h"
#include "fs_util.h"
#include "identity.h"
#include "segment.h"
#include "segment_table.h"
#include "slot_index.h"

#define GROWTH 4u /* Each segment is at most this many times as large as the previous segment. */

#define FILE_NONE (-1)

/* A buffer with the bytes that disk_journal_fetch() has read last. They begin at `offset` in the
 * segment. */
struct fetch_window {
    int file;
    uint64_t segment; /* the number of the open segment, or 0 if no file is open */
    uint64_t offset;
    uint8_t *data;
    size_t size, capacity;
};

struct disk_journal {
    struct fs *fs;
    char *directory;
    struct identity identity;
    bool is_new, spares_syncs;
    bool has_written_members;    /* The file "members" is known to be durable. */
    int (*check)(void *context); /* see struct disk_journal_options */
    void *check_context;
    uint64_t segment_bytes, first_segment_bytes;
    uint32_t value_bytes_max;
    int lock_file;
    bool recovered;
    bool dead;                /* A sync has failed. */
    struct store_error death; /* the error of that sync */
    uint64_t dropped_bytes;   /* the size of the torn tail that recovery has dropped */

    int file;         /* the segment that is written to */
    uint64_t file_id; /* If not 0, this is its id, and the journal moves over to copies. */
    uint64_t segment; /* the number of that segment */
    /* The length of the current segment, without the table that ends a reused file (format.h). */
    uint64_t segment_size;
    uint64_t offset; /* where the next frame begins in the current segment */
    /* After a failed write, the bytes from `offset` to this point may hold remains of that write
     * instead of zeros. It is 0 if there are no such remains. */
    uint64_t dirty_end;
    uint64_t chain;  /* the checksum that ends the last frame */
    uint64_t synced; /* the position up to which the journal is durable */
    /* The value of `synced` that was last recorded on disk, in the seal (format.h). */
    uint64_t sealed;
    decree_lsn written_lsn, synced_lsn;
    uint64_t segment_last;         /* the highest number of any segment that has been made */
    struct segment_table segments; /* all segments up to the one that is written to */
    uint64_t checkpoint;           /* number of the checkpoint that was loaded; 0: none */
    uint64_t checkpoint_bytes;     /* the size of the checkpoint that was loaded */
    bool checkpoint_loaded, checkpoint_is_damaged;
    bool has_new_checkpoint; /* A checkpoint was completed since the journal was opened. */
    /* The checkpoint replaces all records before this lsn. It is 1 without a checkpoint. */
    decree_lsn needed_lsn;
    /* About this many bytes of records were appended again, so that they outlive the segments that
     * the next checkpoint replaces. */
    uint64_t again_bytes;
    /* This estimates the bytes that the last checkpoint has not freed. They are the records that
     * were appended again, and the replaced records in the oldest segment that is still needed. */
    uint64_t outlived_bytes;
    /* disk_journal_cut() keeps this many bytes of old segments for reuse. */
    uint64_t spare_bytes;
    bool ordered; /* The segment segment_last + 1 is being made. */

    decree_slot last_slot; /* the highest slot of an accept record that was written */
    /* The newest segment in which a fetch has found damage, or 0. */
    uint64_t damaged_segment;

    struct end_marker_file end_marker;
    struct frame frame;
    uint64_t frame_chain; /* the checksum that ends `frame` */
    /* A write of `frame` was begun, but the kernel has not written all of it. */
    bool frame_is_refused;
    bool has_cached_frames;       /* the page cache has frames that are not synced */
    struct fs_appender *appender; /* NULL: frames go through the page cache */
    uint64_t appender_segment;    /* the segment to which the appender is attached, or 0 */
    bool has_written_directly; /* A direct write has succeeded, so the file system supports them. */
    char file_system[FS_KIND_BYTES]; /* empty unless direct writes were asked for */
    struct slot_index index;
    struct fetch_window window;
};

static inline uint64_t disk_journal_position(const struct disk_journal *journal)
{
    return position_make(journal->segment, journal->offset);
}

static inline void disk_journal_path(const struct disk_journal *journal, uint64_t segment,
                                     char *path)
{
    char name[FS_NAME_MAX];

    segment_name(name, segment);
    fs_path(path, journal->directory, name);
}

static inline struct directory disk_journal_directory(const struct disk_journal *journal,
                                                      struct store_error *error)
{
    return (struct directory){journal->fs, journal->directory, error};
}

/* Returns the number that a segment's record checksums are seeded with; see segment_salt(). The
 * segment must be in journal->segments. */
static inline uint64_t disk_journal_salt(const struct disk_journal *journal, uint64_t segment)
{
    const struct segment_table *segments = &journal->segments;

    assert(segment - segments->first < segments->count);
    return segment_salt(segment, segments->entries[segment - segments->first].is_reused);
}

/* Returns how far the journal is durable. The result is valid only while all that was written is
 * synced. */
static inline struct end_marker disk_journal_end_mark(const struct disk_journal *journal)
{
    return (struct end_marker){journal->synced, journal->last_slot};
}

/* If the record is a vote (an accept record), this notes its slot and its position in the
 * journal. */
void disk_journal_note_record(struct disk_journal *journal, const struct decree_record *record,
                              uint64_t position);

/* Syncs the current file; a failure is fatal. recovery.c uses it too. */
[[nodiscard]] int disk_journal_sync_file(struct disk_journal *journal, struct store_error *error);

/* If a copy has taken the place of the current segment, this brings the copy up to date, and
 * continues in it. Errors: IO, also if the path leads to neither of the two. */
[[nodiscard]] int disk_journal_follow(struct disk_journal *journal, struct store_error *error);

/* Writes the seal (format.h), which records how far the journal is synced, if that position lies in
 * the current segment. */
[[nodiscard]] int disk_journal_write_seal(struct disk_journal *journal);

void fetch_window_release(struct fetch_window *window, struct fs *fs);

#endif
