/* SPDX-License-Identifier: MIT */
/* slab_sums.h -- checksums of the records in slabs.
 *
 * Each slab has the sum of its records' checksums, from the moment when they were written. A sum does not depend
 * on how records are spread over slabs. So the sums of all slabs, less their waste, are equal at all members.
 */
#ifndef DECREE_KV_SLAB_SUMS_H
#define DECREE_KV_SLAB_SUMS_H

#include "store.h"

/* The bytes from this offset to `used` are one new record; or any number of whole ones. */
void slab_sum_record(struct slab *slab, uint32_t offset);
void slab_sum_records(struct slab *slab);

/* Adds records that have become waste to waste_sum, until the work (scrub.h) is used up. Returns true if all
 * are added. */
bool slab_sum_waste(struct slab *slab, uint64_t *work_left);

struct slab_walk { /* all zero: at the beginning of a slab */
    uint32_t offset;
    uint64_t sum;
};

enum slab_step { SLAB_RECORD = 1, SLAB_WHOLE, SLAB_ROTTEN };

/* Reads the next record, whatever has happened to the bytes; or judges the slab, at its end. The slab may grow
 * between two calls. */
enum slab_step slab_walk_next(struct slab_walk *walk, const struct slab *slab,
                              struct record *ret_record);

/* The same at once, for all of it. */
bool slab_is_whole(const struct slab *slab);

#endif
