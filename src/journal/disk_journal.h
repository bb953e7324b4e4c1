/* SPDX-License-Identifier: MIT */
/* disk_journal.h -- the journal on disk, without threads: open, recover, write, sync, fetch.
 *
 *     open()  --> lock and identity
 *     load_checkpoint() --> the state that replaces the journal's beginning, if there is one
 *     recover() --> every record after it, oldest first, once
 *     write(records) ... sync()         a batch: one write, one sync
 *     fetch(first, last)                decided slots read back
 *     seal()                            when idle: what is synced is marked as such
 *     cut()                             deletes segments that a new checkpoint replaces
 *     close()
 *
 * The functions are synchronous, and one thread at a time may call them. journal_schedule.h decides
 * when each function is called. format.h defines the bytes on disk. All file operations go through
 * fs.h.
 */
#ifndef DECREE_STORE_DISK_JOURNAL_H
#define DECREE_STORE_DISK_JOURNAL_H

#include <decree/paxos.h>

#include "fs.h"
#include "store_error.h"

struct disk_journal;
struct journal_sizes;
struct segment_order;

/* Strings are copied. Fields that are 0 or NULL take their defaults. */
struct disk_journal_options {
    struct fs *fs; /* default: fs_system() */
    /* This is required. It is created if it is missing, but its parent must exist. */
    const char *directory;
    const char *cluster_token; /* default "decree" */
    const char *member_name;   /* required; no control characters */
    decree_node_id member_id;  /* required */
    /* This is the size of a segment: 64 MiB by default, and at most 1 GiB. The first segments are
     * smaller. */
    uint64_t segment_bytes;
    /* This is the size of the very first segment, which is small so that a new directory opens
     * fast. The default is 8 MiB, or segment_bytes if that is smaller. */
    uint64_t first_segment_bytes;
    /* The size of the largest value in a usual record, 2 MiB by default. segment_bytes must
     * leave room for such a record. A larger record is allowed too, and gets a larger segment. */
    uint32_t value_bytes_max;
    /* Set this to save syncs if the process has many journals. Opening and closing then do not sync
     * the marks that say how far the journal is durable (format.h, end_marker.h). The marks are
     * still written, but stay in the page cache, as they do while the journal runs. */
    bool spares_syncs;
    /* If set, disk_journal_recover() calls this after it has read the last record, and before it
     * changes any file. If it returns an error, the recovery fails with that error. CORRUPT
     * means that records are missing which the checkpoint needs. */
    int (*check)(void *context);
    void *check_context;
};

/* Locks the directory, and checks its file "identity". A new directory gets its first segment and
 * its identity here. Errors, each with a text: INVALID, NOMEM, IO, LOCKED, IDENTITY, VERSION;
 * CORRUPT if the identity is damaged. */
[[nodiscard]] int disk_journal_open(struct disk_journal **ret_journal,
                                    const struct disk_journal_options *options,
                                    struct store_error *ret_error);

/* Returns the random number that the directory got with its identity; never 0. */
uint64_t disk_journal_folder_id(const struct disk_journal *journal);

/* Returns true if the directory was new, so that disk_journal_open() has created its identity. */
bool disk_journal_is_new(const struct disk_journal *journal);

/* Erases the closed directory of a member that has never voted, so that it counts as new again.
 * This deletes the segments and the files "identity", "members" and "synced". After a crash, the
 * next open either finds the directory unchanged, or completes the erasing. fs may be NULL.
 * Errors: IO; INVALID if the directory has a checkpoint. */
[[nodiscard]] int disk_journal_erase(struct fs *fs, const char *directory,
                                     struct store_error *ret_error);

/* Takes in the next bytes of a checkpoint whose whole size is `bytes`. A result other than 0 ends
 * the loading with that code. */
typedef int disk_journal_load(void *context, const uint8_t *data, size_t size, uint64_t bytes);

/* Passes the contents of the latest checkpoint to `load`, in portions, and checks them. Call it
 * before disk_journal_recover(), which then delivers only the records that follow. *ret_bytes is
 * the size of the contents, or 0 without a checkpoint. Errors: CORRUPT, VERSION, IDENTITY, IO,
 * NOMEM, or what load returned. */
[[nodiscard]] int disk_journal_load_checkpoint(struct disk_journal *journal,
                                               disk_journal_load *load, void *context,
                                               uint64_t *ret_bytes, struct store_error *ret_error);

/* Receives one record during recovery. The record and its value are borrowed for the call; to keep
 * the value, take a reference. A result other than 0 ends the recovery with that code. */
typedef int disk_journal_restore(void *context, const struct decree_record *record);

/* Reads the whole journal, and passes every record that is needed to `restore`, in order. It
 * drops a torn tail, and makes the remaining records durable. Call it once, before any function
 * below.
 *
 * Errors: VERSION, IO, NOMEM, CORRUPT, or what restore() returned. CORRUPT means damage that may
 * hide a promise. The error's text then names the file and the offset, and no file was changed.
 */
[[nodiscard]] int disk_journal_recover(struct disk_journal *journal, disk_journal_restore *restore,
                                       void *context, struct store_error *ret_error);

/* Writes as many records as fit into one batch, in one write and without a sync. *ret_count is
 * their number, at least 1. The lsns must continue those of the last write, which is asserted.
 * Values are read only during the call. After the error IO, nothing counts as written: call again
 * with the same records when the disk has space, unless ret_error->fatal is set. */
[[nodiscard]] int disk_journal_write(struct disk_journal *journal,
                                     const struct decree_record *records, uint32_t count,
                                     uint32_t *ret_count, struct store_error *ret_error);

/* Makes everything that was written durable, unless it is already. The error IO is always fatal. */
[[nodiscard]] int disk_journal_sync(struct disk_journal *journal, struct store_error *ret_error);

/* Makes all later writes bypass the page cache, if the file system is known to make such writes
 * durable. A write then takes as long as a sync, and the sync after it takes no time. */
void disk_journal_write_directly(struct disk_journal *journal);
bool disk_journal_is_direct(const struct disk_journal *journal);

/* Returns the kind of file system that disk_journal_write_directly() has found, such as "ext4", or
 * an empty text. */
const char *disk_journal_file_system(const struct disk_journal *journal);

/* Begins to write and sync all records, without waiting. When the write ends, the kernel adds 1
 * to the eventfd `event`. No other function may be called until disk_journal_end() has reported
 * the end.
 *
 * Errors: FULL: the batch is too large, or the journal has other work to do first; IO: the
 * kernel has refused the write. After either, use disk_journal_write() for the same records.
 */
[[nodiscard]] int disk_journal_begin(struct disk_journal *journal,
                                     const struct decree_record *records, uint32_t count,
                                     int event);

/* Checks whether the write of disk_journal_begin() has ended. Pass the same records. *ret_count
 * is the number of records that are durable. It is 0 if the write has not ended, which happens
 * only without `wait`. After the error IO, pass the same records to disk_journal_write(), which
 * reports the fault if it lasts. */
[[nodiscard]] int disk_journal_end(struct disk_journal *journal,
                                   const struct decree_record *records, bool wait,
                                   uint32_t *ret_count);

/* Calls write() until all records are written, and then sync(). It is for callers without a journal
 * thread. After an IO error that is not fatal, continue behind disk_journal_written_lsn(). */
[[nodiscard]] int disk_journal_append(struct disk_journal *journal,
                                      const struct decree_record *records, uint32_t count,
                                      struct store_error *ret_error);

/* Writes the seal, which records on disk how far the journal is synced. The seal itself is not
 * synced. With it, recovery can tell damage in the synced part from a write that a crash has
 * torn. Call this when the journal is idle; closing does so too. A failure is harmless and is
 * not reported. */
void disk_journal_seal(struct disk_journal *journal);

decree_lsn disk_journal_written_lsn(const struct disk_journal *journal);
decree_lsn disk_journal_synced_lsn(const struct disk_journal *journal);

/* Returns the size of the frame that disk_journal_write() has just written. */
uint64_t disk_journal_frame_bytes(const struct disk_journal *journal);

/* Returns the size of the torn tail that disk_journal_recover() has dropped, or 0 if the journal
 * ended cleanly. */
uint64_t disk_journal_dropped_bytes(const struct disk_journal *journal);

/* Reads back the last accepted pvalue of each slot from first to last. It stops at the first slot
 * without a pvalue, after pvalues_max pvalues, or when their values exceed about 1 MiB. pvalues_max
 * is at least 1. If the slot `first` is stored, the result has at least that slot. Each pvalue has
 * its own value with one reference, which the caller drops.
 *
 * The function sees only the records that disk_journal_write() has written. If a slot's latest
 * accept is not written yet, an older accept may be returned.
 *
 * Returns 0, even if it finds no slot. After an error it returns no pvalues. Errors: IO,
 * CORRUPT, NOMEM.
 */
[[nodiscard]] int disk_journal_fetch(struct disk_journal *journal, decree_slot first,
                                     decree_slot last, struct decree_pvalue *pvalues,
                                     uint32_t pvalues_max, uint32_t *ret_count,
                                     struct store_error *ret_error);

/* Returns the newest segment in which disk_journal_fetch() has found damage, or 0. Nothing more is
 * written to it, and disk_journal_cut() deletes it as soon as a checkpoint replaces it. */
uint64_t disk_journal_damaged_segment(const struct disk_journal *journal);

/* These functions make the next segment before it is needed:
 *
 *     1. disk_journal_order_segment() returns true if a segment is wanted by now, and fills in the order.
 *     2. segment.h carries the order out, on any thread.
 *     3. The caller reports with disk_journal_order_done() whether the segment was made.
 *
 * Between steps 1 and 3, no write may need a new segment. That is asserted; disk_journal_needs_segment() tells
 * in advance. If the caller never orders a segment, disk_journal_write() makes each one when it is needed.
 */
bool disk_journal_wants_segment(const struct disk_journal *journal);
bool disk_journal_order_segment(struct disk_journal *journal, struct segment_order *ret_order);
void disk_journal_order_done(struct disk_journal *journal, bool made);

/* Changes an order from disk_journal_order_segment() to reuse the file of the oldest segment, if
 * possible. The file must have the right size. A checkpoint must have replaced that segment, and
 * it must not be among the tail_bytes that disk_journal_cut() keeps for other members. */
void disk_journal_reuse_segment(struct disk_journal *journal, uint64_t tail_bytes,
                                struct segment_order *order);

/* Returns true if writing these records would have to make a segment first. */
bool disk_journal_needs_segment(const struct disk_journal *journal,
                                const struct decree_record *records, uint32_t count);

/* Permits checkpoints in this directory from now on. This is recorded in the file "identity", so
 * that a release without checkpoints refuses the directory with a clear error. Does nothing if
 * they are permitted already. Errors: IO. */
[[nodiscard]] int disk_journal_permit_checkpoints(struct disk_journal *journal,
                                                  struct store_error *ret_error);
bool disk_journal_permits_checkpoints(const struct disk_journal *journal);

struct checkpoint_place;

/* Gets the place where this journal's checkpoints are written. */
void disk_journal_checkpoint_place(const struct disk_journal *journal,
                                   struct checkpoint_place *ret_place);

/* Deletes the segments that a checkpoint has replaced, oldest first. A segment is replaced if all
 * its records come before needed_lsn. Up to tail_bytes of the newest replaced segments stay, for
 * members that are a little behind. Returns the number of bytes that were deleted.
 *
 * One call deletes only a few segments, so repeat it until it returns 0. In the repeated calls,
 * pass 0 as needed_lsn, which keeps the previous value.
 */
uint64_t disk_journal_cut(struct disk_journal *journal, decree_lsn needed_lsn, uint64_t tail_bytes);

/* Makes disk_journal_cut() keep this many bytes of replaced segments for reuse, in addition to
 * tail_bytes. */
void disk_journal_keep_spares(struct disk_journal *journal, uint64_t bytes);

/* Returns whether there is a checkpoint, so that old slots may be missing. */
bool disk_journal_has_checkpoint(const struct disk_journal *journal);
/* Returns the size of the loaded checkpoint. */
uint64_t disk_journal_checkpoint_bytes(const struct disk_journal *journal);
/* Returns the lsn of the first record that no checkpoint replaces. It is 1 until a checkpoint has
 * replaced any. */
decree_lsn disk_journal_needed_lsn(const struct disk_journal *journal);

/* Reports that about this many bytes of old records were appended again. Such records are not
 * replaced by the next checkpoint, so they need new copies before their old segments are
 * deleted. */
void disk_journal_appended_again(struct disk_journal *journal, uint64_t bytes);

void disk_journal_measure(const struct disk_journal *journal, struct journal_sizes *ret_sizes);

/* Call this when a sync of another file has failed. Writes and syncs then fail with this fatal
 * error, and closing writes nothing. */
void disk_journal_abandon(struct disk_journal *journal, const struct store_error *error);

/* Closes the journal. It syncs what was written, marks that as durable if it can, and unlocks the
 * directory. NULL is allowed. */
void disk_journal_close(struct disk_journal *journal);

/* The numbers of the files that a restart reads. */
struct journal_files {
    uint64_t first, current, last; /* segments; those after the current one are prepared */
    uint64_t loaded_checkpoint;    /* 0: none */
};

/* needed_lsn is the first record that a restart needs, or 0 for that of the last cut. */
struct journal_files disk_journal_files(const struct disk_journal *journal, decree_lsn needed_lsn);

/* Gives the journal another path of its directory, before a driver has it. The journal frees the
 * path. NULL changes nothing. */
void disk_journal_set_path(struct disk_journal *journal, char *directory);

#endif
