/* SPDX-License-Identifier: MIT */
/* salvage.h -- saves the intact records of a damaged data directory.
 *
 * A journal with a hole cannot be replayed. So its segments are set aside, under other names, and
 * an empty journal begins. The intact records are read from the renamed segments at each start,
 * until the node is repaired (member/repair/member_repair.h).
 */
#ifndef DECREE_JOURNAL_SALVAGE_H
#define DECREE_JOURNAL_SALVAGE_H

#include "disk_journal.h"

/* Sets all segments aside, and begins an empty journal with the same identity. Segments that
 * earlier calls have set aside are kept. The latest checkpoint stays in force if it is intact. Call
 * this after disk_journal_load_checkpoint() or disk_journal_recover() has returned CORRUPT.
 * Afterwards, close the journal and open it again. Errors: IO, NOMEM.
 *
 * Before this call, record in the file "members" that a repair is needed. After a crash or an
 * error, the directory is usually still CORRUPT, and another call completes the work. But a
 * crash in the very last step may leave the work complete, and the empty journal then shows no
 * sign of the loss.
 *
 * If the checkpoint needs a first lsn above 1, the new journal has a dummy BOOT record with
 * incarnation 0 at that lsn. salvage_read() never returns that record.
 */
[[nodiscard]] int salvage_set_aside(struct disk_journal *journal, struct store_error *ret_error);

/* Works like salvage_set_aside(), but sets all checkpoints aside too. It is for a directory
 * whose files are intact but hold a wrong state. Before the call, note in the file "members"
 * that this step is needed. Call it right after disk_journal_open(), and repeat the call until it has
 * succeeded. */
[[nodiscard]] int salvage_set_all_aside(struct disk_journal *journal,
                                        struct store_error *ret_error);

struct salvage_summary {
    uint64_t records; /* the number of intact records */
    /* The highest slot that is known to have had a durable vote, whether or not its record is
     * intact. */
    decree_slot last_slot;
};

/* Calls restore for each intact record in the segments that salvage_set_aside() has set aside,
 * oldest first. The lsn of each record is 0. Call it before disk_journal_recover(). Errors: IO,
 * NOMEM, or what restore returned. */
[[nodiscard]] int salvage_read(struct disk_journal *journal, disk_journal_restore *restore,
                               void *context, struct salvage_summary *ret_summary,
                               struct store_error *ret_error);

/* Works like salvage_read(). In addition, it passes to `damaged` the accept records that have a
 * wrong checksum but can still be parsed. Any field of such a record may be wrong, so use these
 * records only for display. Some of them may in fact be intact. */
[[nodiscard]] int salvage_read_with_damaged(struct disk_journal *journal,
                                            disk_journal_restore *restore,
                                            disk_journal_restore *damaged, void *context,
                                            struct salvage_summary *ret_summary,
                                            struct store_error *ret_error);

/* Deletes all files that were set aside, if there are any. */
void salvage_delete(struct disk_journal *journal);

#endif
