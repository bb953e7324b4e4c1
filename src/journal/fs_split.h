/* SPDX-License-Identifier: MIT */
/* fs_split.h -- a file system that keeps the journal's segments in a second directory, for
 * example on a faster disk. The journal still sees only its data directory.
 *
 * New segments are made in the second directory. Those that the data directory already has stay
 * there until they are deleted. No file ever moves between the two, so each rename remains
 * atomic.
 */
#ifndef DECREE_JOURNAL_FS_SPLIT_H
#define DECREE_JOURNAL_FS_SPLIT_H

#include "fs_direct.h"
#include "fs_util.h"

struct fs_split {
    struct fs fs;
    struct fs_ops ops;
    struct fs_direct_ops direct;
    struct fs *inner;
    const char *directory, *segments;
};

/* Sets up the file system on top of `inner`, and returns it. The operations of `inner` must
 * ignore their struct fs argument, as those of fs_system() do. All arguments are borrowed. Both
 * directories must exist, and their paths must leave room for FS_NAME_MAX. */
struct fs *fs_split_init(struct fs_split *split, struct fs *inner, const char *directory,
                         const char *segments);

#endif
