/* SPDX-License-Identifier: MIT */
/* image_leaves.h -- writes the index into an image, leaf by leaf in the order of keys, as it was
 * when the image began. */
#ifndef DECREE_KV_IMAGE_LEAVES_H
#define DECREE_KV_IMAGE_LEAVES_H

#include "image_slabs.h"
#include "kv_inside.h"

/* The place at which a walk over the index continues in the next call. The next key is
 * remembered by its oldest record. That record always leads back to the key, because nothing is
 * removed from the index while the store is pinned. */
struct image_walk {
    uint64_t next; /* the position of the next key's oldest record */
    bool has_begun, is_over;
};

struct image_leaves {
    const struct kv *kv;
    struct image_slabs *slabs;
    int64_t compacted; /* the compacted revision when the image began */
    /* When the image began, the index had no compacted records. */
    bool is_trimmed;
    struct image_walk survey, walk;
    uint32_t done; /* If is_long is set, this many revisions of the key at walk.next are written. */
    bool is_long;  /* The key at walk.next has so many revisions that it gets its own leaf. */
    bool is_amid_leaf;  /* Some keys of the current leaf of the index are already written. */
    uint64_t key_count; /* the number of keys written */
};

void image_leaves_init(struct image_leaves *leaves, const struct kv *kv, struct image_slabs *slabs);

/* Does a slice of the search for records that are compacted but not yet removed, so that the image
 * leaves them out. Returns true if there is more to do. */
bool image_leaves_survey(struct image_leaves *leaves, struct image_out *out);

/* Writes a chunk, after all slabs are written. Returns true if there is more to do. */
bool image_leaves_write(struct image_leaves *leaves, struct image_out *out);

#endif
