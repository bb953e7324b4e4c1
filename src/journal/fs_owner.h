/* SPDX-License-Identifier: MIT */
/* fs_owner.h -- gives the files that root makes in another user's data directory to that user.
 *
 * Otherwise a member could not start as its own user after `sudo decree recover`. If the process
 * does not run as root, no owner changes.
 */
#ifndef DECREE_JOURNAL_FS_OWNER_H
#define DECREE_JOURNAL_FS_OWNER_H

/* Gives a new file or directory the owner and the group of its parent directory. It is no error
 * if the file system cannot do that. Symbolic and hard links are left alone, because the
 * directory's owner may have planted them. */
void fs_owner_inherit(const char *path);

#endif
