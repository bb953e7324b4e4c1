/* SPDX-License-Identifier: MIT */
/* members_file.h -- the file "members" of a data directory: what a node must know of its cluster
 * before it reads its journal. The journal does not interpret the contents; see
 * member/roster/member_metadata.h.
 *
 * The file is replaced by a rename. It has two identical halves, so that it survives damage to one
 * half. Each half:
 *
 *      0      8  "decreeM\n"
 *      8      4  version of this format: 1
 *     12      4  n, the size of the contents
 *     16      n  the contents
 *     16 + n  8  checksum of the bytes before it: XXH3, 64 bits, seed 0
 *     zeros, up to a multiple of 4096 bytes
 *
 * Numbers are little-endian. All versions have these fields. Commit 90d2e17 is the first with version 1.
 */
#ifndef DECREE_JOURNAL_MEMBERS_FILE_H
#define DECREE_JOURNAL_MEMBERS_FILE_H

#include "directory.h"
#include "disk_journal.h"
#include "journal.h"

/* Reads the file, and returns its contents with one reference. The contents are NULL if the file or
 * the directory does not exist. The directory need not be locked. Errors: IO, NOMEM, VERSION;
 * CORRUPT, also if the file is missing although the directory's identity requires it. */
[[nodiscard]] int members_file_read(struct fs *fs, const char *directory,
                                    struct decree_value **ret_contents,
                                    struct store_error *ret_error);

/* Works like members_file_read() for a file of any name, and does not look at the identity. It also
 * returns NOT_FOUND. */
[[nodiscard]] int members_file_read_named(const struct directory *directory, const char *name,
                                          struct decree_value **ret_contents);

/* Replaces the contents of the file durably, and then does what the flags in `members` ask for.
 * Call it at any time after disk_journal_open(). Errors: IO, NOMEM.
 *
 * The flag `recovered` is handled first, before the file is replaced. It renames the files that
 * were set aside to NAME.NUMBER.kept, so that a start after a crash cannot delete them.
 */
[[nodiscard]] int members_file_write(struct disk_journal *journal,
                                     const struct journal_members *members,
                                     struct store_error *ret_error);

#endif
