/* SPDX-License-Identifier: MIT */
/* file_watch.h -- lists the files that a restart needs, and checks that they are still at their paths.
 *
 * Writes to an open file succeed even if somebody has deleted, renamed or replaced it, or has mounted something
 * over it. So the code that completes a needed file adds it here, and drops it before it deletes or replaces
 * it. The journal calls file_watch_check() once a second (rule 9 in journal_schedule.h).
 *
 * A file is missing if its path leads nowhere, to another file, or to a shorter one. It is then lost, unless its
 * owner writes it again. A loss is final.
 *
 * A file is also missing if it was overwritten in place, as cp does. Its time cannot show that, because touch and
 * the owner change it too. So a check compares samples of a file whose time has changed: its beginning, and bytes
 * that the owner has appended lately, which an older copy lacks. All other bytes are left to their checksums.
 *
 * Any thread may call these functions, and no disk is used under the lock. A watch may be NULL, and then does nothing.
 */
#ifndef DECREE_STORE_FILE_WATCH_H
#define DECREE_STORE_FILE_WATCH_H

#include <stdatomic.h>

#include "fs.h"
#include "hash_table.h"
#include "linked_list.h"
#include "store_error.h"

/* For this many checks, a file may wait to be written again, or its disk may answer with errors. */
#define FILE_WATCH_PATIENCE 30u
/* A truncated file with FILE_MAPPED counts as lost after this many checks. Until then, its owner
 * may get the missing bytes from peers. */
#define FILE_WATCH_MAPPED_PATIENCE 5u

enum file_watch_flag {
    FILE_OPTIONAL = 1, /* The file is not added if it does not exist. */
    /* The owner keeps the file open, so even an exact copy cannot take its place. */
    FILE_OPEN = 2,
    /* The owner can write the contents to a new file, and then drops this one. */
    FILE_RENEWABLE = 4,
    /* The first block may change, so it is no sample. FILE_OPEN implies this. */
    FILE_CHANGING = 8,
    FILE_SEALED = 16, /* The second block, which has the seal of a segment, is a sample too. */
    /* The owner reads the file through mmap(), so it has no copy of bytes that are cut off. */
    FILE_MAPPED = 32
};

struct file_sample {
    uint64_t offset, sum; /* The sum is checksum() with seed 0. */
    uint32_t bytes;       /* 0: no sample. It lies within two blocks. */
    bool is_direct;       /* The owner bypasses the page cache, so a reader must do so too. */
};

struct file_watch {
    struct fs *fs;
    void (*set_lock)(struct file_watch *watch, bool is_locked); /* NULL with a single thread */
    struct fs *sample_fs;                                       /* reads the samples */
    int (*set_direct)(int file, bool is_direct); /* for files of sample_fs; may be NULL */
    /* The working directory at the start, or NULL. A program may leave it later. */
    char *origin;
    atomic_uint alarms; /* grows whenever a check misses a renewable file */

    /* The lock protects these fields. */
    struct hash_table paths;
    struct list_link files; /* in the order in which they will be checked */
    uint64_t looks, checks;
    struct store_error loss; /* its code is 0 until a file is lost */
};

/* These are for a single thread. `fs` is borrowed, and must have stamp(). */
void file_watch_init(struct file_watch *watch, struct fs *fs);
void file_watch_release(struct file_watch *watch);

/* These are for several threads. The first returns NULL if memory runs out. */
struct file_watch *file_watch_new(struct fs *fs);
void file_watch_free(struct file_watch *watch);

/* Adds the file that has this name now, unless the name is in the list. */
void file_watch_add(struct file_watch *watch, const char *directory, const char *name,
                    unsigned flags);
void file_watch_drop(struct file_watch *watch, const char *directory, const char *name);

/* Checks a file and drops it. Use this if the name will be added again, which would hide a loss. */
void file_watch_suspend(struct file_watch *watch, const char *directory, const char *name);

/* Reads the block at this offset, which will not change, and keeps it as a sample. */
void file_watch_sample(struct file_watch *watch, const char *directory, const char *name,
                       uint64_t offset);

/* Notes bytes that were just appended to a file. This does not use the disk. */
void file_watch_expect(struct file_watch *watch, const char *directory, const char *name,
                       struct file_sample sample);

/* Checks the path of a file, and takes its flag FILE_OPEN away. Its samples stay. */
void file_watch_note_close(struct file_watch *watch, const char *directory, const char *name);

/* Checks the next files, at most count_max. Returns 0 or a fatal error: NOMEM if a file could not
 * be added, or IO with JOURNAL_FILE_LOST (journal.h). */
int file_watch_check(struct file_watch *watch, size_t count_max, struct store_error *ret_error);

/* These return what the checks have found, and do not use the disk. */
bool file_watch_misses(struct file_watch *watch, const char *directory, const char *name);
bool file_watch_has_loss(struct file_watch *watch);

#endif
