/* SPDX-License-Identifier: MIT */
/* housekeeping.h -- does a process's disk work that belongs to no open group:
 *
 * - It writes the notes on disks (disk_notes.h) to their file.
 * - It makes the census for a neighbour that may have lost a disk (disk_notes.h).
 * - It answers inquiries.
 *
 * A member that finds no leader sends an inquiry to the process of each silent member. It asks what that
 * process has of the group. The reply comes from the files, so it does not matter whether the group is
 * open, closed or removed. If the reply has a later roster, the member learns from it that it has lost its
 * directory, that it was removed, or where the group has moved.
 *
 * This work needs no exclusive access to a group. It only reads the group's files, and each of those is
 * replaced atomically.
 */
#ifndef DECREE_GROUPS_HOUSEKEEPING_H
#define DECREE_GROUPS_HOUSEKEEPING_H

#include "group_folders.h"
#include "sharing.h"

/* Reads or creates the file with the random numbers that identify this process's disk and the other
 * processes' disks (disk_notes.h). Call this at the start, when the data directory is locked. The
 * file also records whether this process may have lost a disk, so if it is damaged, the process
 * assumes that it may have. Errors: IO, NOMEM, VERSION. */
[[nodiscard]] int housekeeping_start(struct sharing *sharing, const struct group_folders *folders,
                                     struct store_error *ret_error);

/* Does the disk work that is due. The caller holds the lock, which this function releases
 * meanwhile. Returns the time of the next call, or UINT64_MAX if none is needed before
 * wake_housekeeping(). */
uint64_t housekeeping_work(struct sharing *sharing, const struct group_folders *folders);

#endif
