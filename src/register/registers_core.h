/* SPDX-License-Identifier: MIT */
/* registers_core.h -- the state of a register core, shared by the files of register/.
 *
 *     registers.c           the border: step, take, and the way of each message
 *     register_acceptor.c   the acceptor: promises, votes, decisions, compaction
 *       floor.c             one promise in the place of many for absent keys
 *     operation.c           the proposer's operations: order, deadlines, answers
 *       append.c            set, compare-and-set and delete: the next version
 *       set_version.c       set of a given version
 *       lookup.c            get and history
 *       forget.c            compaction
 *       resolve.c           for a copy: the outcome of an undecided vote
 *     round.c               one question to all members, repeated until a quorum has answered
 *       run.c               consecutive versions in one round, and why that is safe
 *     registers_core.c      the table of cells, and the fence
 *     cell.c                the state of one key
 *     register_outbox.c     records, messages and answers on their way out
 *     register_record.c     the bytes of a record
 *     rewrite.c             the records that the journal needs after a cut
 *     register_members.c    configurations and doubt
 *     register_numbers.c    no number or ballot is used twice
 *     copy.c                the copy of all keys, for a move or a repair, and why it is safe
 *       copy_pull.c         asks for pages and adopts them
 *       copy_source.c       serves pages
 *       copy_stream.c       the bytes of pages
 *     catch_up.h            members fetch the versions that they have missed
 *       changes.c           the recent votes of this node
 *       catch_up_list.c     lists versions for a peer
 *       catch_up_fetch.c    gets the listed versions that this node lacks
 *
 * No files call each other in a circle. operation.c reaches the files of its kinds only through their rules.
 */
#ifndef DECREE_REGISTER_REGISTERS_CORE_H
#define DECREE_REGISTER_REGISTERS_CORE_H

#include "catch_up.h"
#include "cell.h"
#include "copy.h"
#include "copy_source.h"
#include "hash_table.h"
#include "mark.h"
#include "prng.h"
#include "register_acceptor.h"
#include "register_numbers.h"
#include "register_outbox.h"
#include "timer_heap.h"

#define NUMBER_SERIAL_BITS 40u
#define REGISTER_FOR_REPAIR 1u /* in the field next of a request */

/* Larger numbers in a message are never true. */
#define REGISTER_VERSION_SANE_MAX (UINT64_MAX / 2)
#define REGISTER_ROUND_SANE_MAX (UINT64_MAX / 2)

struct rewrite {       /* see rewrite.c; all zero: none is under way */
    struct cell *cell; /* the next to append; NULL: none */
    bool begun;        /* of this cell, all but the versions is appended, and ... */
    uint64_t chosen;   /* ... this version, which was the latest chosen one; 0: none; and ... */
    uint64_t first;    /* ... that the versions below this one are compacted */
    uint64_t version;  /* of this cell: the next version to append */
};

struct decree_registers {
    struct register_outbox outbox;
    struct register_acceptor acceptor;
    struct hash_table cells;  /* by key */
    struct cell *newest_cell; /* the list of all cells; NULL: none */
    uint64_t kept_bytes;      /* see cell.h */
    struct hash_table rounds; /* under way, by number */
    struct timer_heap timers;
    struct prng prng;
    uint64_t hash_seed;
    uint64_t retry_after_ns;
    uint64_t trip_ns; /* the mean time of recent rounds in which a quorum has synced */
    uint32_t requests_max, value_bytes_max;

    struct rewrite rewrite;
    uint64_t rewritten; /* the last record of the last slice */
    uint64_t now_ns;
    bool started;
    uint64_t incarnation, boot;    /* boot: the record of the incarnation */
    bool speaks;                   /* that record is durable, so rounds may begin */
    uint64_t round_serial;         /* of the last round */
    uint64_t incarnations_added;   /* for further rounds; see register_numbers.h */
    uint64_t ballot_mask;          /* likewise */
    uint64_t sequence;             /* of the last mark */
    uint32_t open;                 /* requests without an answer, and resolutions */
    uint32_t announce_timers;      /* that are set */
    bool runs_allowed;             /* all members know runs */
    bool upgraded;                 /* all members know the kinds of marks */
    struct decree_value *no_value; /* empty, for votes of such kinds */
    uint64_t losses;               /* see register_acceptor.h */
    uint64_t floor_counted;        /* cells, since the last sweep; see floor.h */
    struct changes changes;
    struct catch_up catch_up;

    uint64_t era;
    struct membership
        before; /* only voters and quorums; all zero, so any set is a quorum: settled */
    uint64_t fence, fence_recorded; /* members' requests of lower eras are ignored */
    uint64_t incarnation_min;       /* of this run */
    uint64_t salvaged;              /* the last record of the salvaged state; 0: not appended yet */
    struct copy move, repair;
    struct copy_source move_sources[DECREE_MEMBERS_MAX]; /* by the index of the asker */
    struct copy_source repair_sources[DECREE_MEMBERS_MAX];
};

static inline bool registers_is_member(const struct decree_registers *registers)
{
    return registers->outbox.members.self < registers->outbox.members.count;
}

/* Returns a number above all that this node has used, in any run. */
static inline uint64_t registers_new_number(struct decree_registers *registers)
{
    return (registers->incarnation << NUMBER_SERIAL_BITS) + ++registers->round_serial;
}

/* Returns the cell of a key, or NULL. */
struct cell *registers_find_cell(const struct decree_registers *registers,
                                 struct decree_register_key key);
/* The same, but adds a missing one; NULL if memory runs out. */
struct cell *registers_cell(struct decree_registers *registers, struct decree_register_key key);
/* Frees the cell if it is empty. */
void registers_tidy_cell(struct decree_registers *registers, struct cell *cell);
/* Moves a cursor to a cell, or to NULL. A cell is not freed while a cursor is at it. */
void registers_move_cursor(struct decree_registers *registers, struct cell **cursor,
                           struct cell *cell);

/* Restores a record of an earlier run. Errors: NOMEM, CORRUPT. */
int registers_restore_record(struct decree_registers *registers,
                             const struct register_record *record);

/* These append a record, and return false if memory runs out. */
bool registers_append(struct decree_registers *registers, const struct register_record *record);
bool registers_append_fence(struct decree_registers *registers);
/* Raises the fence to at least this era, and appends a record of it unless there is one. Returns false
 * if memory runs out. */
bool registers_raise_fence(struct decree_registers *registers, uint64_t era);

/* Returns false if the fence, doubt or a missing membership forbids an answer to a request. */
bool registers_may_answer(const struct decree_registers *registers,
                          const struct decree_register_message *request);

/* The beginning of a step that is no event. */
void registers_begin_step(struct decree_registers *registers, uint64_t now_ns);
/* The end of a step: delivers this node's messages to itself, and goes on with copies. */
void registers_end_step(struct decree_registers *registers);
/* At a take: asks for a sync of the salvaged records that were appended. */
void registers_sync_salvaged(struct decree_registers *registers);

/* The core's own incarnation as a record. Returns its number, or 0 if memory runs out. */
uint64_t registers_append_boot(struct decree_registers *registers);

/* rewrite.c: begins; appends a slice of records. */
int rewrite_begin(struct decree_registers *registers);
void rewrite_some(struct decree_registers *registers);

#endif
