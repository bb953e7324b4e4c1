/* SPDX-License-Identifier: MIT */
/* cell.h -- the state of one key: this node's promises and votes, and the operations under way.
 *
 *                 first               chosen   latest
 *                   |                    |        |
 *     versions: ....[ 4 | 5 | 6 | 7 | 8 ][ 9 ]         by version; mostly without holes
 *      compacted      each: a vote <ballot, mark, value>, a promise of its own, decided or not
 *
 * A promise normally counts for every version of the key. But if a higher version than the prepared
 * one is known to be chosen, the promise counts for the prepared version alone. So a proposer that
 * completes an old version does not disturb one that sets new versions. For each version, the
 * acceptor obeys the higher of the key's promise and the version's own.
 */
#ifndef DECREE_REGISTER_CELL_H
#define DECREE_REGISTER_CELL_H

#include <decree/register.h>

#include "hash_table.h"
#include "mark.h"
#include "timer_heap.h"

struct cell_version {
    uint64_t version;
    struct decree_ballot promised; /* a promise for this version alone */
    struct decree_ballot voted;    /* all zero: no vote, and no value */
    struct decree_register_mark mark;
    struct decree_value *value;
    bool decided; /* value is chosen */
    /* Another member, whose registers this node is copying, has reported a vote for this version;
     * see copy.c. */
    bool reported;
    /* The vote that another member has reported during a copy was proposed together with the
     * version below, and depends on it (run.h). */
    bool reported_in_run;
    /* A damaged journal shows that this version was chosen, but has lost the value; see copy.c. */
    bool was_chosen;
};

struct operation;

/* A list of operations, in the order of their arrival. */
struct operation_list {
    struct operation *head, *tail;
};

struct cell {
    struct hash_entry entry;      /* This must be the first field. */
    struct cell *next, *previous; /* in the list of all cells, the newest first */
    struct decree_value *name;
    /* Points to a counter that all cells share, and that estimates their memory in bytes. The
     * estimate is at least the size of the journal records that describe the cells. */
    uint64_t *kept_bytes;

    struct decree_ballot promised; /* the promise for every version of the key */
    uint64_t first;                /* versions below it are compacted; at least 1 */
    uint64_t forgotten;            /* versions below it stay compacted after a restart */
    /* A pending compaction: the versions below this one are dropped as soon as `chosen` reaches it.
     * It is 0 if none is pending. */
    uint64_t first_wanted;
    /* The highest version for which this node has voted for a value, or 0. Placeholder votes, which
     * only mark a version as empty ("blanks" in mark.h), do not count. */
    uint64_t latest;
    /* No version above this one has ever had a vote from a set with an explicit version; see
     * mark_is_named() in mark.h. */
    uint64_t named;
    uint64_t chosen; /* the highest version known to be chosen; 0: none */
    /* an array of `room` entries, of which [start, start + count) are in use */
    struct cell_version *versions;
    uint32_t start, count, room;
    /* The number of entries up to `chosen` for which cell_version_is_filled() holds. */
    uint32_t filled;
    /* The number of scans over all cells that are positioned at this cell. The cell is not freed
     * while this is above 0. */
    uint32_t cursors;
    uint64_t record; /* the last journal record that replies about this key must wait for */

    /* The following fields belong to the proposer. */
    /* the round number of this node's last ballot for the key since its start, or 0 */
    uint64_t counter;
    struct decree_ballot highest; /* the highest ballot that a refusal has named */
    struct decree_ballot hold;    /* A prepare quorum has promised this ballot for every version. */
    /* The key's latest version, as the prepare quorum reported it when it promised the ballot
     * `hold`, or as this node has appended it since. */
    uint64_t hold_latest;
    struct decree_ballot hold_chosen; /* the ballot in which hold_latest was chosen */
    /* The highest cell->named that any member has reported with its promise of `hold`. */
    uint64_t hold_named;
    bool hold_deleted; /* The latest version is a deletion. */
    /* `hold` can still be used, because no competing proposer has been seen since it was
     * promised. */
    bool holds;
    /* The operations on this key. `appends` has those that write the next version. The first of
     * them is under way, together with any that share its proposal. */
    struct operation_list appends, others;
    /* These are gets of the latest version: the one under way, and the one that begins after it. */
    struct operation *getting, *get_next;
    /* After many refusals, only these two operations retry, while the others wait. Each may be
     * NULL; see CONTENDERS in operation.h. */
    struct operation *contender, *repair_contender;
    uint64_t unannounced; /* a chosen version that the other members do not know of yet, or 0 */
    struct decree_ballot unannounced_ballot; /* the ballot in which that version was chosen */
    /* When this timer expires, `unannounced` is sent to the other members, unless an accept has
     * carried it. */
    struct timer_node announce_timer;
};

/* Returns true if the entry, which may be NULL, has a vote. A placeholder vote, which only marks
 * the version as empty (a "blank" in mark.h), does not count. */
static inline bool cell_version_is_filled(const struct cell_version *version)
{
    return version != NULL && version->value != NULL && !mark_is_blank(version->mark);
}

/* Creates the state of a key. Returns NULL if memory runs out. kept_bytes is borrowed until the
 * cell is freed. */
struct cell *cell_new(struct decree_register_key key, uint64_t hash, uint64_t *kept_bytes);
void cell_free(struct cell *cell); /* NULL is fine */

bool cell_has_name(const struct cell *cell, struct decree_register_key key);

/* Returns true if the cell holds no state, so that it can be freed. */
bool cell_is_empty(const struct cell *cell);

/* Returns the version's entry, or NULL if there is none. Borrowed until the next cell_make() or
 * cell_compact(). */
struct cell_version *cell_find(const struct cell *cell, uint64_t version);
/* Works like cell_find(), but adds a missing entry. Returns NULL if memory runs out. The version
 * must not be compacted. */
struct cell_version *cell_make(struct cell *cell, uint64_t version);

/* Returns the first entry of this version or a later one, or NULL. It is borrowed as from
 * cell_find(). */
const struct cell_version *cell_from(const struct cell *cell, uint64_t version);

/* Returns the last entry below this version, or NULL. It is borrowed as from cell_find(). */
const struct cell_version *cell_below(const struct cell *cell, uint64_t version);

/* Returns the entry before this one, or NULL. It is borrowed as from cell_find(). */
static inline const struct cell_version *cell_before(const struct cell *cell,
                                                     const struct cell_version *version)
{
    return version == cell->versions + cell->start ? NULL : version - 1;
}

/* Returns the lowest version above `version` that has a vote, or 0 if there is none. Placeholder
 * votes ("blanks" in mark.h) do not count. */
uint64_t cell_next(const struct cell *cell, uint64_t version);

/* Returns the promise that holds for a version; for 0, the promise for every version. */
struct decree_ballot cell_promised(const struct cell *cell, uint64_t version);

/* Promises a ballot, unless a higher one is promised already. If `wide` is set, the promise is
 * for every version of the key, and otherwise only for `version`. */
void cell_promise(struct cell *cell, struct cell_version *version, bool wide,
                  struct decree_ballot ballot);
/* Votes for a value; takes a reference on it. */
void cell_vote(struct cell *cell, struct cell_version *version, struct decree_ballot ballot,
               struct decree_register_mark mark, struct decree_value *value);
/* Notes that the version's vote is for the chosen value. */
void cell_decide(struct cell *cell, struct cell_version *version);

/* Drops the versions below `first`, which must not be above cell->chosen. */
void cell_compact(struct cell *cell, uint64_t first);
/* Returns the version below which the key may be compacted, so that the last `keep` versions up
 * to cell->chosen stay. If `keep` is 0, all versions stay, and it returns cell->first. An entry
 * with only a promise or a blank does not count as a version. */
uint64_t cell_keep_from(const struct cell *cell, uint64_t keep);

#endif
