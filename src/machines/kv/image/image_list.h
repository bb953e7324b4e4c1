/* SPDX-License-Identifier: MIT */
/* image_list.h -- writes the entries of a list (image.h), which name the store's slabs and their
 * files.
 *
 * The store is pinned, so compaction discards no record meanwhile. A slab may still move to
 * another file, before or after its entry is written. That is harmless: both files have the
 * slab's records, and the file that the list names is kept for as long as the list needs it
 * (slab_folder.h).
 */
#ifndef DECREE_KV_IMAGE_LIST_H
#define DECREE_KV_IMAGE_LIST_H

#include "image_out.h"
#include "kv_inside.h"

struct image_list {
    struct store *store;
    uint64_t number;    /* the list's sequence number, from slab_folder_begin_list() */
    uint32_t next, end; /* the slabs that remain to be listed */
    uint32_t file_count;
    uint64_t record_count;
    int64_t trimmed;
};

/* Begins a checkpoint's list of the slabs that the store has now. The store must be pinned
 * (kv_pin()), and must have a folder for slab files. */
void image_list_init(struct image_list *list, struct kv *kv);

/* Call the next three functions in this order, each until it returns false. Each call does a slice
 * of work. */
bool image_list_await(struct image_list *list, struct image_out *out);
bool image_list_write(struct image_list *list, struct image_out *out);
bool image_list_end(struct image_list *list, struct image_out *out);

#endif
