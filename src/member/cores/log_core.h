/* SPDX-License-Identifier: MIT */
/* log_core.h -- wraps the Paxos core of the log, and tracks this member's unfinished proposals
 * and reads.
 *
 * Open proposals are in a ring, indexed by their sequence numbers. The core numbers them without
 * gaps, and limits how many are undecided, so undecided proposals never collide. But a proposal
 * keeps its place until its decision is delivered. A new proposal that needs such a place is
 * refused as FULL.
 *
 * Open reads are in a table with a list of free places. The core knows a read by the index of
 * its place.
 *
 * The ring and the table are each allocated when they are first needed.
 */
#ifndef DECREE_MEMBER_LOG_CORE_H
#define DECREE_MEMBER_LOG_CORE_H

#include <decree/node.h>

#include "pages.h"
#include "part.h"

#define NO_PLACE UINT32_MAX

struct waiter {        /* an open proposal or read */
    decree_done *done; /* NULL: the place is free */
    void *argument;
    uint64_t sequence;  /* proposals only */
    uint32_t size;      /* the size of the command; proposals only */
    uint32_t next_free; /* reads only */
};

/* The lsns in this struct count only the records of the Paxos core, and not all records of the
 * journal; see lsn_map.h. */
struct log_core {
    const struct view *view;
    const struct pages *pages; /* the allocator for the tables; may be NULL */
    struct decree_paxos *paxos;
    /* The limit for the memory of votes, or 0 for no limit; see log_core_has_room(). */
    uint64_t vote_bytes_max;
    uint64_t wake_at_ns;
    decree_lsn persisted;   /* the lsn that was reported to the core as durable */
    decree_lsn sync_asked;  /* the journal was asked to sync up to this lsn */
    decree_lsn sync_wanted; /* The member waits for the record with this lsn to be durable. */
    bool stepped;           /* The core has handled an event since its effects were last taken. */
    /* A request was refused, and the core has accepted no event since. */
    bool full_reported;

    /* The open proposals, in a ring of proposals_max entries. That size is a power of two. */
    struct waiter *proposals;
    uint32_t proposals_max, proposals_open;
    uint64_t proposal_bytes; /* the size of the open proposals */
    struct waiter *reads;    /* the open reads, in a table of reads_max entries */
    uint32_t reads_max, reads_open, reads_free;
    /* Entries from this index on were never used, so they are not in the free list. */
    uint32_t reads_used;
    uint64_t proposals_made, reads_made;
};

/* Opens the Paxos core. Errors: as decree_paxos_open(). Call log_core_close() after an error
 * too. */
[[nodiscard]] int log_core_open(struct log_core *log, const struct decree_config *config,
                                bool is_guest);
void log_core_close(struct log_core *log);

/* Frees the tables that are empty, to save memory while the member is idle; see paxos/rest.h. */
void log_core_rest(struct log_core *log);

/* Passes an event to the core, with the present time. Errors: as decree_paxos_step(). */
[[nodiscard]] static inline int log_core_step(struct log_core *log, struct decree_event *event)
{
    int error;

    assert(!log->view->is_busy);
    event->now_ns = log->view->now_ns;
    error = decree_paxos_step(log->paxos, event);
    if (error == 0) {
        log->stepped = true;
        log->full_reported = false;
    }
    return error;
}

/* log_core_step_surely() passes the core an event that cannot fail. log_core_take_over() passes it
 * a LEARN or an ADOPT event, and returns false if the core has no room now. */
void log_core_step_surely(struct log_core *log, struct decree_event *event);
bool log_core_take_over(struct log_core *log, enum decree_event_type type,
                        const struct decree_pvalue *pvalues, uint32_t count);

/* Returns true if the commands that this member has voted for, but not yet applied, take more than
 * vote_bytes_max. */
bool log_core_is_full(const struct log_core *log);

/* Returns false if the message must be dropped, to limit the memory of the votes for slots that
 * are not applied yet.
 *
 * That memory can grow in two ways. A member that is behind keeps each new vote until it has
 * caught up. A leader keeps other members' proposals until they are decided, and those members
 * may have more memory than it has.
 *
 * Dropping is safe, because any message may be lost. Messages for the next slot and for gaps are
 * never dropped, so the log still advances and frees the memory.
 */
bool log_core_has_room(const struct log_core *log, const struct decree_message *message);

/* log_core_propose() works like engine_propose(), with any event that proposes.
 * log_core_read() works like engine_read(). */
[[nodiscard]] int log_core_propose(struct log_core *log, struct decree_event *event,
                                   decree_done *done, void *argument);
[[nodiscard]] int log_core_read(struct log_core *log, decree_done *done, void *argument);

/* log_core_complete() calls the completion of a decided command, if it was proposed at this node
 * since its start. log_core_complete_read() calls that of the read with this id. */
void log_core_complete(struct log_core *log, const struct decree_pvalue *decision, int error,
                       void *result);
void log_core_complete_read(struct log_core *log, uint64_t name, int error, decree_slot slot);

/* log_core_lose_dropped() fails the proposals that the core has dropped because a loaded state
 * contains them. log_core_lose_all() fails all requests. The error is LOST. */
void log_core_lose_dropped(struct log_core *log);
void log_core_lose_all(struct log_core *log);

#endif
