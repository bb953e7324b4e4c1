/* SPDX-License-Identifier: MIT */
/* log_fold.h -- lets a process speak once when many of its groups log the same warning. It is pure.
 *
 * The first group's line is written at once. Equal lines of other groups are counted, until they have stopped coming. Then one
 * line stands for them all:
 *
 *     leader_lost group=a node=n1
 *     leader_lost groups=20 names="b,c,d,..." node=n1
 */
#ifndef DECREE_GROUPS_LOG_FOLD_H
#define DECREE_GROUPS_LOG_FOLD_H

#include "disk_notes.h"
#include "logger.h"

/* So many different lines are folded at a time. Further ones are written as they come. */
#define FOLDS_MAX 32u

#define FOLD_EVENT_BYTES 48u
#define FOLD_NAMES_BYTES 128u
#define FOLD_DETAILS_BYTES 800u

struct group_line {
    enum decree_log_level level;
    const char *event, *details;
    const char *name, *path; /* of the group; lines that differ only in the path are equal */
};

struct fold {
    uint64_t key;       /* the checksum of the line; 0: the fold is free */
    uint64_t first_key; /* the checksum of the first group's name */
    uint64_t first_ns, last_ns;
    enum decree_log_level level;
    uint64_t count;        /* of the other groups */
    struct census counted; /* a group that repeats its line is counted once */
    bool lacks_names;
    char event[FOLD_EVENT_BYTES], names[FOLD_NAMES_BYTES], details[FOLD_DETAILS_BYTES];
};

struct log_fold { /* all zero but for election_ns: empty */
    uint64_t election_ns;
    struct fold folds[FOLDS_MAX];
};

/* Returns true if the line was counted, and must not be written. */
bool log_fold_add(struct log_fold *log, const struct group_line *line, uint64_t now_ns);

/* Takes out a fold that is due for its line, and returns false if there is none. At UINT64_MAX, all are due. */
bool log_fold_take(struct log_fold *log, uint64_t now_ns, struct fold *ret_fold);

void fold_write(const struct fold *fold, const struct logger *logger);

#endif
