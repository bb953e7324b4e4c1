/* SPDX-License-Identifier: MIT */
/* disk_guard.h -- reserves the disk space that a member needs in order to free space. The guard
 * does no I/O. Its owner measures the disk, and carries out the guard's disk_orders.
 *
 * Freeing the space of deleted keys first takes more space:
 *
 * - The commands that delete and compact need the journal's next segment.
 * - Only a checkpoint frees space, and it first writes the slabs that are in memory to files.
 * - Small values are freed only by rewriting their slab file.
 * - Each deleted key is written once more, as a tombstone, before its old records are freed.
 *
 * The sum of these is the "reserve". The free space beyond the reserve is the "headroom". As the
 * headroom shrinks, the disk goes through these states:
 *
 *     tight    Checkpoints come early, and files with a little waste are rewritten.
 *              Then the journal gives up what it keeps only for peers and for reuse.
 *     none     Writes that add data wait, because the steps above may still make room.
 *     low      Those steps made no room, so such writes are refused until there is headroom again.
 *
 * A write takes its space only when it is decided. So the undecided writes must fit into the headroom too.
 *
 * Commands from peers may fill the journal so quickly that no room is left for the checkpoint that
 * would free it. So the member pauses those commands until the checkpoint is done. Commands from peers
 * may use the part of the reserve that is meant for a rewrite, because members with equal disks
 * overshoot a little. They may not use the rest of the reserve; disk_pressure.h says what the member does
 * then.
 *
 * Another program may take the whole reserve. So a member with data also holds some room in a spare
 * file. The other program might take that room too, once the file is deleted. So the member deletes the
 * file only for a checkpoint that then fits and frees space.
 */
#ifndef DECREE_ETCD_DISK_GUARD_H
#define DECREE_ETCD_DISK_GUARD_H

#include <stdint.h>

/* When only the reserved space is left on the disk, writes wait this long before they are
 * refused. */
#define DISK_GUARD_WAIT_NS UINT64_C(2000000000)

/* The longest time for which the peers' commands wait for a checkpoint. Without a limit, a failing checkpoint would stop the member. */
#define DISK_GUARD_PAUSE_NS UINT64_C(10000000000)

/* The size of the spare file, which holds disk space for a checkpoint. It is smaller than any
 * segment of the journal, so a new segment cannot take that space when the file is deleted. */
#define DISK_GUARD_SPARE_FILE_BYTES (UINT64_C(3) << 20)

/* The owner's measurements of the disk and of the member's files. All sizes are in bytes. */
struct disk_facts {
    uint64_t room;         /* the free space on the disk of the data directory */
    uint64_t journal_room; /* the free space on the journal's disk, which may be the same disk */
    bool is_journal_apart; /* The journal may be on another disk than the data directory. */
    uint64_t unwritten;    /* the bytes that the journal has yet to write */
    uint64_t segment;      /* the size of the journal's next file */
    uint64_t grown;        /* A checkpoint would shorten the journal by this much. */
    uint64_t unfiled;      /* A checkpoint would write this much to the data directory. */
    /* A checkpoint writes the registers to the journal again. That takes at most this much. */
    uint64_t repeated;
    uint64_t largest_file; /* The rewrite of one slab file would write at most this much. */
    /* The deletion of all keys would write this much to the data directory. */
    uint64_t tombstones;
    uint64_t freeable; /* A checkpoint would free this much in slab files. */
    uint64_t voted;    /* the size of the commands in the journal that are not applied yet */
    uint64_t filed;    /* Deleting the member's whole state would free this much. */
    /* The member lacks slab files of this size, and needs room to fetch their records again. */
    uint64_t missing;
    bool has_spare_file;
};

struct disk_guard { /* begins as all zero */
    bool lacks_headroom, is_low;
    uint64_t lacks_since_ns;
    bool needs_pause;
    uint64_t pause_since_ns;
};

/* The guard's instructions to its owner. Writes that add data wait while undecided_bytes or
 * unseen_bytes is reached. */
struct disk_orders {
    uint64_t undecided_bytes; /* the limit for writes that are proposed but not yet applied */
    uint64_t unseen_bytes;    /* the limit for writes that are applied after this measurement */
    uint64_t rewrite_bytes;   /* The disk has room to rewrite this many bytes of slab files. */
    uint64_t peer_bytes;      /* the limit for commands that peers send after this measurement */
    /* A state transfer of this size fits on the disk beside the member's state. */
    uint64_t beside_bytes;
    /* A peer's whole state of this size fits if the member first deletes its own. */
    uint64_t instead_bytes;
    /* If the member has no slab files, a peer's whole state of this size fits on the disk beside
     * its own. Otherwise this is 0. */
    uint64_t whole_bytes;
    bool is_tight, wants_checkpoint, trims_journal, refuses_peers, wants_spare_file;
};

struct disk_orders disk_guard_judge(struct disk_guard *guard, const struct disk_facts *facts,
                                    uint64_t now_ns);

/* Returns the largest size of a journal segment or a slab file that suits a disk of this size.
 * Larger files would need a larger reserve. */
uint64_t disk_guard_file_bytes(uint64_t disk_bytes);

#endif
