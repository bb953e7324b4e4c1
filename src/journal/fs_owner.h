/* SPDX-License-Identifier: MIT */
/* fs_owner.h -- gives the files that root makes in another user's data directory to that user.
 *
 * Otherwise a member could not start as its own user after `sudo decree recover`. For all users but root, no owner changes.
 */
#ifndef DECREE_STORE_FS_OWNER_H
#define DECREE_STORE_FS_OWNER_H

/* Gives a new file or directory the owner and the group of the directory that it is in. A file system that cannot do so is no
 * error. Links are left alone, because the other user may have made them. */
void fs_owner_inherit(const char *path);

#endif
