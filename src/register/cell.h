/* SPDX-License-Identifier: MIT */
/* cell.h -- the state of one key: this node's promises and votes, and the operations under way.
 *
 *                 first               chosen   latest
 *                   |                    |        |
 *     versions: ....[ 4 | 5 | 6 | 7 | 8 ][ 9 ]         by version; mostly without holes
 *      compacted      each: a vote <ballot, mark, value>, a promise of its own, decided or not
 *
 * A promise counts for every version of the key, with one exception: a promise for a version below
 * one that is known to be chosen counts for that version alone. So a proposer that completes an old
 * version does not disturb one that sets new versions. The higher of the two promises holds for a
 * version.
 */
#ifndef DECREE_REGISTER_CELL_H
#define DECREE_REGISTER_CELL_H

#include <decree/register.h>

#include "hash_table.h"
#include "mark.h"
#include "timer_heap.h"

struct cell_version {
    uint64_t version;
    struct decree_ballot promised; /* for this version alone */
    struct decree_ballot voted;    /* bottom: no vote, and no value */
    struct decree_register_mark mark;
    struct decree_value *value;
    bool decided;         /* value is chosen */
    bool reported;        /* a source of a copy has a vote here; see copy.c */
    bool reported_in_run; /* That vote follows the version below (run.h). */
    bool was_chosen;      /* a damaged journal has the decision without the value; see copy.c */
};

struct operation;

struct operation_list { /* in the order of arrival */
    struct operation *head, *tail;
};

struct cell {
    struct hash_entry entry;      /* This must be the first field. */
    struct cell *next, *previous; /* in the list of all cells, the newest first */
    struct decree_value *name;
    /* This points to the total of all cells, which estimates their memory and is no less than the
     * size of their records. */
    uint64_t *kept_bytes;

    struct decree_ballot promised; /* for every version */
    uint64_t first;                /* versions below it are compacted; at least 1 */
    uint64_t forgotten;            /* versions below it stay compacted after a restart */
    uint64_t first_wanted; /* a compaction that waits until chosen has reached it; 0: none */
    uint64_t latest;       /* the highest version with a vote that is no blank; 0: none */
    uint64_t named;        /* no higher version has had a vote with a named mark (mark.h) */
    uint64_t chosen;       /* the highest version known to be chosen; 0: none */
    /* an array of `room` entries, of which [start, start + count) are in use */
    struct cell_version *versions;
    uint32_t start, count, room;
    uint32_t cursors; /* the number of cursors that point to this cell */
    uint64_t record;  /* the last record that replies about this key must wait for */

    /* The proposer's part. */
    uint64_t counter;             /* the round of the last ballot since this node started, or 0 */
    struct decree_ballot highest; /* the highest ballot that a refusal has named */
    struct decree_ballot hold;    /* A prepare quorum has promised this ballot for every version. */
    uint64_t hold_latest;         /* the latest version when that promise was made */
    struct decree_ballot hold_chosen; /* the ballot in which that version was chosen */
    uint64_t hold_named;              /* the highest named version that the quorum reported then */
    bool hold_deleted;                /* The latest version is a deletion. */
    bool holds; /* No other proposer has been seen to compete since that promise. */
    /* The first append is under way, together with its run. */
    struct operation_list appends, others;
    /* These are gets of the latest version: the one under way, and the one that begins after it. */
    struct operation *getting, *get_next;
    struct operation *contender, *repair_contender; /* see CONTENDERS in operation.h; or NULL */
    uint64_t unannounced; /* a chosen version that the other members do not know of yet, or 0 */
    struct decree_ballot unannounced_ballot; /* the ballot in which that version was chosen */
    /* When this timer expires, a separate message announces the version, unless an accept has done
     * so. */
    struct timer_node announce_timer;
};

/* Returns true if the entry, which may be NULL, has a vote that is no blank (mark.h). */
static inline bool cell_version_is_filled(const struct cell_version *version)
{
    return version != NULL && version->value != NULL && !mark_is_blank(version->mark);
}

/* Returns NULL if memory runs out. kept_bytes is borrowed until the cell is freed. */
struct cell *cell_new(struct decree_register_key key, uint64_t hash, uint64_t *kept_bytes);
void cell_free(struct cell *cell); /* NULL is fine */

bool cell_has_name(const struct cell *cell, struct decree_register_key key);

/* Returns true if the cell holds no state, so that it can be freed. */
bool cell_is_empty(const struct cell *cell);

/* Returns the version's entry, or NULL if there is none. Borrowed until the next cell_make() or
 * cell_compact(). */
struct cell_version *cell_find(const struct cell *cell, uint64_t version);
/* The same, but adds a missing entry; NULL if memory runs out. The version must not be
 * compacted. */
struct cell_version *cell_make(struct cell *cell, uint64_t version);

/* Returns the first entry of this version or a later one, or NULL. Borrowed as above. */
const struct cell_version *cell_from(const struct cell *cell, uint64_t version);

/* Returns the last entry below this version, or NULL. Borrowed as above. */
const struct cell_version *cell_below(const struct cell *cell, uint64_t version);

/* Returns the entry before this one, or NULL. Borrowed as above. */
static inline const struct cell_version *cell_before(const struct cell *cell,
                                                     const struct cell_version *version)
{
    return version == cell->versions + cell->start ? NULL : version - 1;
}

/* Returns the lowest version above this one that is filled, or 0. */
uint64_t cell_next(const struct cell *cell, uint64_t version);

/* Returns the promise that holds for a version; for 0, the promise for every version. */
struct decree_ballot cell_promised(const struct cell *cell, uint64_t version);

/* Promises a ballot, unless a higher one is promised already: for every version if wide, otherwise
 * for this one. */
void cell_promise(struct cell *cell, struct cell_version *version, bool wide,
                  struct decree_ballot ballot);
/* Votes for a value; takes a reference on it. */
void cell_vote(struct cell *cell, struct cell_version *version, struct decree_ballot ballot,
               struct decree_register_mark mark, struct decree_value *value);
/* The version's vote is for the chosen value. */
void cell_decide(struct cell *cell, struct cell_version *version);

/* Drops the versions below first, which is at most chosen. */
void cell_compact(struct cell *cell, uint64_t first);
/* Returns the lowest version that stays if the last `keep` versions up to `chosen` are kept. With
 * keep 0, it returns the first version. */
uint64_t cell_keep_from(const struct cell *cell, uint64_t keep);

#endif
