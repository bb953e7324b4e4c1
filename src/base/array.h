/* SPDX-License-Identifier: MIT */
/* array.h -- arrays that grow. For a growing string of bytes, use byte_buffer.h.
 *
 * The owner keeps a pointer to the items, and their capacity as a size_t or a uint32_t.
 * Both are zero at first, and free() releases the items. The capacity at least doubles, so an item
 * is copied only once on average. The macros evaluate their arguments more than once.
 */
#ifndef DECREE_BASE_ARRAY_H
#define DECREE_BASE_ARRAY_H

#include <stddef.h>
#include <stdint.h>

/* Makes room for `count` items in all. A new array gets room for at least capacity_min items.
 * Returns false, and changes nothing, if memory runs out or the capacity does not fit into the type
 * of `capacity`. */
#define ARRAY_RESERVE(items, capacity, count, capacity_min)                                        \
    ((count) <= (capacity) || _Generic((capacity), uint32_t: array_grow_u32, default: array_grow)( \
                                  &(items), &(capacity), count, capacity_min, sizeof(*(items))))

/* Works like ARRAY_RESERVE(), but asserts that memory is available, which suits the simulator. New
 * items are zero. `capacity` must be a size_t. */
#define ARRAY_EXTEND(items, capacity, count) \
    ((count) <= (capacity) ? (void)0 : array_extend(&(items), &(capacity), count, sizeof(*(items))))

/* Only the macros call these functions. items is the address of the pointer. */
bool array_grow(void *items, size_t *capacity, size_t count, size_t capacity_min,
                size_t item_bytes);
bool array_grow_u32(void *items, uint32_t *capacity, size_t count, size_t capacity_min,
                    size_t item_bytes);
void array_extend(void *items, size_t *capacity, size_t count, size_t item_bytes);

#endif
