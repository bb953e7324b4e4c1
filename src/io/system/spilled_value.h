/* SPDX-License-Identifier: MIT */
/* spilled_value.h -- values whose bytes are in the files of a spill heap, for those that are kept for long and
 * seldom read. */
#ifndef DECREE_NODE_SPILLED_VALUE_H
#define DECREE_NODE_SPILLED_VALUE_H

#include <decree/paxos.h>

#include "spill_heap.h"

/* Returns a reference to a copy in a file, or to the value itself if there is no heap or no file can be made.
 * value may be NULL. The heap must outlive the copy. */
struct decree_value *spilled_value(struct spill_heap *heap, struct decree_value *value);

#endif
