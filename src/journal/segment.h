/* SPDX-License-Identifier: MIT */
/* segment.h -- making the files of the journal, full of zeros, before they are needed. */
#ifndef DECREE_STORE_SEGMENT_H
#define DECREE_STORE_SEGMENT_H

#include <stdbool.h>

#include "fs.h"
#include "store_error.h"

enum segment_pace {
    SEGMENT_PACE_FILL = 1,
    SEGMENT_PACE_HURRY, /* the rest is only reserved, if the file system can do that */
    SEGMENT_PACE_CANCEL
};

struct segment_order {
    struct fs *fs;
    const char *directory; /* borrowed from the journal */
    uint64_t incarnation;
    uint64_t number;
    uint64_t bytes; /* wanted */
    uint64_t
        bytes_min;  /* if the disk is too full for more, halves of what is wanted down to this */
    bool is_direct; /* the zeros go past the page cache; the fs has such writes */
    /* Called after each piece of zeros, which is then synced, so that a background thread can leave
     * the disk to others. filled: the bytes so far. NULL: all zeros, as fast as possible. */
    enum segment_pace (*pace)(void *context, uint64_t filled);
    void *pace_context;
};

/* The name of a segment's file, into name[FS_NAME_MAX], and back; 0: not the name of a segment. */
void segment_name(char *name, uint64_t number);
uint64_t segment_number(const char *name);

/* Deletes what a crash may have left of a segment that was being made. */
void segment_remove_unfinished(struct fs *fs, const char *directory);

/* Makes the segment: durable, with its name. Any thread; one at a time in a directory. On failure
 * nothing counts as made, and it can be tried again. Errors: IO, never fatal; CLOSED: pace() gave
 * up. */
int segment_prepare(const struct segment_order *order, struct store_error *ret_error);

#endif
