/* SPDX-License-Identifier: MIT */
/* kv_repair.h -- finds the damaged slabs of a store, and replaces their records with those of other stores.
 *
 *     damaged store                                     any other store
 *     kv_damage_next -> kv_repairer_new -> its range -> kv_repair_give
 *     kv_repairer_add ... <----------------------------
 *     kv_repairer_finish
 *
 * Each read checks its record (slab_file.h). The effect of damage depends on where it is:
 *
 *     in a value   A reader gets the damaged bytes, and kv_damaged_reads() rises. So code that passes values
 *                  on must compare that number before and after it reads them. A command whose effect
 *                  depends on the value returns KV_DAMAGED. A comparison for equality still works, because
 *                  the record's size and sum decide it.
 *     in a table   If the start finds the damage, the store stays incomplete: its index lacks keys, nobody
 *                  may read it, and each command returns KV_DAMAGED. If the scrub finds the damage later, it
 *                  reports corruption. Any other reader reports SLAB_TABLE_NEEDED, which ends the process.
 *
 * A read error of the disk has the same effects as damage, but its errno is recorded (slab_read.h).
 * kv_retry_files() tries such reads again, and the damage ends if they succeed.
 *
 * A command that returns KV_DAMAGED has changed nothing. It and all later commands must wait, and be applied
 * in order after the repair.
 *
 * The other stores need not be trusted, equal to this one, or intact, because the repaired slab must match
 * its own sum. A store without replicas can only drop the damaged records, and continue with kv_doubts.h.
 */
#ifndef DECREE_KV_KV_REPAIR_H
#define DECREE_KV_KV_REPAIR_H

#include "byte_buffer.h"
#include "kv.h"
#include "revision.h"

/* If a lost record brings back an older version of a key, that version's lease may have ended
 * already. The lease is then granted again for this long. */
#define KV_REVIVED_LEASE_SECONDS 1

struct revision_range {
    struct revision first, last; /* both are inclusive */
};

struct kv_damage {
    uint32_t slab;
    uint64_t file; /* the number of the file */
    struct revision_range range;
    int read_error;      /* an errno; 0: a checksum is wrong */
    uint64_t file_bytes; /* the size that the file should have */
};

/* Returns how often a reader may have got a damaged value, from this store or from another one in
 * its folder. */
uint64_t kv_damaged_reads(const struct kv *kv);

/* Returns true if the cause of the last damaged read, or of an incomplete store, is a read error
 * and not a wrong checksum. */
bool kv_is_unreadable(const struct kv *kv);

/* Returns false until all tables are whole, and kv_tidy() has put their keys into the index. */
bool kv_is_complete(const struct kv *kv);

/* Finds the first damaged slab whose number is at least `from`. Is quick if there is none. */
bool kv_damage_next(const struct kv *kv, uint32_t from, struct kv_damage *ret_damage);

/* Appends the undamaged records of the range to `out` (kv_record.h), for another member's repair.
 * It stops when `out` has bytes_max or more, and moves range->first behind them. Returns true if
 * there may be more. The range is untrusted. */
bool kv_repair_give(const struct kv *kv, struct revision_range *range, size_t bytes_max,
                    struct byte_buffer *out);

enum kv_repair_result {
    KV_REPAIRED = 1, /* the slab is repaired, or needs no repair now */
    KV_REPAIR_LACKS, /* records are missing; another store may have them */
    KV_REPAIR_WAITS  /* readers pin the store; call again */
};

/* A repairer collects records from other stores, to repair one damaged slab. It only collects, so
 * the store may change or be replaced meanwhile. kv_repairer_new() returns NULL when out of
 * memory. */
struct kv_repairer;
struct kv_repairer *kv_repairer_new(const struct kv_damage *damage);
void kv_repairer_free(struct kv_repairer *repairer); /* NULL is fine */

/* Announces that the next bytes come from another store. Call it before each store but the
 * first. */
void kv_repairer_next_sender(struct kv_repairer *repairer);

/* Takes the bytes of kv_repair_give(), in portions of any size. They are untrusted. Returns false
 * if there is no room. */
bool kv_repairer_add(struct kv_repairer *repairer, const uint8_t *data, size_t size);

/* Replaces the damaged slab, if the collected records suffice. Call this between commands. After
 * KV_REPAIRED, bytes borrowed from the store are invalid. */
enum kv_repair_result kv_repairer_finish(struct kv_repairer *repairer, struct kv *kv);

struct kv_loss { /* consecutive lost records of one slab */
    uint64_t file;
    uint32_t count;
    int64_t first, last; /* their revisions lie between these */
    /* The key of a single lost record, as it reads now. It is empty if it cannot be read. */
    struct kv_bytes key;
};

/* Makes an incomplete store complete, by dropping the damaged records of each slab whose table
 * is damaged. Returns the number of dropped records. The key of such a record falls back to its
 * previous record. The history is then compacted, because gaps in it would mislead watches, and
 * would make snapshots fail.
 *
 * A read error does not count as damage here. If the disk cannot read a part of these slabs, the
 * store stays incomplete.
 */
uint64_t kv_give_up_damage(struct kv *kv, void (*report)(void *context, const struct kv_loss *loss),
                           void *context);

#endif
