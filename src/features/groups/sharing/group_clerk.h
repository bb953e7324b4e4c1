/* SPDX-License-Identifier: MIT */
/* group_clerk.h -- the work that a process does on its disk for itself, and for groups that it has not opened.
 *
 *     - It keeps the notes on disks durable (disk_notes.h), and takes the census for a neighbour that is in doubt.
 *     - It answers inquiries. A member that finds no leader asks the silent members' processes what they have of its group. The
 *       reply comes from the files, so the group may be open, closed or removed. A later roster in it tells the member that it
 *       has lost its directory, that it was removed, or where the group has moved.
 *
 * The clerk only reads the files of groups, and each of these is replaced atomically. So it needs
 * no claim on a group.
 */
#ifndef DECREE_GROUPS_GROUP_CLERK_H
#define DECREE_GROUPS_GROUP_CLERK_H

#include "group_folders.h"
#include "sharing.h"

/* Reads the file in which this process notes the identities of its own disk and of the other
 * processes' disks (disk_notes.h), or creates it. Call it at the start, when the data directory is
 * locked. If the file is damaged, the process assumes that it may have lost a disk. Errors: IO,
 * NOMEM, VERSION. */
int group_clerk_start(struct sharing *sharing, const struct group_folders *folders,
                      struct store_error *ret_error);

/* Does the disk work that is due. The caller holds the lock, which this function releases
 * meanwhile. Returns the time of the next call, or UINT64_MAX if none is needed before
 * wake_clerk(). */
uint64_t group_clerk_work(struct sharing *sharing, const struct group_folders *folders);

#endif
