/* SPDX-License-Identifier: MIT */
/* fs_trial.h -- a file system that shows the files of another one, but keeps all changes in
 * memory.
 *
 * A command that repairs a data directory first makes a trial run on this file system. If the
 * command gives up halfway, the real files are unchanged. Only locks are real, so that no other
 * process changes the files during the trial.
 */
#ifndef DECREE_JOURNAL_FS_TRIAL_H
#define DECREE_JOURNAL_FS_TRIAL_H

#include "fs.h"

/* Creates a file system that shows the files of `inner`, which is borrowed. It makes no
 * directories, so those that it uses must exist. Returns NULL when out of memory. */
struct fs *fs_trial_new(struct fs *inner);

/* Frees the file system, and forgets all changes. No file may be open. */
void fs_trial_free(struct fs *fs);

#endif
