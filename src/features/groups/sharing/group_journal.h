/* SPDX-License-Identifier: MIT */
/* group_journal.h -- the journal of one group. The ordinary journal driver writes it in the group's
 * own directory. But most records first become durable as copies in the shared journal
 * (shared_log.h), so the group's own journal is rarely synced. The shared journal has no part in
 * reading old commands for peers, in checkpoints, in discarding old records, or in the file
 * "members".
 *
 * When the group closes, an entry in the shared journal makes its copies "void", so that no start
 * replays them.
 *
 *     OPEN --close--> DRAINING --all is synced--> STOPPING --files closed--> LEAVING --its copies are void--> GONE
 *                         |                          |
 *                         +-- a failure, or the process closes with a full disk --> ABANDONED: the next start uses the copies
 */
#ifndef DECREE_GROUPS_GROUP_JOURNAL_H
#define DECREE_GROUPS_GROUP_JOURNAL_H

#include "journal_driver.h"
#include "parked_fs.h"
#include "sharing.h"

enum group_journal_state {
    GROUP_JOURNAL_OPEN = 1,
    GROUP_JOURNAL_DRAINING,
    GROUP_JOURNAL_STOPPING,
    GROUP_JOURNAL_LEAVING,
    GROUP_JOURNAL_GONE,     /* The journal's memory may be freed. */
    GROUP_JOURNAL_ABANDONED /* The journal's memory must stay until the shared log is released. */
};

/* A request to finish a checkpoint. It waits until the group's own journal has all records up to `after`. */
struct waiting_finish {
    bool waits;
    decree_lsn after, first_lsn;
    uint64_t again_bytes;
};

struct group_journal {
    struct journal_driver driver; /* must be first */
    struct journal_ops inner;     /* the driver's own functions */
    struct sharing *sharing;
    struct parked_fs *fs;
    /* The executor (sharing.h) runs this task for the disk work. The code that creates the group,
     * such as hosted_group.c, sets it. */
    void *disk_task;

    /* Only the group's turns use the following fields. */
    void (*persisted)(void *context, decree_lsn lsn);
    decree_lsn reported;
    bool has_default_bytes;
    struct waiting_finish finish;

    /* The lock guards the following fields. */
    struct group *group; /* NULL once the group is closed */
    enum group_journal_state state;
    /* This is set when the group is being removed. The journal then does not wait for room on a
     * full disk. */
    bool gives_up;
    struct log_share share;
};

/*
 * Takes ownership of `disk`, which must be open on `fs` and recovered. Only sink, logger, watch, other_file and
 * checkpoint_bytes of the options are used. The journal's port is driver.port, whose close() does
 * nothing.
 */
void group_journal_start(struct group_journal *journal, struct sharing *sharing,
                         struct group *group, struct parked_fs *fs, struct disk_journal *disk,
                         const struct journal_thread_options *options);

/* Reports the journal's progress to the callbacks that group_journal_start() got in options->sink.
 * Call it in the group's turn. `durable` is journal->share.durable, which the caller has read while
 * it held sharing_lock(). */
void group_journal_poll(struct group_journal *journal, decree_lsn durable);

/* Begins to close the journal. Call this with the lock held, when the engine is closed. */
void group_journal_close(struct group_journal *journal);

/* Begins to drop the records of an ABANDONED journal from the shared journal. Call it after the
 * group's directory has been removed, and with the lock held. */
void group_journal_forget(struct group_journal *journal);

/* Carries out up to jobs_max jobs on the disk. The caller holds the lock, which this function
 * releases meanwhile. Returns the time when more jobs are due, or UINT64_MAX if none is due before
 * wake_disk(). */
uint64_t group_journal_work(struct group_journal *journal, unsigned jobs_max);

/* These functions are the callbacks of struct shared_log_hooks. */
void group_journal_sync(struct log_share *share, decree_lsn lsn);
void group_journal_on_news(struct log_share *share);

#endif
