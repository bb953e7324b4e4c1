/* SPDX-License-Identifier: MIT */
/* spill_heap.h -- a heap that takes a bounded amount of memory, and continues in files.
 *
 * Some allocations cannot be refused: a replica must apply each decided command, and a start must load the
 * whole index. Such blocks come from malloc() up to a bound. Further blocks are in unnamed files that are
 * mapped into memory. The kernel can write their pages to the disk and free them, as it would with swap,
 * so the process becomes slower and is not killed.
 *
 * One thread calls all functions.
 */
#ifndef DECREE_IO_SPILL_HEAP_H
#define DECREE_IO_SPILL_HEAP_H

#include <stddef.h>
#include <stdint.h>

#include <decree/paxos.h>

struct spill_heap;

/* Says what an allocation does if no file can be made. */
enum spill_last_resort { SPILL_TAKES_MEMORY = 1, SPILL_FAILS };

/* Creates a heap. `directory` is copied, and must exist when the first file is made. Returns NULL
 * when out of memory. */
struct spill_heap *spill_heap_new(const char *directory, uint64_t memory_bytes_max,
                                  enum spill_last_resort last_resort);
void spill_heap_free(struct spill_heap *heap); /* all blocks must be freed; NULL is fine */

/* Changes the limit for memory from malloc(). The new limit applies to later allocations, and
 * existing blocks stay where they are. */
void spill_heap_set_bound(struct spill_heap *heap, uint64_t memory_bytes_max);

/* Makes the heap map its files with map() and unmap(). map() returns a shared, writable mapping,
 * or NULL. Call this before the first allocation. `heap` may be NULL.
 *
 * On some file systems, a write to a mapping raises SIGBUS when the disk is full, even though
 * space was reserved. A library must not handle that signal, but a program can, by supplying its
 * own mappings here.
 */
void spill_heap_set_mapper(struct spill_heap *heap, uint8_t *(*map)(int file, size_t size),
                           void (*unmap)(const uint8_t *mapped, size_t size));

/* Works like realloc(), or like free() if size is 0. If `heap` is NULL, it simply calls realloc()
 * or free(). */
void *spill_heap_resize(struct spill_heap *heap, void *block, size_t size);

uint64_t spill_heap_memory_bytes(const struct spill_heap *heap);
uint64_t spill_heap_file_bytes(const struct spill_heap *heap);

/* Copies a value into a file, to save memory. This suits values that are kept for long and
 * seldom read. Returns a reference to the copy. If there is no heap, or no file can be made, it
 * returns a reference to `value` itself. `value` may be NULL. The heap must outlive the copy. */
struct decree_value *spilled_value(struct spill_heap *heap, struct decree_value *value);

#endif
