/* SPDX-License-Identifier: MIT */
/* segment.h -- making the files of the journal, full of zeros or reused, before they are needed. */
#ifndef DECREE_STORE_SEGMENT_H
#define DECREE_STORE_SEGMENT_H

#include <stdbool.h>

#include "fs.h"
#include "store_error.h"

#define SEGMENT_ENDING ".journal"
#define SEGMENT_NEW_NAME "segment.new" /* while it is prepared */
#define SEGMENT_STEP_BYTES (UINT64_C(1) << 20)

struct segment_order {
    struct fs *fs;
    const char *directory; /* borrowed from the journal */
    uint64_t incarnation;
    uint64_t number;
    uint64_t bytes; /* wanted */
    uint64_t
        bytes_min;  /* if the disk is too full for more, halves of what is wanted down to this */
    bool is_direct; /* the zeros go past the page cache; the fs has such writes */
    bool
        reuses; /* SEGMENT_NEW_NAME is the file of an old segment of this size; only for segment_step() */
};

struct segment_maker { /* all zero but the order: nothing is done yet */
    struct segment_order order;
    bool is_open, is_reserved, is_complete;
    int file;
    uint64_t bytes, filled; /* the file's length, and its zeros or known edges so far */
    uint8_t *edges;         /* while a reused file is open; followed by room for reading */
};

/* The name of a segment's file, into name[FS_NAME_MAX], and back; 0: not the name of a segment. */
void segment_name(char *name, uint64_t number);
uint64_t segment_number(const char *name);

/* Deletes what a crash may have left of a segment that was being made. */
void segment_remove_unfinished(struct fs *fs, const char *directory);

/* Makes the segment: durable, with its name. Any thread; one at a time in a directory. On failure
 * nothing counts as made, and it can be tried again. Errors: IO. */
int segment_prepare(const struct segment_order *order, struct store_error *ret_error);

/* The same in steps, between which others can use the disk; call it until is_complete or an error. A step writes
 * and syncs so many zeros. hurries: the rest is only reserved, if the file system can do that. In a reused file
 * a step reads so many bytes for their edges, and with hurries the others stay unknown. */
int segment_step(struct segment_maker *maker, uint64_t bytes, bool hurries,
                 struct store_error *ret_error);

/* Deletes the unfinished file, if there is one. */
void segment_abandon(struct segment_maker *maker);

#endif
