/* SPDX-License-Identifier: MIT */
/* salvage.h -- saves the intact records of a damaged data directory.
 *
 * A journal with a hole cannot be replayed. So its segments are set aside, under other names, and an
 * empty journal begins. The records that are still whole are read from there at each start, until the
 * node is repaired (member/repair/member_repair.h).
 */
#ifndef DECREE_STORE_SALVAGE_H
#define DECREE_STORE_SALVAGE_H

#include "disk_journal.h"

/* Call this after disk_journal_load_checkpoint() or disk_journal_recover() has returned CORRUPT. It
 * sets all segments aside, beside those of earlier calls, and begins an empty journal with the same
 * identity. The latest checkpoint stays in force if it is whole. Close the journal then, and open
 * it again. After a crash or an error in between, the directory is still CORRUPT, and another call
 * completes the work. Only if the last step is cut off, the work may be complete: so note the
 * repair in the file "members" before this call. If the checkpoint needs a first lsn above 1, the
 * new journal has a BOOT record with incarnation 0 there, which salvage_read() never returns.
 * Errors: IO, NOMEM. */
int salvage_set_aside(struct disk_journal *journal, struct store_error *ret_error);

/* Works like salvage_set_aside(), but sets all checkpoints aside too. It is for a directory whose
 * files are intact but wrong. Call it right after disk_journal_open(). Before this call, note in
 * the file "members" that it is needed. Repeat the call until it has succeeded. */
int salvage_set_all_aside(struct disk_journal *journal, struct store_error *ret_error);

struct salvage_summary {
    uint64_t records; /* the number of intact records */
    /* The highest slot that is known to have had a durable vote, whether or not its record is
     * intact. */
    decree_slot last_slot;
};

/* Calls restore for each intact record in the segments that salvage_set_aside() has set aside,
 * oldest first. The lsn of each record is 0. Call it before disk_journal_recover(). Errors: IO,
 * NOMEM, or what restore returned. */
int salvage_read(struct disk_journal *journal, disk_journal_restore *restore, void *context,
                 struct salvage_summary *ret_summary, struct store_error *ret_error);

/* Works like salvage_read(), and also passes to `damaged` the accepts that have a wrong checksum
 * but can still be read. Each of their fields may be wrong, so they are only for people. Intact
 * records may be among them. */
int salvage_read_with_damaged(struct disk_journal *journal, disk_journal_restore *restore,
                              disk_journal_restore *damaged, void *context,
                              struct salvage_summary *ret_summary, struct store_error *ret_error);

/* Deletes what was set aside, if there is anything. */
void salvage_delete(struct disk_journal *journal);

#endif
