/* SPDX-License-Identifier: MIT */
/* member_memory.h -- the memory of a member: its limit, the budget that follows from it, and whether the
 * state still fits.
 *
 * A member whose state exceeds its part refuses the writes of its own clients before they are ordered. It
 * applies all that other members order, because replicas must not differ; its stores then continue in files
 * (spill_heap.h). Only if that fails too is the member in danger, and stops the writes of all members with
 * the alarm NOSPACE.
 */
#ifndef DECREE_SERVER_MEMBER_MEMORY_H
#define DECREE_SERVER_MEMBER_MEMORY_H

#include <stdbool.h>
#include <stddef.h>

#include "kv.h"
#include "logger.h"
#include "memory_budget.h"
#include "memory_limit.h"
#include "spill_heap.h"

struct member_memory {
    struct memory_limit limit;
    struct memory_budget budget;
    struct spill_heap *stores, *spools;
    const struct logger *logger;
    uint64_t other_bytes; /* of the state beside the store; the owner sets it */
    uint64_t state_bytes; /* as of the last member_memory_follow(), like the next two */
    bool is_full, is_in_danger;
};

/* Makes the C library and new threads take little memory if the limit is low. Call it before any thread
 * starts. */
void member_memory_prepare_process(const struct memory_limit *limit);

/* request_bytes_max: of a client; 0: the default. logger is borrowed until release. Errors: NOMEM. */
int member_memory_init(struct member_memory *memory, const struct memory_limit *limit,
                       size_t request_bytes_max, const char *data_dir, const struct logger *logger);
void member_memory_release(struct member_memory *memory); /* all zero is fine */

/* memory may be NULL. */
static inline bool member_memory_is_full(const struct member_memory *memory)
{
    return memory != NULL && memory->is_full;
}

/* Logs the limit, its source and the main parts. */
void member_memory_log(const struct member_memory *memory);

/* Compares the state with its part, and logs when it exceeds it, or fits again. */
void member_memory_follow(struct member_memory *memory, const struct kv_stats *stats);

#endif
