/* SPDX-License-Identifier: MIT */
/* write_cost.h -- estimates what a command costs the members.
 *
 * The unit is the time that the members need for one byte of a value. So a write's cost is its size,
 * plus the cost of its work.
 */
#ifndef DECREE_ETCD_WRITE_COST_H
#define DECREE_ETCD_WRITE_COST_H

#include "kv.h"

/* Returns the cost of a command's operations, and of the keys that its compares and ranges would
 * read in this store. Of a txn's branches, the more costly one counts. */
uint64_t write_cost_of_work(const struct kv *kv, const struct command *command);

/* Returns a rough cost of the work for a command that was applied. Each member sums these costs, to
 * tell whether the log is busy. */
uint64_t write_cost_of_result(const struct kv_result *result);

#endif
