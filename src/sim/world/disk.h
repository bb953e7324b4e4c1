/* SPDX-License-Identifier: MIT */
/* disk.h -- implements fs.h in memory, as a disk that may lose unsynced data in a crash.
 *
 *     write --> cache of the file  --sync-->            what the platter holds
 *     create, rename, unlink --> names --sync_directory--> names on the platter
 *
 * After disk_crash(), each unsynced sector of 512 bytes has its old bytes, its new bytes, or the
 * new bytes up to some point. Each unsynced file size is the old or the new one. Each unsynced
 * change of a name is either kept or dropped.
 *
 * disk_stop() simulates the end of the process that uses the disk: all operations fail until the
 * next restart or crash. Operations take no virtual time, so the caller decides when a sync happens
 * (sim_journal.h).
 */
#ifndef DECREE_SIM_DISK_H
#define DECREE_SIM_DISK_H

#include "fs.h"
#include "prng.h"

struct disk_faults { /* The chances of faults are per million, for each call. */
    /* write_fails and write_short also apply to the asynchronous writes of an appender. */
    uint32_t write_fails, write_short, sync_fails;
    /* The chance that a direct write fails, either for lack of space or because of a bad medium.
     * After a bad medium, syncs of the file report success but make nothing durable, until the
     * process ends. */
    uint32_t medium_fails;
    bool full;      /* whatever makes a file larger fails with ENOSPC */
    bool loses_all; /* a crash keeps no unsynced byte of a file */
};

struct disk;
struct disk_names;

[[nodiscard]] int disk_new(struct disk **ret_disk, uint64_t seed);
void disk_free(struct disk *disk);

/* Returns the disk as a file system, for a journal. */
struct fs *disk_fs(struct disk *disk);

/* Returns the disk's faults, which the caller may change at any time. */
struct disk_faults *disk_faults(struct disk *disk);

/* Every operation fails from now on, with EIO. */
void disk_stop(struct disk *disk);

/* Lets the disk do this many more writes, syncs and changes of names, and then stops it. A direct
 * write counts twice, so it can be torn. A restart or a crash cancels the limit. */
void disk_allow(struct disk *disk, unsigned operations);

/* Carries out the direct write that was begun, if there is one. */
void disk_end_write(struct disk *disk);

/* From now on a direct write needs to be aligned only to sectors, not to blocks. */
void disk_take_sectors(struct disk *disk);

/* Simulates a restart of the process, without a loss of power. All written data stays. Open files
 * and locks are released. */
void disk_restart(struct disk *disk);

/* Simulates a loss of power. Only the data on the platter remains. Open files and locks are
 * released. */
void disk_crash(struct disk *disk);

/* Makes everything durable, and returns the files, which the caller may damage. No process may be
 * using the disk. */
const struct disk_names *disk_flush(struct disk *disk);

/* disk_wipe() deletes all files. disk_copy() replaces them with copies of another disk's files. No
 * process may be using the disk. */
void disk_wipe(struct disk *disk);
void disk_copy(struct disk *disk, const struct disk *from);

/* The last two put another file at the path, as a rename or a mount does. */
enum disk_harm { DISK_DELETE = 1, DISK_RENAME, DISK_PUT_EMPTY, DISK_PUT_COPY };

/* Takes the name of an existing file away. A process that has the file open can still use it. */
void disk_harm(struct disk *disk, const char *path, enum disk_harm harm);

/* Gives all files that are not locked new ids, so they look like exact copies. */
void disk_renumber(struct disk *disk);

/* The first hides all names, as a mount does, and the second moves one file away. The third undoes
 * both, unless a new file has the name. disk_stop() undoes them too, so no start lacks a file. */
void disk_hide(struct disk *disk);
void disk_take(struct disk *disk, const char *path);
void disk_put_back(struct disk *disk);

/* Returns how many bytes a crash could lose now. */
uint64_t disk_unsynced_bytes(const struct disk *disk);

#endif
