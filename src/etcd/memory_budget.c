/* SPDX-License-Identifier: MIT */
/* memory_budget.c -- divides a member's memory limit among its buffers and its state; see
 * memory_budget.h. */
#include "memory_budget.h"

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
/* This much memory is reserved for the tables of the Paxos cores, the journal's buffers, a state
 * transfer, and TLS. */
#define PROGRAM_BYTES (16 * MIB)
/* This much address space is reserved for code, and for the mappings of the C library. */
#define LIBRARY_BYTES (48 * MIB)
#define SHARED_BYTES_MIN (32 * MIB)
#define STREAM_BYTES 1280u
/* The limit for open calls is never below this, because one connection alone may open this many
 * streams. */
#define STREAMS_MIN 8192u
#define STREAMS_MAX 262144u
/* The budget for votes is this many times the budget for proposals. It mirrors
 * OUTBOX_WAITING_FACTOR, by which the Paxos core limits the bytes that wait for the journal. */
#define JOURNAL_FACTOR 4u
/* The budget has room for this many large answers that are built at the same time. */
#define WHOLE_ANSWERS 4u

static uint64_t budget_between(uint64_t bytes, uint64_t least, uint64_t most)
{
    bytes = bytes < most ? bytes : most;
    return bytes > least ? bytes : least;
}

/* Returns the amount of memory to divide. It is at most half of the address space, because mapped
 * files need the other half. */
static uint64_t budget_limit(struct memory_supply supply)
{
    return budget_between(supply.limit_bytes, MEMORY_LIMIT_BYTES_MIN, supply.address_bytes / 2);
}

static void budget_for_node(struct memory_budget *budget, uint64_t shared)
{
    budget->proposals = budget_between(shared / 64, 0, 64 * MIB);
    budget->votes = JOURNAL_FACTOR * budget->proposals;
    budget->log = budget_between(shared / 64, 0, 16 * MIB);
    budget->link = budget_between(shared / 16, 0, 64 * MIB);
}

static void budget_for_clients(struct memory_budget *budget, uint64_t shared, uint64_t message)
{
    budget->requests = budget_between(shared / 10, 2 * message, 512 * MIB);
    budget->json = budget_between(shared / 32, 2 * message, 64 * MIB);
    budget->answers = budget_between(shared / 32, 0, 1024 * MIB);
    budget->connection_answers = budget_between(shared / 128, 0, 16 * MIB);
    budget->stream_answers = budget_between(shared / 2048, 32 * KIB, MIB);
    budget->whole_answer = budget_between(shared / 256, 0, 64 * MIB);
    budget->whole_event = budget_between(shared / 1024, 256 * KIB, 16 * MIB);
    budget->streams = (uint32_t)budget_between(shared / 10 / STREAM_BYTES, STREAMS_MIN,
                                               STREAMS_MAX);
    budget->watches = shared / 10;
    budget->spools = budget_between(shared / 32, 0, 1024 * MIB);
}

/* Returns the memory that all buffers take together. The votes, the queues of the links and the
 * journal's queue mostly point to the same values, so those values are counted only once. */
static uint64_t budget_of_buffers(const struct memory_budget *budget)
{
    return budget->slabs + budget->jobs + budget->proposals + budget->votes + budget->log +
           budget->link + budget->requests +
           2 * (budget->answers + WHOLE_ANSWERS * budget->whole_answer) + budget->spools;
}

struct memory_budget memory_budget_divide(struct memory_supply supply)
{
    uint64_t limit = budget_limit(supply), fixed = PROGRAM_BYTES + supply.stack_bytes;
    uint64_t shared = limit > fixed + SHARED_BYTES_MIN ? limit - fixed : SHARED_BYTES_MIN, taken;
    struct memory_budget budget = {.slabs = shared / 8,
                                   .jobs = budget_between(shared / 32, 0, 256 * MIB),
                                   .cached = budget_between(shared / 8, 16 * MIB, 64 * MIB),
                                   .mapped = UINT64_MAX};

    budget_for_node(&budget, shared);
    budget_for_clients(&budget, shared, supply.message_bytes);
    /* A tenth is left for fragmentation of the heap, for connections and their watches, for the
     * kernel, and for budget.json, which is taken only for moments. */
    taken = budget_of_buffers(&budget) + shared / 10;
    budget.state = taken < shared - shared / 8 ? shared - taken : shared / 8;
    budget.heap = budget.state + budget.slabs;
    if (supply.address_bytes != UINT64_MAX)
        budget.mapped = supply.address_bytes > limit + LIBRARY_BYTES
                            ? supply.address_bytes - limit - LIBRARY_BYTES
                            : 0;
    return budget;
}

bool memory_budget_change(struct memory_budget *budget, struct memory_supply supply)
{
    struct memory_budget fresh = memory_budget_divide(supply);
    uint64_t kept = budget_of_buffers(budget), wanted = budget_of_buffers(&fresh);
    uint64_t excess = kept > wanted ? kept - wanted : 0;

    if (excess > fresh.state / 4)
        return false;
    budget->state = fresh.state - excess;
    budget->heap = budget->state + budget->slabs;
    budget->mapped = fresh.mapped;
    return true;
}

uint64_t memory_budget_sum(const struct memory_budget *budget, struct memory_supply supply)
{
    return PROGRAM_BYTES + supply.stack_bytes + budget_of_buffers(budget) + budget->state;
}
