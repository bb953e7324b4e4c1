/* SPDX-License-Identifier: MIT */
/* log_fold.h -- writes one summary when many groups of a process log the same warning. It does no I/O.
 *
 * The first group's line is written at once. The same line from other groups is only counted. When no more
 * of them come, one summary stands for them all:
 *
 *     leader_lost group=a node=n1
 *     leader_lost groups=20 names="b,c,d,..." node=n1
 */
#ifndef DECREE_GROUPS_LOG_FOLD_H
#define DECREE_GROUPS_LOG_FOLD_H

#include "disk_notes.h"
#include "logger.h"

/* At most this many different log lines are summarised at a time. Any other lines are written as
 * they come. */
#define FOLDS_MAX 32u

#define FOLD_EVENT_BYTES 48u
#define FOLD_NAMES_BYTES 128u
#define FOLD_DETAILS_BYTES 800u

struct group_line {
    enum decree_log_level level;
    const char *event, *details;
    /* These are the group's name and path. Lines that differ only in the path count as equal. */
    const char *name, *path;
};

struct fold {
    uint64_t key;       /* the checksum of the line; 0: this entry is free */
    uint64_t first_key; /* the checksum of the first group's name */
    uint64_t first_ns, last_ns;
    enum decree_log_level level;
    /* This many groups have logged the same line after the first group, whose line was written. */
    uint64_t count;
    /* A Bloom filter of the groups that were counted, so that a group which repeats its line
     * counts only once. */
    struct census counted;
    bool lacks_names;
    char event[FOLD_EVENT_BYTES], names[FOLD_NAMES_BYTES], details[FOLD_DETAILS_BYTES];
};

struct log_fold { /* It is empty if all fields but election_ns are zero. */
    uint64_t election_ns;
    struct fold folds[FOLDS_MAX];
};

/* Counts a group's log line if another group has just logged the same. Returns true in that case:
 * the line will be part of a summary, and the caller must not write it. */
bool log_fold_add(struct log_fold *log, const struct group_line *line, uint64_t now_ns);

/* Removes a summary that is due, and copies it to *ret_fold. Returns false if there is none. If
 * now_ns is UINT64_MAX, all are due. */
bool log_fold_take(struct log_fold *log, uint64_t now_ns, struct fold *ret_fold);

void fold_write(const struct fold *fold, const struct logger *logger);

#endif
