/* SPDX-License-Identifier: MIT */
/* registers_core.h -- the state of a register core, shared by the files of register/.
 *
 *     registers.c           the entry points: step, take, and the way of each message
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
 *       copy_source.c       serves pages
 *       copy_stream.c       the bytes of pages
 *     catch_up.h            members fetch the versions that they have missed
 *       changes.c           the recent votes of this node
 *       catch_up_list.c     lists versions for a peer
 *       catch_up_fetch.c    gets the listed versions that this node lacks
 *
 * No files call each other in a circle. operation.c calls the files that are indented below it only
 * through the function pointers of struct operation_rules.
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
/* A member that repairs itself sets this flag in the field `next` of its requests. */
#define REGISTER_FOR_REPAIR 1u

/* A message with a larger version or round is invalid. */
#define REGISTER_VERSION_SANE_MAX (UINT64_MAX / 2)
#define REGISTER_ROUND_SANE_MAX (UINT64_MAX / 2)

/* The progress of a rewrite (rewrite.c). It is all zeros if none is under way. */
struct rewrite {
    struct cell *cell; /* the next cell to append, or NULL */
    /* This cell's records about the key as a whole are appended. Its versions come next. */
    bool begun;
    uint64_t chosen;  /* the latest chosen version when this cell was begun, or 0 */
    uint64_t first;   /* the first version that was not compacted when this cell was begun */
    uint64_t last;    /* the highest version with an entry when this cell was begun, or 0 */
    uint64_t version; /* the next version of this cell to append */
};

struct decree_registers {
    struct register_outbox outbox;
    struct register_acceptor acceptor;
    struct hash_table cells;  /* by key */
    struct cell *newest_cell; /* the list of all cells; NULL: none */
    uint64_t kept_bytes;      /* estimates the memory of all cells */
    struct hash_table rounds; /* the rounds under way, by number */
    struct timer_heap timers;
    struct prng prng;
    uint64_t hash_seed;
    uint64_t retry_after_ns;
    /* The mean duration of recent rounds that had to wait for the disks of a quorum. */
    uint64_t trip_ns;
    uint32_t requests_max, value_bytes_max;

    struct rewrite rewrite;
    uint64_t rewritten; /* the last record that the latest slice of a rewrite has appended */
    uint64_t now_ns;
    bool started;
    /* `incarnation` is the number of this start of the node. `boot` is the number of the journal
     * record that stores it. */
    uint64_t incarnation, boot;
    /* The journal record with this start's incarnation is durable, so Paxos rounds may begin. */
    bool speaks;
    uint64_t round_serial; /* the serial number of the last round */
    /* Each incarnation has a limited range of request numbers. This counts the extra incarnations
     * that the node has recorded since its start, to extend that range (register_numbers.h). */
    uint64_t incarnations_added;
    /* New ballots carry these random bits instead of the incarnation, unless they are 0. */
    uint64_t ballot_mask;
    uint64_t sequence; /* the sequence number in the last operation's mark (mark.h) */
    /* The number of unanswered requests, plus the operations without a request: those of copies and
     * of the catch-up, and appends that go on after their deadline. */
    uint32_t open;
    uint32_t announce_timers; /* the number of keys whose announce_timer is set */
    bool runs_allowed;        /* This node proposes several versions in one proposal (run.h). */
    struct decree_value *no_value; /* an empty value, for votes such as deletions */
    uint64_t losses;               /* counts the versions that were found to be lost */
    /* This estimates how many keys were left with only a promise and no vote since floor_sweep()
     * last searched for such keys to free them (floor.h). A high count starts the next search. */
    uint64_t floor_counted;
    struct changes changes;
    struct catch_up catch_up;

    uint64_t era;
    /* The voters and quorums from before the present change of voters. The struct's other fields
     * are unused. When no change is under way it is all zeros, so that any set counts as a
     * quorum of the old voters. */
    struct membership before;
    /* This node ignores members' requests whose era is below `fence`. The era rises with each
     * change of voters. fence_recorded is the latest value of `fence` that is in the journal. */
    uint64_t fence, fence_recorded;
    uint64_t incarnation_min; /* the lowest incarnation that this start may take */
    uint64_t salvaged;        /* the last record that was salvaged from a damaged journal, or 0 */
    struct copy move, repair;
    struct copy_source move_sources[DECREE_MEMBERS_MAX]; /* indexed by the member that copies */
    struct copy_source repair_sources[DECREE_MEMBERS_MAX];
};

static inline bool registers_is_member(const struct decree_registers *registers)
{
    return registers->outbox.members.self < registers->outbox.members.count;
}

/* Returns a number above all that this node has used, also in earlier starts. */
static inline uint64_t registers_new_number(struct decree_registers *registers)
{
    return (registers->incarnation << NUMBER_SERIAL_BITS) + ++registers->round_serial;
}

/* Returns the cell of a key, or NULL. */
struct cell *registers_find_cell(const struct decree_registers *registers,
                                 struct decree_register_key key);
/* Returns the cell of a key, and adds it if it is missing. Returns NULL if memory runs out. */
struct cell *registers_cell(struct decree_registers *registers, struct decree_register_key key);
/* Frees the cell if it is empty. */
void registers_tidy_cell(struct decree_registers *registers, struct cell *cell);
/* Moves a cursor to a cell, or to NULL. A cell is not freed while a cursor is at it. */
void registers_move_cursor(struct decree_registers *registers, struct cell **cursor,
                           struct cell *cell);

/* Restores a record from the journal at a start. Errors: NOMEM, CORRUPT. */
[[nodiscard]] int registers_restore_record(struct decree_registers *registers,
                                           const struct register_record *record);

/* These append a record, and return false if memory runs out. */
bool registers_append(struct decree_registers *registers, const struct register_record *record);
bool registers_append_fence(struct decree_registers *registers);
/* Makes this node ignore members' requests from eras below `era`. A new era begins when the voters
 * change, or when a member that has lost records is readmitted. The limit is also recorded in the
 * journal, unless that is done already. Returns false if memory runs out. */
bool registers_raise_fence(struct decree_registers *registers, uint64_t era);

/* Returns false if this node must not answer the request. There are three such cases. A member
 * has sent the request in an earlier era. Or this node is not a member. Or this node may have
 * lost records, and the request is not part of a repair. */
bool registers_may_answer(const struct decree_registers *registers,
                          const struct decree_register_message *request);

/* Begins a step that has no event. */
void registers_begin_step(struct decree_registers *registers, uint64_t now_ns);
/* Ends a step: delivers this node's messages to itself, and continues the copies. */
void registers_end_step(struct decree_registers *registers);
/* Asks for a sync of the records that were rescued from a damaged journal and appended to the new
 * one. Call it when the owner takes the output. */
void registers_sync_salvaged(struct decree_registers *registers);

/* Appends a record with the core's incarnation. Returns its number, or 0 if memory runs out. */
uint64_t registers_append_boot(struct decree_registers *registers);

/* rewrite_begin() begins to append the state of all keys to the journal again, and rewrite_some()
 * appends a slice of these records. Both are in rewrite.c. */
[[nodiscard]] int rewrite_begin(struct decree_registers *registers);
void rewrite_some(struct decree_registers *registers);

#endif
