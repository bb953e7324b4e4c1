/* SPDX-License-Identifier: MIT */
/* image_load_inside.h -- the loader's state, and what its files have for each other. Only they
 * include it.
 *
 *     image_load.c             from bytes in any portions to whole chunks
 *       image_load_list.c      of a list: files, and the slabs in them
 *       image_load_leaves.c    the index, from left to right
 *         image_load_records.c slabs, and what of their records the index needs
 *           image_load_damage.c  values that the writer has not checked
 *
 * Functions that return a text say what is wrong with the image; NULL: nothing.
 */
#ifndef DECREE_KV_IMAGE_LOAD_INSIDE_H
#define DECREE_KV_IMAGE_LOAD_INSIDE_H

#include "byte_buffer.h"
#include "image.h"
#include "image_format.h"
#include "kv_inside.h"
#include "prng.h"

struct image_leased { /* a slab's records that belong to a lease */
    uint32_t *offsets;
    uint32_t count, capacity;
};

struct image_damage {          /* see DAMAGE in image.h */
    bool is_allowed;           /* The version of the image allows damaged values. */
    struct kv *const *present; /* may be NULL */
    struct byte_buffer sums;   /* the entries for the slab that is being filled */
    struct lost_value *lost;   /* in that slab */
    size_t lost_count, lost_capacity;
};

struct image_records {
    struct image_damage damage;
    struct kv *kv;
    uint8_t *bytes; /* of the slab that is being filled; NULL: none is */
    uint32_t size, filled;
    uint32_t read, count; /* bytes and records that were checked */
    int64_t first_revision;
    struct revision last;
    struct image_leased *leased; /* for each slab */
    uint32_t leased_capacity;
    uint64_t leased_count;
    /* These are sums of a hash over all records, and over all revisions in the index. They are
     * equal if both sets are the same. The hash has a seed, so nobody can forge equal sums. */
    uint64_t record_sum, index_sum;
    bool no_memory;
};

struct image_index {
    struct kv *kv;
    struct image_records *records;
    bool has_begun;
    uint64_t revisions_left; /* records that no key has claimed yet */
    struct leaf *leaf;       /* the last leaf, until its keys have all their revisions; else NULL */
    unsigned at;             /* the next key that lacks revisions */
    uint64_t key_count;
};

struct image_files { /* of a list */
    struct kv *kv;
    struct slab_file **all;
    size_t count, capacity;
    struct revision last;
    bool no_memory; /* or another error that is no damage; see slab_folder_claim() */
};

/* ---- image_load_list.c ---- */

const char *image_files_add(struct image_files *files, const uint8_t *data, size_t size);

/* Call this when the list is complete. It checks the tables, and builds the index up to the first
 * damaged one. */
void image_files_finish(struct image_files *files);

/* ---- image_load_records.c ---- */

void image_records_release(struct image_records *records);
const char *image_records_begin_slab(struct image_records *records, const uint8_t *data,
                                     size_t size);

/* Returns true if a slab is being filled, and lacks at least so many bytes. */
static inline bool image_records_lack(const struct image_records *records, size_t size)
{
    return records->bytes != NULL && size <= records->size - records->filled;
}

/* Takes in `size` more bytes of the slab, whose checksum is right. */
const char *image_records_add(struct image_records *records, size_t size);

/* Notes that the index has the revision. Returns false if no record can be there. */
bool image_records_claim(struct image_records *records, uint64_t mark);

/* Returns true if a record that belongs to a lease begins at this position. */
bool image_records_is_leased(const struct image_records *records, uint64_t position);

static inline uint64_t image_records_hash(const struct kv *kv, uint64_t mark)
{
    struct prng prng = {mark ^ kv->leases.seed};

    return prng_next(&prng);
}

/* ---- image_load_damage.c ---- */

/* Call this when the records of a slab have come. It compares them with damage->sums, replaces the
 * damaged values that the present store has, and lists the others in damage->lost. Returns false
 * when out of memory. */
bool image_damage_check(struct image_damage *damage, uint8_t *records, uint32_t size);
void image_damage_release(struct image_damage *damage);

/* ---- image_load_leaves.c ---- */

const char *image_index_add(struct image_index *index, const uint8_t *data, size_t size);

/* Returns true if the last leaf is complete. */
static inline bool image_index_is_complete(const struct image_index *index)
{
    return index->leaf == NULL;
}

#endif
