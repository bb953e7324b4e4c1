/* SPDX-License-Identifier: MIT */
/* members_file.h -- the file "members" of a data directory: what a node must know of its cluster before
 * it reads its journal. The store does not interpret the contents; see node/roster/standing.h. */
#ifndef DECREE_STORE_MEMBERS_FILE_H
#define DECREE_STORE_MEMBERS_FILE_H

#include "disk_journal.h"
#include "journal.h"

/* Returns the contents, with one reference; NULL if the file or the directory does not exist. Needs no
 * lock. Errors: IO, NOMEM, VERSION; CORRUPT, also if the file is missing where it is binding. */
int members_file_read(struct fs *fs, const char *directory, struct decree_value **ret_contents,
                      struct store_error *ret_error);

/* Replaces the contents durably, at any time after disk_journal_open(), and then does what the flags of
 * members ask for. Errors: IO. */
int members_file_write(struct disk_journal *journal, const struct journal_members *members,
                       struct store_error *ret_error);

#endif
