/* SPDX-License-Identifier: MIT */
/* shared_replay.h -- at the start of a process, moves the records that only the shared journal has to
 * their groups' own journals. Afterwards each group starts like any node.
 *
 *     lock -> complete removals -> read the shared journal -> for each group: append what it lacks -> void all entries
 *
 * After a crash all steps are repeated, and a group skips the records that it already has. A group
 * whose first open was interrupted is erased, so each remaining group knows its members.
 *
 * DAMAGE. If the shared journal is damaged or missing, nobody knows which groups have lost records.
 * So all groups are marked as damaged (disk_journal_small.h), and each gets the records that were
 * salvaged for it. Their starts then begin the usual repair. The damaged files are set aside, and
 * stay until all groups are marked. So after a crash, the next start finds them and marks again.
 *
 * If a group's own journal is damaged, or ends before a record that was durable in it, only that
 * group is marked.
 */
#ifndef DECREE_GROUPS_SHARED_REPLAY_H
#define DECREE_GROUPS_SHARED_REPLAY_H

#include "disk_journal.h"
#include "group_folders.h"
#include "logger.h"

struct replay_options {
    const struct group_folders *folders;
    const char *name, *token;                /* These identify the process. */
    struct disk_journal_options shared, own; /* Only the sizes in these options are used. */
    const struct logger *logger;             /* may be NULL */
    /* Runs the function `work` on several threads at once, so that the syncs of the groups overlap.
     * It returns when all these calls have returned. May be NULL. */
    void (*run_together)(void (*work)(void *context), void *context);
};

/* Replays the shared journal, and returns it open in *ret_disk. Errors: those of
 * disk_journal_open(); FULL: the disk has no room for the records. After FULL, *ret_disk is set
 * too, but serves only to keep the directory locked. The caller may then remove groups, close
 * *ret_disk, and try again. */
[[nodiscard]] int shared_replay(const struct replay_options *options,
                                struct disk_journal **ret_disk, struct store_error *ret_error);

#endif
