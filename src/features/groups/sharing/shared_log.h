/* SPDX-License-Identifier: MIT */
/* shared_log.h -- lets the groups of a process share one sync for their records. It does no I/O.
 *
 *     group --- records ---+--> its own journal     written later, many at once
 *                          +--> a batch ----------> the shared journal: one write and one sync for all groups
 *
 * Each group has an ordinary data directory, and every record goes there in the end. Until then, the
 * shared journal has a copy. The shared journal is read only at a start, which moves the copies to
 * their groups (shared_replay.h).
 *
 *  1. A record counts as durable when it and all earlier records of its group are durable in one of
 *     the two journals.
 *  2. A large append bypasses the shared journal, so it is written only once and delays no other
 *     group. The appends of a group whose own journal is far behind bypass it too, which bounds the
 *     records that wait in memory. A bypass leaves a gap in the copies. Later copies count as durable
 *     only once the group's own journal has synced the records of the gap.
 *  3. A cut discards the beginning of the shared journal. Before it, the groups' own journals sync
 *     all records that have a copy in that part. This needs neither a checkpoint nor a turn of the
 *     group. So no group can delay a cut, unless its files cannot be written.
 *  4. A group that closes syncs its own journal, and then voids its copies. They must not be replayed,
 *     because a repair at the group's next start may use the same lsns again.
 *
 * BYTES. A batch is the value of a FOREIGN record of the shared journal (format.h), and consists of entries. Commit
 * b8a7f54d is the first that writes them.
 *
 *     8 bytes   key: the random number of the group's directory, little-endian
 *     varint    the lsn of the first record
 *     varint    the group's own journal was durable up to this lsn
 *     varint    the number of records; 0 voids the earlier entries with this key, and with key 0 all of them
 *     varint    the size of the records
 *     ...       the records as in format.h, without their checksums
 */
#ifndef DECREE_GROUPS_SHARED_LOG_H
#define DECREE_GROUPS_SHARED_LOG_H

#include <decree/paxos.h>

#include "byte_buffer.h"
#include "bytes.h"
#include "linked_list.h"

/* Limits for the use of the shared journal. An append bypasses that journal if it is larger than
 * entry_bytes, or if the batch is already larger than batch_bytes. These two count bytes on disk.
 * The other fields count bytes of memory. */
struct shared_log_limits {
    size_t entry_bytes, batch_bytes;
    /* Records stay in memory until their group's own journal writes them. That journal is asked to
     * write and sync them when they take this many bytes. */
    uint64_t spill_bytes;
    /* At most this many bytes may wait for one group's journal, and for all groups' journals
     * together. */
    uint64_t backlog_bytes, backlogs_bytes;
};

/* One group's progress in its own journal and in the shared one. The lsns are those of the group's
 * own journal. */
struct log_share {
    uint64_t key;
    decree_lsn appended;
    decree_lsn own;      /* the last record that is durable in the group's own journal */
    decree_lsn copied;   /* the last record that was copied into a batch for the shared journal */
    decree_lsn shared;   /* the last record whose copy in the shared journal is durable */
    decree_lsn bypassed; /* the last record that was not copied to the shared journal */
    /* This is the last record that is durable in one of the two journals, as are all records before
     * it. */
    decree_lsn durable;
    /* Before the shared journal's beginning is discarded, this record must be durable in the
     * group's own journal. It is 0 if the discarding does not wait for this group. */
    decree_lsn cut_needs;
    /* An upper bound of the memory now taken by the records that were copied for the shared
     * journal, but are not yet durable in the group's own. */
    uint64_t backlog;
    /* The group's own journal was asked to sync up to spill_lsn, which is 0 if no such sync is
     * pending. When the sync is done, spill_bytes is subtracted from `backlog`. */
    decree_lsn spill_lsn;
    uint64_t spill_bytes;
    /* The group has copied records into the shared journal since it was opened. */
    bool has_copies;
    /* A group that closes cancels its copies in the shared journal. These flags say that the
     * cancelling has begun, and that it is durable. */
    bool is_leaving, has_left;
    /* The group is in this list while the shared journal has one of its records that the group's
     * own journal lacks. */
    struct list_link unspilled;
};

struct shared_log_hooks { /* The hooks must not call the functions of this file. */
    void (*sync_own)(struct log_share *share, decree_lsn lsn);
    /* This is called when share->durable or share->has_left has changed. */
    void (*on_news)(struct log_share *share);
};

/* An entry of the shared journal that is not durable yet. */
struct log_flight {
    struct log_share *share;
    /* The lsn of the group's last record in this entry of the shared journal. It is 0 for the entry
     * without records that a closing group writes, which tells a start not to replay the group's
     * earlier entries. */
    decree_lsn last;
    decree_lsn batch;
};

/* The state of the shared journal. The lsns here are those of that journal. */
struct shared_log {
    struct shared_log_limits limits;
    struct shared_log_hooks hooks;
    /* This is the batch that is being filled. It begins with room for a struct decree_value, and then has the entries. */
    struct byte_buffer batch;
    decree_lsn appended, persisted;
    bool wants_sync;
    struct log_flight *flights;
    size_t flight_count, flight_capacity;
    struct list_link unspilled;
    uint64_t backlog;
    /* While the shared journal's beginning is being cut off, this is the first record that stays.
     * Otherwise it is 0. */
    decree_lsn cut_lsn;
    /* the number of groups that must still sync their own journals before the shared journal's
     * beginning can be cut off */
    uint32_t cut_waits;
};

/* Initialises the log. The shared journal must be durable up to lsn, and all its entries must be
 * cancelled (shared_entry_void_all()). */
void shared_log_init(struct shared_log *log, const struct shared_log_limits *limits,
                     const struct shared_log_hooks *hooks, decree_lsn lsn);
void shared_log_release(struct shared_log *log);

/* ---- a group ---- */

/* Begins to track one group's records in the shared journal. The group's own journal must be
 * durable up to lsn. `share` must stay in memory until its has_left is set, or the log is
 * released. */
void log_share_init(struct log_share *share, uint64_t key, decree_lsn lsn);

/*
 * Call this with the records that the group's own journal has just been given. `sync` says that the
 * group waits for all its records to be durable.
 */
void shared_log_append(struct shared_log *log, struct log_share *share,
                       const struct decree_record *records, uint32_t count, bool sync);

/* Reports that the group's own journal is durable up to lsn. */
void shared_log_on_own(struct shared_log *log, struct log_share *share, decree_lsn lsn);

/* Cancels the copies of a closing group's records in the shared journal. All records must be
 * durable in the group's own journal. Returns false when out of memory. */
bool shared_log_leave(struct shared_log *log, struct log_share *share);

/* ---- the shared journal ---- */

/* Returns the next batch for the shared journal, or NULL if there is none. The caller owns one
 * reference to the batch. The caller must pass *ret_sync_lsn to the append() of that journal even
 * if there is no batch, because an earlier batch may need a sync. */
struct decree_value *shared_log_take(struct shared_log *log, decree_lsn *ret_sync_lsn);
void shared_log_on_persisted(struct shared_log *log, decree_lsn lsn);

/* Begins to cut off the old part of the shared journal: asks the groups' own journals to sync the
 * records that have a copy there. Does nothing while a cut is under way. */
void shared_log_begin_cut(struct shared_log *log);

/* Returns 0 until the shared journal's beginning can be cut off. Then it returns the first
 * record that must stay, but only once for each cut. */
decree_lsn shared_log_take_cut(struct shared_log *log);

/* ---- the bytes ---- */

#define SHARED_VOID_BYTES 12u

struct shared_entry {
    uint64_t key;
    decree_lsn first, own;
    uint64_t count;
    struct reader records; /* points into the batch */
};

/* Writes an entry for the shared journal that cancels all earlier entries, so that no start replays
 * them. */
void shared_entry_void_all(uint8_t data[SHARED_VOID_BYTES]);

/* Reads the next entry of a batch, and checks the form of its records. Returns false if it is invalid. */
bool shared_entry_read(struct reader *batch, struct shared_entry *ret_entry);

/* Reads the next record of an entry that shared_entry_read() has accepted. If the record has a
 * value, it is a copy, which the caller must release with decree_value_unref(). Errors: NOMEM. */
[[nodiscard]] int shared_entry_next(struct shared_entry *entry, struct decree_record *ret_record);

#endif
