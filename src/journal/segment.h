/* SPDX-License-Identifier: MIT */
/* segment.h -- prepares the journal's files before they are needed. A file is filled with zeros, or
 * an old one is reused. */
#ifndef DECREE_STORE_SEGMENT_H
#define DECREE_STORE_SEGMENT_H

#include "fs.h"
#include "store_error.h"

#define SEGMENT_ENDING ".journal"
#define SEGMENT_NEW_NAME "segment.new" /* the name of a segment while it is prepared */
#define SEGMENT_STEP_BYTES (UINT64_C(1) << 20)

struct segment_order {
    struct fs *fs;
    const char *directory; /* borrowed from the journal */
    uint64_t incarnation;
    uint64_t number;
    uint64_t bytes; /* the wanted size */
    /* If the disk is too full, the wanted size is halved, down to this size. */
    uint64_t bytes_min;
    /* The zeros are written with direct I/O, which the file system must support. */
    bool is_direct;
    /* If set, the file SEGMENT_NEW_NAME is an old segment of the wanted size, and is reused. Only
     * segment_step() supports this. */
    bool reuses;
};

/* The state of a segment that is being made. It starts as all zeros, except for `order`. */
struct segment_maker {
    struct segment_order order;
    bool is_open, is_reserved, is_complete;
    int file;
    uint64_t file_id;
    /* The file's length, and how much of it was filled with zeros. In a reused file, `filled`
     * counts the bytes that were read instead. */
    uint64_t bytes, filled;
    /* While a reused file is open, this has the last byte of each of its sectors (the edges in
     * format.h), followed by a buffer for reading. */
    uint8_t *edges;
};

/* The first function writes the name of a segment's file into name[FS_NAME_MAX]. The second returns
 * the number, or 0 if the name is not that of a segment. */
void segment_name(char *name, uint64_t number);
uint64_t segment_number(const char *name);

/* Deletes what a crash may have left of a segment that was being made. */
void segment_remove_unfinished(struct fs *fs, const char *directory);

/* Makes the whole segment at once, durably and under its final name. Any thread may call this, but
 * only one at a time for a directory. After a failure nothing counts as made, and it can be tried
 * again. Errors: IO. */
[[nodiscard]] int segment_prepare(const struct segment_order *order, struct store_error *ret_error);

/* Makes the segment in steps, so that others can use the disk in between. Call it until
 * maker->is_complete is set, or until it fails.
 *
 * For a new file, a step writes and syncs `bytes` zeros. With `hurries`, the rest of the file is
 * only reserved, if the file system can do that.
 *
 * For a reused file, a step reads `bytes` bytes, and notes the last byte of each sector (the
 * edges in format.h). With `hurries`, the rest is not read, and its edges stay unknown.
 */
[[nodiscard]] int segment_step(struct segment_maker *maker, uint64_t bytes, bool hurries,
                               struct store_error *ret_error);

/* Deletes the unfinished file, if there is one. */
void segment_abandon(struct segment_maker *maker);

#endif
