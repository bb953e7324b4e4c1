/* SPDX-License-Identifier: MIT */
/* member_memory.h -- derives a member's memory budget from its limit, and checks whether the
 * state still fits.
 *
 * If the state exceeds its share of the budget, the member refuses the writes of its own clients
 * instead of proposing them. It must still apply the writes that other members propose, because
 * replicas must not differ. Its stores then overflow into files (spill_heap.h). If that is not
 * enough either, the member is "in danger", and raises the alarm NOSPACE, which stops the writes
 * of all members.
 */
#ifndef DECREE_SERVER_MEMBER_MEMORY_H
#define DECREE_SERVER_MEMBER_MEMORY_H

#include <stddef.h>

#include "kv.h"
#include "logger.h"
#include "memory_budget.h"
#include "memory_limit.h"
#include "spill_heap.h"

/* Makes the C library and new threads take little memory if the limit is low. Call it before the member
 * is opened. */
void member_memory_prepare_process(const struct memory_limit *limit);

/* Computes the member's memory budget. request_bytes_max limits a client's request, and 0 selects
 * the default. `logger` is borrowed until member_memory_release(). Errors: NOMEM. */
[[nodiscard]] int member_memory_init(struct member_memory *memory, const struct memory_limit *limit,
                                     size_t request_bytes_max, const char *data_dir,
                                     const struct logger *logger);
void member_memory_release(struct member_memory *memory); /* accepts a zeroed struct */

/* Logs the memory limit, where it comes from, and the main parts of the budget. */
void member_memory_log(const struct member_memory *memory);

/* Adopts and logs a new limit. Returns false, and changes nothing, if the buffers or the stores
 * are too large for that limit. The member must then be closed and opened again to keep within
 * it. */
bool member_memory_change_limit(struct member_memory *memory, const struct memory_limit *limit,
                                size_t request_bytes_max);

/* Compares the state with its share of the budget, and logs when the state outgrows it or fits
 * again. */
void member_memory_follow(struct member_memory *memory, const struct kv_stats *stats);

#endif
