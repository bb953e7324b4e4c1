/* SPDX-License-Identifier: MIT */
/* file_watch.h -- lists the files that a restart needs, and checks that it would find them.
 *
 * Writes to an open file succeed even if somebody has deleted, renamed or replaced it, or has
 * mounted something over it. So the code that completes a needed file adds it here, and drops it
 * before it deletes or replaces it. The journal calls file_watch_check() once a second (rule 9 in
 * journal_schedule.h).
 *
 * A file is missing if its path leads nowhere, to fewer bytes, or to other bytes. A check compares
 * samples: the file's beginning, and bytes that the owner has appended lately, which an older copy
 * lacks. All other bytes are left to their checksums. So a copy is as good as its original, unless
 * the owner still uses the original. An error of a check proves nothing, and only brings a warning.
 *
 * A missing file is lost if it cannot be written again, or if that takes too long. A loss ends when
 * the file is back.
 *
 * Any thread may call these functions, and no disk is used under the lock. A watch may be NULL, and
 * then does nothing.
 */
#ifndef DECREE_JOURNAL_FILE_WATCH_H
#define DECREE_JOURNAL_FILE_WATCH_H

#include <stdatomic.h>

#include "fs.h"
#include "hash_table.h"
#include "linked_list.h"
#include "logger.h"
#include "store_error.h"

/* For this many checks, a missing file may wait to be written again. */
#define FILE_WATCH_PATIENCE 5u
#define FILE_WATCH_LONG_PATIENCE 30u

enum file_watch_flag {
    FILE_OPTIONAL = 1, /* The file is not added if it does not exist. */
    FILE_OPEN = 2,     /* The owner writes to the open file, so it must move over to a copy. */
    /* The owner can write the contents to a new file, and then drops this one. That may take long. */
    FILE_RENEWABLE = 4,
    FILE_SPARE = 8,   /* A restart can do without the file, and the owner makes another one. */
    FILE_SEALED = 16, /* The second block, which has the seal of a segment, is a sample too. */
    /* The owner reads the file through mmap(), so it has no copy of bytes that are cut off. The
     * owner checks the mapped bytes itself, and renews the file even if a copy is in its place. */
    FILE_MAPPED = 32,
    FILE_KEPT = 64, /* If the file is small, file_watch_renew() can write it again. */
    FILE_LOCK = 128 /* The owner has locked the file. file_watch_renew() locks its successors. */
};

struct file_sample {
    uint64_t offset, sum; /* For bytes within two blocks, the sum is checksum() with seed 0. */
    uint32_t bytes;       /* 0: no sample */
    bool is_direct;       /* The owner bypasses the page cache, so a reader must do so too. */
};

struct file_watch {
    struct fs *fs;
    void (*set_lock)(struct file_watch *watch, bool is_locked); /* NULL with a single thread */
    struct fs *sample_fs;                                       /* reads the samples */
    int (*set_direct)(int file, bool is_direct); /* for files of sample_fs; may be NULL */
    const struct logger *logger;                 /* may be NULL */
    /* With relative paths, this is the name of the working directory, and otherwise NULL. Each check
     * enters it again, as a restart would. enter() returns 0 or a negative errno. */
    const char *origin;
    int (*enter)(const char *origin);
    bool waits; /* Without this, a loss becomes fatal after FILE_WATCH_PATIENCE checks. */
    /* This grows with each check after which the owners should write missing files again. */
    atomic_uint alarms;

    /* The lock protects these fields. */
    struct hash_table paths;
    struct list_link files; /* in the order in which they will be checked */
    uint64_t looks, checks;
    uint64_t whole_check;    /* the last check that found no loss */
    uint64_t warning_check;  /* no warning is logged before this check */
    bool is_helpless;        /* A file is lost that nobody here can write again. */
    struct store_error loss; /* its code is 0 unless a file is lost */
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

/* Gives a file other flags, and keeps its samples. With FILE_OPEN, `id` names the open file. */
void file_watch_change(struct file_watch *watch, const char *directory, const char *name,
                       unsigned flags, uint64_t id);

/* Reads the block at this offset, which will not change, and keeps it as a sample. */
void file_watch_sample(struct file_watch *watch, const char *directory, const char *name,
                       uint64_t offset);

/* Notes the header of a frame that was just appended, or that of a mapped file. This does not use
 * the disk. */
void file_watch_expect(struct file_watch *watch, const char *directory, const char *name,
                       struct file_sample sample);

/* Checks the next files, at most count_max. Returns 0, IO with JOURNAL_FILE_LOST (journal.h), or a
 * fatal NOMEM if a file could not be added. */
[[nodiscard]] int file_watch_check(struct file_watch *watch, size_t count_max,
                                   struct store_error *ret_error);

/* Renews the missing files that have this flag, which is FILE_LOCK or FILE_KEPT. No other thread may
 * drop such a file meanwhile. Errors: IO. */
[[nodiscard]] int file_watch_renew(struct file_watch *watch, enum file_watch_flag flag,
                                   struct store_error *ret_error);

/* These return what the checks have found, and do not use the disk. */
bool file_watch_misses(struct file_watch *watch, const char *directory, const char *name);
bool file_watch_has_loss(struct file_watch *watch);

#endif
