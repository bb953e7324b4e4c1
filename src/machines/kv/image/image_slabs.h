/* SPDX-License-Identifier: MIT */
/* image_slabs.h -- writes the store's slabs into an image, without the compacted records, and maps
 * the position of each record to its position in the image. */
#ifndef DECREE_KV_IMAGE_SLABS_H
#define DECREE_KV_IMAGE_SLABS_H

#include "image_out.h"
#include "store.h"

struct image_gap;

struct image_slab {     /* a slab of the store */
    uint32_t *obsolete; /* offsets of compacted records that kv_tidy() has not found yet */
    uint32_t obsolete_count, obsolete_capacity;
    struct image_gap *gaps; /* the byte ranges of the slab that the image leaves out */
    uint32_t gap_count;
    uint32_t used; /* the offset at which the slab's records end, including those left out */
    /* The bytes and records of this slab that go into the image. They are valid if is_measured is
     * set. */
    uint32_t kept, kept_records;
    bool is_measured;
    /* The values may be damaged. The image gets their checksums, and the loader checks them. */
    bool is_unchecked;
    /* `number` is the image's slab that has the kept records, and `base` is their offset in it. */
    uint32_t number, base;
};

struct image_slabs {
    const struct store *store;
    struct image_slab *all;
    uint32_t count; /* the number of the store's slabs when the image began */
    /* If has_open is set, these are the bytes and records that the last slab had when the image
     * began. */
    uint32_t last_used, last_records;
    /* The store's last slab is still open, so it may get records that are newer than the image. */
    bool has_open;
    /* These describe the next slab of the image. It combines the store's slabs with the numbers
     * from `first` to next - 1. */
    uint32_t number, size, record_count;
    uint32_t first, next;
    uint32_t prefetched; /* This many of the store's first slabs were prefetched. */
    /* These fields are used while the slab `next` is measured. */
    uint32_t measured, gap_capacity; /* bytes measured so far; capacity of the slab's `gaps` */
    uint64_t *lacking;               /* a bit for each record that the image lacks */
    size_t lacking_words;
    /* The next byte to copy and the next gap, both in the slab `first`. */
    uint32_t from, gap;
    bool is_planned;
    uint64_t records_written;
    uint64_t zeroed_pages; /* slab_folder_zeroed_pages() when the image began */
    /* Damaged values are copied too. The writer sets this for an image of version 4. */
    bool passes_damage;
};

/* Prepares to write the store's slabs. The store must be pinned until image_slabs_release().
 * Returns false when out of memory. */
bool image_slabs_init(struct image_slabs *slabs, const struct store *store);
void image_slabs_release(struct image_slabs *slabs);

/* Leaves out a record that the store still has. Call it before the first image_slabs_write().
 * Returns false when out of memory. */
bool image_slabs_leave_out(struct image_slabs *slabs, uint64_t position);

/* Does the next piece of work, which may complete a chunk. Returns true if there is more. */
bool image_slabs_write(struct image_slabs *slabs, struct image_out *out);

/* Returns the mark of a revision (key_index.h) as the image has it. Call this after all slabs are
 * written. */
uint64_t image_slabs_mark(const struct image_slabs *slabs, uint64_t mark);

/* Returns true if the store had the revision when the image began. */
bool image_slabs_has(const struct image_slabs *slabs, uint64_t mark);

#endif
