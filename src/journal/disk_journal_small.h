/* SPDX-License-Identifier: MIT */
/* disk_journal_small.h -- saves disk space and memory in a process with thousands of journals, most
 * of which are hardly used. */
#ifndef DECREE_JOURNAL_DISK_JOURNAL_SMALL_H
#define DECREE_JOURNAL_DISK_JOURNAL_SMALL_H

#include "disk_journal.h"

/* Gives the next segment four times the size of the present one, up to bytes_max. Without this
 * call, the second segment already has the full size. It may be called at any time between other
 * calls on the journal. */
void disk_journal_grow_slowly(struct disk_journal *journal, uint64_t bytes_max);

/* Frees the buffers of writes and fetches. Do not call it for a journal with direct writes. */
void disk_journal_rest(struct disk_journal *journal);

/* Marks a closed directory as damaged, for a caller that knows that its journal may lack
 * records. The next start sets the journal aside, and salvages its records, followed by
 * `records`. `folder` is the result of disk_journal_folder_id(), and may be 0 if no records are
 * given. Errors: IO, NOMEM. */
[[nodiscard]] int disk_journal_condemn(struct fs *fs, const char *directory, uint64_t folder,
                                       const struct decree_record *records, uint32_t count,
                                       struct store_error *ret_error);

#endif
