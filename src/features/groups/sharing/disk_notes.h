/* SPDX-License-Identifier: MIT */
/* disk_notes.h -- detects that a process has lost its disk, by recording which disk each process
 * has. It does no I/O.
 *
 * A disk that was wiped looks like one that was never used, so only other processes can tell the
 * difference. Each disk gets a random number, which its process reports to its neighbours: the processes
 * with which it shares groups. A process notes the first number that it gets from each neighbour, and
 * keeps telling that neighbour what it has noted (bundle.h).
 *
 * A process has LOST A DISK if a neighbour has noted another number for it than its present one. Then
 * it may have had groups that it no longer knows. Processes also pass their notes on to each other. So a
 * process can detect a neighbour's lost disk even if it has never met that disk itself.
 *
 * Such a process asks each neighbour once for a CENSUS, a Bloom filter of the groups on that
 * neighbour's disk. If a group is in no census, the lost disk did not share it with those neighbours.
 * founding.h uses this to decide whether the process may take part in founding a group.
 *
 * BYTES of the file groups/process, as commit abc42960 first writes them. Release 0.3.0 ignores the file.
 * Numbers of 8 bytes are little-endian.
 *
 *     varint      version: 1
 *     8 bytes     the number of this disk
 *     varint      flags: 1 began_empty, 2 may_have_lost_disk
 *     varint      the number of notes; for each: the process's id as a varint, its disk in 8 bytes, and a varint of
 *                 flags: 1 has_census, 2 is_hearsay (since commit d3e56bd5)
 *     4096 bytes  the union of all censuses; only if the process may have lost a disk
 *     8 bytes     the checksum of all bytes before it, with seed 0
 */
#ifndef DECREE_GROUPS_DISK_NOTES_H
#define DECREE_GROUPS_DISK_NOTES_H

#include <decree/paxos.h>

#include "bytes.h"

/* The size of a census, the Bloom filter of the names of the groups on a disk. With 1,000 groups,
 * about one lookup in a thousand is a false positive. That is harmless: a founder of that group
 * then only has to wait until the other members confirm that it has lost no data (founding.h). */
#define CENSUS_BYTES 4096u

/* This limits the processes whose disks are recorded. A process has at most 62 neighbours at a
 * time. If the table is full, the process that has been silent longest makes room for a new one. */
#define DISK_NOTES_MAX 256u

#define DISK_NOTES_BYTES_MAX (64u + DISK_NOTES_MAX * 16u + CENSUS_BYTES)

/* This is noted in place of a disk's number if the process has had more than one disk, or may
 * have. No real disk has this number. */
#define DISK_SEVERAL UINT64_C(1)

struct census {
    uint8_t bits[CENSUS_BYTES];
};

struct disk_note {
    decree_node_id process;
    uint64_t disk;
    /* That process has sent a Bloom filter of the groups on its disk, and the filter is merged into
     * disk_notes.census. It shows which groups a lost disk may have shared with that process. */
    bool has_census;
    bool is_hearsay; /* That process's disk is known only from the reports of others. */
    /* This note is on disk once disk_notes.kept_changes has reached this number. */
    uint64_t change;
    /* When `process` last reported its disk's number, or 0 if it has not done so since the local
     * process started. */
    uint64_t heard_ns;
};

struct disk_notes {
    uint64_t disk;
    /* no group was stored on this disk when it was given its identifying number */
    bool began_empty;
    bool may_have_lost_disk;
    /* `changes` counts the changes of the notes since the process started, and kept_changes those
     * that are durable. While kept_changes is lower, the file groups/process must be written
     * again. */
    uint64_t changes, kept_changes;
    /* The field `disk` is stored durably once kept_changes has reached this number. */
    uint64_t disk_change;
    uint32_t count;
    struct disk_note all[DISK_NOTES_MAX];
    struct census census;
};

/* These add a group to the Bloom filter, and test for it. key is the checksum of the group's name. */
void census_add(struct census *census, uint64_t key);
bool census_may_have(const struct census *census, uint64_t key);

/* Initialises the records of the processes' disks, for a disk that has no file groups/process
 * yet. */
void disk_notes_init(struct disk_notes *notes, uint64_t random, bool began_empty);

/* Encodes the notes as the contents of the file groups/process, and returns their size. */
size_t disk_notes_encode(const struct disk_notes *notes, uint8_t data[DISK_NOTES_BYTES_MAX]);

/* Decodes the notes from the contents of the file groups/process. Errors, after which the notes are
 * undefined: VERSION, CORRUPT. */
[[nodiscard]] int disk_notes_decode(struct disk_notes *notes, const uint8_t *data, size_t size);

/* Returns the random number that identifies the local disk, for a report to a neighbour. Returns 0
 * until the number is stored durably. */
uint64_t disk_notes_own(const struct disk_notes *notes);

/* Returns the number that is recorded for the disk of `process`, or 0 until one is stored
 * durably. */
uint64_t disk_notes_of(const struct disk_notes *notes, decree_node_id process);

/* Records the number that identifies another process's disk, as that process has reported it.
 * began_empty says that the disk had no groups when it got that number. */
void disk_notes_see(struct disk_notes *notes, decree_node_id process, uint64_t disk,
                    bool began_empty, uint64_t now_ns);

/* Records the number that identifies the disk of `process`, as a third process has passed it on. */
void disk_notes_hear(struct disk_notes *notes, decree_node_id process, uint64_t disk);

/* Returns true if `process` has itself sent the number that identifies its disk. It is not enough
 * that a third process has passed the number on. */
bool disk_notes_have_met(const struct disk_notes *notes, decree_node_id process);

/* Returns true if this process has had another disk before. `told` is the disk number that a
 * neighbour has recorded for it. */
bool disk_notes_contradict(const struct disk_notes *notes, uint64_t told);

void disk_notes_on_lost_disk(struct disk_notes *notes);

bool disk_notes_have_census(const struct disk_notes *notes, decree_node_id process);

/* Merges a neighbour's Bloom filter of groups (its census) into the notes. Returns false if it was
 * not needed. */
bool disk_notes_take_census(struct disk_notes *notes, decree_node_id process,
                            const uint8_t bits[CENSUS_BYTES]);

#endif
