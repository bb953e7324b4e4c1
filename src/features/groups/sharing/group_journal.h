/* SPDX-License-Identifier: MIT */
/* group_journal.h -- the journal port of a group: the usual driver over the group's own directory, whose syncs the shared
 * journal mostly replaces (shared_log.h). Fetches, checkpoints, cuts and the file "members" are the driver's alone.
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
    GROUP_JOURNAL_GONE,     /* its memory may be freed */
    GROUP_JOURNAL_ABANDONED /* that must stay until the shared log is released */
};

/* An order to finish a checkpoint. It waits until the own journal has all records up to after. */
struct waiting_finish {
    bool waits;
    decree_lsn after, first_lsn;
    uint64_t again_bytes;
};

struct group_journal {
    struct journal_driver driver; /* first */
    struct journal_ops inner;     /* the driver's own functions */
    struct sharing *sharing;
    struct parked_fs *fs;
    void *disk_task; /* the executor's; the owner sets it */

    /* The turn's. */
    void (*persisted)(void *context, decree_lsn lsn);
    decree_lsn reported;
    bool has_default_bytes;
    struct waiting_finish finish;

    /* Under the lock. */
    struct group *group; /* NULL once it is closed */
    enum group_journal_state state;
    bool gives_up; /* the owner sets it for a removal: the journal does not wait for a full disk */
    struct log_share share;
};

/* disk is open on fs and recovered, and belongs to the journal from here on. Of options, only sink, logger and
 * checkpoint_bytes count. The port is driver.port; its close() does nothing. */
void group_journal_start(struct group_journal *journal, struct sharing *sharing,
                         struct group *group, struct parked_fs *fs, struct disk_journal *disk,
                         const struct journal_thread_options *options);

/* In the group's turn: delivers the news to the sink. durable: that of the share, read under the lock. */
void group_journal_poll(struct group_journal *journal, decree_lsn durable);

/* With the lock, when the engine is closed. */
void group_journal_close(struct group_journal *journal);

/* With the lock, when the directory of an ABANDONED journal is removed. It leaves after all. */
void group_journal_forget(struct group_journal *journal);

/* With the lock, which it releases meanwhile: carries out up to jobs_max jobs. Returns when more are due; UINT64_MAX: after
 * the next wake_disk(). */
uint64_t group_journal_work(struct group_journal *journal, unsigned jobs_max);

/* The hooks of the shared log. */
void group_journal_sync(struct log_share *share, decree_lsn lsn);
void group_journal_on_news(struct log_share *share);

#endif
