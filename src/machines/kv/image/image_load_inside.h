/* SPDX-License-Identifier: MIT */
/* image_load_inside.h -- the state and the functions that the files of the image loader share. Only
 * they include it.
 *
 *     image_load.c             assembles the bytes into chunks
 *       image_load_list.c      loads an image that is a list of slab files
 *       image_load_leaves.c    builds the index, from left to right
 *         image_load_records.c fills the slabs, and notes what the index needs from their records
 *           image_load_damage.c  checks the values that the writer has not checked
 *
 * Functions that return a string return NULL on success, or else what is wrong with the image.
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

struct image_damage {          /* the loader's state for damaged values; see DAMAGE in image.h */
    bool is_allowed;           /* The version of the image allows damaged values. */
    struct kv *const *present; /* the store that will be replaced; may be NULL */
    /* copies of values from commands that the old store has not applied; may be NULL */
    struct spare_values *spares;
    struct byte_buffer sums; /* the checksums of the values in the slab that is being filled */
    struct lost_value *lost; /* the damaged values in the slab that is being filled */
    size_t lost_count, lost_capacity;
};

struct image_records {
    struct image_damage damage;
    struct kv *kv;
    uint8_t *bytes; /* the slab that is being filled, or NULL */
    uint32_t size, filled;
    uint32_t read, count; /* bytes and records that were checked */
    int64_t first_revision;
    struct revision last;
    struct image_leased *leased; /* an array with one element for each slab */
    uint32_t leased_capacity;
    uint64_t leased_count;
    /* These sums verify that the index refers to exactly the loaded records. record_sum adds up
     * a hash of each record, and index_sum a hash of each revision in the index. The hash has a
     * seed, so nobody can forge equal sums. */
    uint64_t record_sum, index_sum;
    bool no_memory;
};

struct image_index {
    struct kv *kv;
    struct image_records *records;
    bool has_begun;
    uint64_t revisions_left; /* the number of records that no key of the index refers to yet */
    /* The leaf whose keys still wait for their lists of revisions from the image, or NULL. */
    struct leaf *leaf;
    unsigned at; /* the index in `leaf` of the next key that waits for its revisions */
    uint64_t key_count;
};

/* The slab files that a checkpoint lists. */
struct image_files {
    struct kv *kv;
    struct slab_file **all;
    size_t count, capacity;
    struct revision last;
    /* Loading failed, but not because of damage. Either memory ran out, or slab_folder_claim()
     * had another error. */
    bool no_memory;
};

/* ---- image_load_list.c ---- */

const char *image_files_add(struct image_files *files, const uint8_t *data, size_t size);

/* Checks the table of each slab, and builds the index as far as the first slab whose table is
 * damaged. Call this after the whole list is loaded. */
void image_files_finish(struct image_files *files);

/* ---- image_load_records.c ---- */

void image_records_release(struct image_records *records);
const char *image_records_begin_slab(struct image_records *records, const uint8_t *data,
                                     size_t size);

/* Returns true if a slab is being filled, and has room for `size` more bytes. */
static inline bool image_records_lack(const struct image_records *records, size_t size)
{
    return records->bytes != NULL && size <= records->size - records->filled;
}

/* Parses `size` more bytes of the slab that is being filled. The caller has verified their
 * checksum. */
const char *image_records_add(struct image_records *records, size_t size);

/* Notes that the index refers to the record that `mark` (key_index.h) points to. Returns false if
 * no record can be at that position. */
bool image_records_claim(struct image_records *records, uint64_t mark);

/* Returns true if a record that belongs to a lease begins at this position. */
bool image_records_is_leased(const struct image_records *records, uint64_t position);

static inline uint64_t image_records_hash(const struct kv *kv, uint64_t mark)
{
    struct prng prng = {mark ^ kv->leases.seed};

    return prng_next(&prng);
}

/* ---- image_load_damage.c ---- */

/* Compares the values of a complete slab with damage->sums. It replaces damaged values with the
 * copies in damage->present or damage->spares, and lists the others in damage->lost. Returns false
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
