/* SPDX-License-Identifier: MIT */
/* end_mark.h -- the file "synced", which records how far the journal was durable. It is separate from the
 * segments, so that recovery can notice if the end of the journal was lost.
 *
 *     byte 0      a mark. It is overwritten after each sync of the journal, before that sync is reported.
 *                 This write itself is not synced.
 *                   0  8  "decreeE\n"
 *                   8  8  everything before this position (format.h) was on stable storage
 *                  16  8  the highest slot of an accept record before that position
 *                  24  8  checksum of bytes 0 to 23; seed: the incarnation of the directory
 *     byte 512    another mark, written and synced at open, at close, and after the first sync in each
 *                 segment. It counts if a power failure tears the first one.
 *
 * Numbers are little-endian, and the bytes between the marks are zero.
 *
 * A mark is written only after the journal is durable up to it, so it never claims too much. At worst, a mark
 * that is old, torn or missing lets a loss go unnoticed. Failed writes of marks are therefore ignored. There is
 * one case in which a mark is required: in a directory with slab files and no checkpoint (recovery.c).
 * So an empty journal opens only if it can write its first mark.
 */
#ifndef DECREE_JOURNAL_END_MARK_H
#define DECREE_JOURNAL_END_MARK_H

#include <decree/paxos.h>

#include "directory.h"

struct end_mark {
    uint64_t synced;
    decree_slot last_slot;
};

/* The open file "synced". If the struct is all zero, no file is open, and writes do nothing. */
struct end_mark_file {
    struct fs *fs;
    int file;
    uint64_t incarnation;
    /* The segment that the journal had reached when both copies of the mark were last written. */
    uint64_t durable_segment;
};

/* Reads the file's two marks, and returns the later of the intact marks. If neither is intact, it
 * returns zeros. Errors: IO, NOMEM. */
[[nodiscard]] int end_mark_read(const struct directory *directory, const char *name,
                                uint64_t incarnation, struct end_mark *ret_mark);

/* Opens the file "synced", and makes it if it is missing. The caller syncs the directory.
 * Returns 0 or a negative errno. */
[[nodiscard]] int end_mark_open(struct end_mark_file *file, struct fs *fs, const char *directory,
                                uint64_t incarnation);

/* Overwrites the first copy of the mark, without a sync. But for the first mark since the file was
 * opened, and the first in a new segment, it writes and syncs both copies. */
void end_mark_write(struct end_mark_file *file, struct end_mark mark);

/* Writes both copies of the mark, and syncs them if `syncs` is set. Returns 0 or a negative errno. */
[[nodiscard]] int end_mark_write_both(struct end_mark_file *file, struct end_mark mark, bool syncs);

void end_mark_close(struct end_mark_file *file);

#endif
