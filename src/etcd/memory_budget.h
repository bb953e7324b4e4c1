/* SPDX-License-Identifier: MIT */
/* memory_budget.h -- divides a member's memory limit among its buffers and its state. It does no
 * I/O.
 *
 * Each buffer gets a part of the limit, up to a size beyond which more would not help. The state gets
 * the rest: the index of the store, leases, users, registers and the ordered log. Some parts count
 * twice, because a buffer that grows by doubling may be half empty.
 *
 * No command's result depends on these numbers, so members may have different limits.
 */
#ifndef DECREE_ETCD_MEMORY_BUDGET_H
#define DECREE_ETCD_MEMORY_BUDGET_H

#include <stdint.h>

#include "allocator.h"

/* A memory limit below this value is raised to it. */
#define MEMORY_LIMIT_BYTES_MIN (UINT64_C(64) << 20)

struct memory_supply {
    uint64_t limit_bytes;
    /* The limit of the address space, which mapped files use too. UINT64_MAX means none. */
    uint64_t address_bytes;
    /* The size of the threads' stacks, if the limit also counts their unused parts. */
    uint64_t stack_bytes;
    uint64_t message_bytes; /* the largest request of a client */
};

/* All amounts are bytes, except for `streams`. */
struct memory_budget {
    /* These amounts are for the store. */
    uint64_t state; /* Above this size of the state, writes are refused. */
    /* Above this size of mapped files, writes are refused too. UINT64_MAX means no bound. */
    uint64_t mapped;
    /* When the slabs in memory exceed this size, the store waits until some are written to
     * files. */
    uint64_t slabs;
    uint64_t jobs; /* the memory for the background jobs that work on slab files */
    /* This limits the file pages that stay mapped. The kernel can free them. */
    uint64_t cached;
    /* When all stores together have allocated this much, further memory comes from mapped files. */
    uint64_t heap;
    /* These amounts are for the node. */
    /* This limits the undecided proposals. Four times as much may wait for the journal. */
    uint64_t proposals;
    uint64_t votes; /* votes for slots that are not applied yet */
    uint64_t log;   /* decided values that are kept for peers */
    uint64_t link;  /* messages that wait for one peer */
    /* These amounts are for clients. */
    uint64_t requests;                    /* requests that have arrived, and are not answered */
    uint64_t answers, connection_answers; /* unsent answers: in all, and of one connection */
    uint64_t stream_answers;              /* unsent answers of one stream */
    /* The largest answer that is buffered whole. This limit holds even if a compaction has to wait
     * until the client has read the answer. */
    uint64_t whole_answer;
    uint64_t whole_event; /* A watch response above this size moves to a spool (spool.h). */
    uint64_t watches;     /* the watches themselves, without their events */
    uint32_t streams;     /* the number of open calls */
    /* This limits the answers that wait for their clients, and the ranges being sorted. Beyond it
     * they use files. */
    uint64_t spools;
    /* This limits the message that is read from a large JSON body. One is read at a time. */
    uint64_t json;
};

struct memory_budget memory_budget_divide(struct memory_supply supply);

/* Adapts the budget to a new memory limit. The buffers keep their sizes, and only the state's
 * share changes. If the buffers are larger than the new limit would make them, the excess is
 * taken from the state. Returns false, and changes nothing, if that would take more than a
 * quarter of the state's share. */
bool memory_budget_change(struct memory_budget *budget, struct memory_supply supply);

/* Returns the most memory that the parts take together, with the program itself and the stacks. */
uint64_t memory_budget_sum(const struct memory_budget *budget, struct memory_supply supply);

struct logger;
struct spill_heap;

/* A member's memory limit, budget and present use. member_memory.h keeps it up to date. */
struct member_memory {
    struct {
        uint64_t bytes, address_bytes;
        const char *source; /* one word that says where the limit comes from, for logs and labels */
    } limit;
    struct memory_budget budget;
    struct spill_heap *stores, *spools;
    /* An allocator that takes its blocks from `spools`. It may fail. */
    struct allocator spool_heap;
    const struct logger *logger;
    /* The memory that the ordered log and the registers use. The server updates it. */
    uint64_t other_bytes;
    /* member_memory_follow() updates state_bytes, is_full and is_in_danger. */
    uint64_t state_bytes;
    bool is_full, is_in_danger;
};

/* Returns true if the member must refuse writes for lack of memory. `memory` may be NULL. */
static inline bool member_memory_is_full(const struct member_memory *memory)
{
    return memory != NULL && memory->is_full;
}

#endif
