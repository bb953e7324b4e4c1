/* SPDX-License-Identifier: MIT */
/* disk_guard.h -- keeps the room on a member's disk that it needs to free room. It is pure: its owner measures and acts.
 *
 * To free the space of deleted keys takes space first. The deletion and the compaction need the journal's next segment. Only a
 * checkpoint frees anything, and it writes the slabs that are in memory to files. Small values are freed only by a rewrite of
 * their file. The sum of these is the reserve, and what the disk has beyond it is the headroom. As that shrinks:
 *
 *     tight    Checkpoints come early, and files with a little waste are rewritten.
 *              Then the journal gives up what it keeps only for peers and for reuse.
 *     none     Writes that add data wait, because the steps above may still make room.
 *     low      They have not, so such writes are refused until there is headroom again.
 *
 * A write takes its space only when it is decided. So the undecided ones must fit into the headroom too.
 */
#ifndef DECREE_ETCD_DISK_GUARD_H
#define DECREE_ETCD_DISK_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#define DISK_GUARD_WAIT_NS UINT64_C(2000000000) /* writes wait so long before they are refused */

struct disk_facts { /* in bytes */
    uint64_t room,
        journal_room;  /* free on the disks of the folder and of the journal, which may be one */
    uint64_t segment;  /* of the journal */
    uint64_t grown;    /* of the journal, beyond what a checkpoint would leave of it */
    uint64_t unfiled;  /* a checkpoint would write so much to the folder */
    uint64_t repeated; /* and so much, at most, to the journal */
    uint64_t largest_file; /* the live bytes of that slab file */
};

struct disk_guard { /* begins as all zero */
    bool lacks_headroom, is_low;
    uint64_t lacks_since_ns;
};

struct disk_orders {
    bool is_tight, wants_checkpoint, trims_journal;
    uint64_t
        undecided_bytes; /* writes that add data wait while so many are undecided; 0: they all wait */
    uint64_t rewrite_bytes; /* a rewrite may take so many */
};

struct disk_orders disk_guard_judge(struct disk_guard *guard, const struct disk_facts *facts,
                                    uint64_t now_ns);

/* The largest segment or slab file that suits a disk of this size. The reserve grows with both. */
uint64_t disk_guard_file_bytes(uint64_t disk_bytes);

#endif
