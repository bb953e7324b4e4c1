/* SPDX-License-Identifier: MIT */
/* slab_sums.h -- checksums of the records in slabs.
 *
 * The checksum of a record is called its sum, and is computed when the record is written. The
 * sum of a slab adds up those of its records. The total of all slabs, without their waste, does
 * not depend on how the records are divided into slabs. So it is equal at all members. A slab in
 * a file has only the sum of its live records.
 *
 * For most records, the sum is the quick checksum (quick_checksum.h) of their bytes. A large
 * value is stored outside the table in a file (slab_file.h). For a record with such a value, the
 * sum is x ^ x >> 32, where x = (h ^ v) * 0x9e3779b97f4a7c15. Here v is the quick checksum of
 * the value, and h that of the rest of the record.
 */
#ifndef DECREE_KV_SLAB_SUMS_H
#define DECREE_KV_SLAB_SUMS_H

#include "store.h"

#define SLAB_ODD_FACTOR UINT64_C(0x9e3779b97f4a7c15)

/* Both return the checksum of a record. slab_apart_sum() is for one whose value is stored outside
 * its table, and slab_record_sum() is for any record. */
uint64_t slab_apart_sum(struct kv_bytes head, struct kv_bytes value);
uint64_t slab_record_sum(const uint8_t *bytes, size_t size, const struct record *record);

/* Works like slab_apart_sum(), for a caller that has the quick checksums of both parts. */
uint64_t slab_join_sums(uint64_t head_sum, uint64_t value_sum);

/* These are for a slab in memory. slab_sum_record() adds the new record between `offset` and
 * slab->used to the slab's sum, and returns the record's sum. slab_sum_records() sums all records,
 * which must be complete. */
uint64_t slab_sum_record(struct slab *slab, uint32_t offset, const struct record *record);
void slab_sum_records(struct slab *slab);

/* Adds the checksums of newly discarded records to slab->waste_sum, until *work_left (scrub.h) is
 * used up. Returns true if all are added. */
bool slab_sum_waste(struct slab *slab, uint64_t *work_left);

/* The progress of slab_walk_next(). It begins as all zero. */
struct slab_walk {
    uint32_t offset;
    uint64_t sum;
};

enum slab_step { SLAB_RECORD = 1, SLAB_WHOLE, SLAB_ROTTEN };

/* Reads the next record, even from damaged bytes. At the end of the slab, it returns whether the
 * slab is whole. The slab may grow between two calls. */
enum slab_step slab_walk_next(struct slab_walk *walk, const struct slab *slab,
                              struct record *ret_record);

/* Checks all records of a slab in memory against its sum, at once. */
bool slab_is_whole(const struct slab *slab);

#endif
