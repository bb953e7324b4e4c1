/* SPDX-License-Identifier: MIT */
/* write_cost.h -- estimates what a command costs the members, before it is proposed.
 *
 * The unit is the time that the members need for one byte of a value. So a write's cost is its size,
 * plus the cost of its work.
 */
#ifndef DECREE_ETCD_WRITE_COST_H
#define DECREE_ETCD_WRITE_COST_H

#include "kv.h"

/* One operation takes about as long as this many bytes of a value. */
#define WRITE_COST_OF_OPERATION 512u

/* Returns the cost of a command's operations, and of the keys that its compares and ranges would
 * read in this store. Of a txn's branches, the more costly one counts. */
uint64_t write_cost_of_work(const struct kv *kv, const struct command *command);

#endif
