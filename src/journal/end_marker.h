/* SPDX-License-Identifier: MIT */
/* end_marker.h -- the file "synced", which records how far the journal was durable. It is separate from the
 * segments, so that recovery can notice if the end of the journal was lost.
 *
 *     byte 0      a marker. It is overwritten after each sync of the journal, before that sync is reported.
 *                 This write itself is not synced.
 *                   0  8  "decreeE\n"
 *                   8  8  everything before this position (format.h) was on stable storage
 *                  16  8  the highest slot of an accept record before that position
 *                  24  8  checksum of bytes 0 to 23; seed: the incarnation of the directory
 *     byte 512    another marker, written and synced at open, at close, and after the first sync in each
 *                 segment. It counts if a power failure tears the first one.
 *
 * Numbers are little-endian, and the bytes between the markers are zero.
 *
 * A marker is written only after the journal is durable up to it, so it never claims too much. At worst, a
 * marker that is old, torn or missing lets a loss go unnoticed. Failed writes of markers are therefore ignored.
 * There is one case in which a marker is required: in a directory with slab files and no checkpoint
 * (recovery.c). So an empty journal opens only if it can write its first marker.
 */
#ifndef DECREE_JOURNAL_END_MARKER_H
#define DECREE_JOURNAL_END_MARKER_H

#include <decree/paxos.h>

#include "directory.h"

struct end_marker {
    uint64_t synced;
    decree_slot last_slot;
};

/* The open file "synced". If the struct is all zero, no file is open, and writes do nothing. */
struct end_marker_file {
    struct fs *fs;
    int file;
    uint64_t incarnation;
    /* The segment that the journal had reached when both copies of the marker were last written. */
    uint64_t durable_segment;
};

/* Reads the file's two markers, and returns the later of the intact markers. If neither is intact,
 * it returns zeros. Errors: IO, NOMEM. */
[[nodiscard]] int end_marker_read(const struct directory *directory, const char *name,
                                  uint64_t incarnation, struct end_marker *ret_marker);

/* Opens the file "synced", and makes it if it is missing. The caller syncs the directory.
 * Returns 0 or a negative errno. */
[[nodiscard]] int end_marker_open(struct end_marker_file *file, struct fs *fs,
                                  const char *directory, uint64_t incarnation);

/* Overwrites the first copy of the marker, without a sync. But for the first marker since the file
 * was opened, and the first in a new segment, it writes and syncs both copies. */
void end_marker_write(struct end_marker_file *file, struct end_marker marker);

/* Writes both copies of the marker, and syncs them if `syncs` is set. Returns 0 or a negative
 * errno. */
[[nodiscard]] int end_marker_write_both(struct end_marker_file *file, struct end_marker marker,
                                        bool syncs);

void end_marker_close(struct end_marker_file *file);

#endif
