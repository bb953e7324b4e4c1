/* SPDX-License-Identifier: MIT */
/* disk.h -- a disk as the journal knows it (fs.h), in memory: what was not synced may be lost in a
 * crash.
 *
 *     write --> cache of the file  --sync-->            what the platter holds
 *     create, rename, unlink --> names --sync_directory--> names on the platter
 *
 * disk_crash() leaves of each unsynced sector of 512 bytes the old bytes, the new ones, or new ones
 * up to some byte; of unsynced sizes the old or the new; and does or drops each unsynced change of
 * a name. disk_stop() ends the process that used it: nothing works any more until the next restart
 * or crash. Operations take no virtual time: who calls sync() decides when (sim_journal.h).
 */
#ifndef DECREE_SIM_DISK_H
#define DECREE_SIM_DISK_H

#include "fs.h"
#include "prng.h"

struct disk_faults {                               /* chances are per million, for each call */
    uint32_t write_fails, write_short, sync_fails; /* the first two also refuse begun writes */
    /* A direct write fails: for lack of space, or with an errno of a bad medium. After the latter, syncs of the
     * file succeed and keep nothing, until the process has ended. */
    uint32_t medium_fails;
    bool full;      /* whatever makes a file larger fails with ENOSPC */
    bool loses_all; /* a crash keeps no unsynced byte of a file */
};

struct disk;
struct disk_names;

int disk_new(struct disk **ret_disk, uint64_t seed);
void disk_free(struct disk *disk);

/* What a journal is to be given. */
struct fs *disk_fs(struct disk *disk);

/* May be changed at any time. */
struct disk_faults *disk_faults(struct disk *disk);

/* Every operation fails from now on, with EIO. */
void disk_stop(struct disk *disk);

/* The disk works for so many more writes, syncs and changes of names, and then stops. A direct write counts twice, so
 * it can be torn. A restart or a crash cancels the limit. */
void disk_allow(struct disk *disk, unsigned operations);

/* Carries out the direct write that was begun, if there is one. */
void disk_end_write(struct disk *disk);

/* From now on a direct write may be whole sectors, and need not be whole blocks. */
void disk_take_sectors(struct disk *disk);

/* The process that used it has ended; what it wrote is there, as the machine has not failed. Files
 * and locks of before are gone. */
void disk_restart(struct disk *disk);

/* The power is back: what the platter holds is what there is. Files and locks of before are gone.
 */
void disk_crash(struct disk *disk);

/* For a disk that no process uses: makes everything durable. Returns the files, which the caller may damage. */
const struct disk_names *disk_flush(struct disk *disk);

/* Likewise: deletes all files; or replaces them with a copy of those of another disk. */
void disk_wipe(struct disk *disk);
void disk_copy(struct disk *disk, const struct disk *from);

/* Bytes that a crash now could lose. */
uint64_t disk_unsynced_bytes(const struct disk *disk);

#endif
