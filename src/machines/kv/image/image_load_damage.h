/* SPDX-License-Identifier: MIT */
/* image_load_damage.h -- checks the values that the writer of an image has copied from damaged slabs. */
#ifndef DECREE_KV_IMAGE_LOAD_DAMAGE_H
#define DECREE_KV_IMAGE_LOAD_DAMAGE_H

#include "byte_buffer.h"
#include "image_format.h"
#include "kv_inside.h"

struct image_damage {          /* the loader's state for damaged values; see DAMAGE in image.h */
    bool is_allowed;           /* The version of the image allows damaged values. */
    struct kv *const *present; /* the store that will be replaced; may be NULL */
    /* copies of values from commands that the old store has not applied; may be NULL */
    struct spare_values *spares;
    struct byte_buffer sums; /* the checksums of the values in the slab that is being filled */
    struct lost_value *lost; /* the damaged values in the slab that is being filled */
    size_t lost_count, lost_capacity;
};

/* Compares the values of a complete slab with damage->sums. It replaces damaged values with the
 * copies in damage->present or damage->spares, and lists the others in damage->lost. Returns false
 * when out of memory. */
bool image_damage_check(struct image_damage *damage, uint8_t *records, uint32_t size);
void image_damage_release(struct image_damage *damage);

#endif
