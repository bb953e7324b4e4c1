/* SPDX-License-Identifier: MIT */
/* spill_heap.c -- see spill_heap.h.
 *
 * Each file holds either blocks of one size class, or one large block. The files are sorted by
 * the addresses of their mappings. A search by address thus finds a block's file, if it has one,
 * so blocks need no headers. A free block holds the address of the next free block of its file.
 */
#include "spill_heap.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "allocator.h"
#include "array.h"
#include "linked_list.h"
#include "os.h"
#include "unnamed_file.h"

#define SHARED_FILE_BYTES ((size_t)1 << 20)
#define BLOCK_BYTES_MIN ((size_t)16)
#define CLASSES 48u /* the number of size classes, for blocks up to 128 KiB */
/* After a file could not be made, this many allocations pass before the next attempt to make
 * one. */
#define TRIES_AFTER_FAILURE 1024u

struct spill_file {
    struct list_link link; /* in the list of its size class, while the file has room */
    uint8_t *bytes;
    size_t size, block_bytes;
    size_t fresh; /* no block at or after this offset has ever been used */
    size_t used_blocks;
    void *free_block;
    uint32_t size_class; /* CLASSES means that the file has one large block */
};

struct spill_heap {
    char *directory;
    uint64_t memory_bytes, memory_bytes_max, file_bytes;
    struct spill_file **files;
    size_t file_count, file_capacity;
    struct list_link with_room[CLASSES];
    enum spill_last_resort last_resort;
    uint32_t skipped_tries;
    uint8_t *(*map)(int file, size_t size);
    void (*unmap)(const uint8_t *mapped, size_t size);
};

/* ---- files ---- */

/* Returns the number of files that begin at or before the address. */
static size_t spill_files_before(const struct spill_heap *heap, const void *address)
{
    size_t low = 0, high = heap->file_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if ((uintptr_t)heap->files[middle]->bytes <= (uintptr_t)address)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the file that contains the block, or NULL if the block is from malloc(). */
static struct spill_file *spill_file_of(const struct spill_heap *heap, const void *block)
{
    size_t before = spill_files_before(heap, block);
    struct spill_file *file = before > 0 ? heap->files[before - 1] : NULL;

    return file != NULL && (uintptr_t)block - (uintptr_t)file->bytes < file->size ? file : NULL;
}

static uint8_t *map_plainly(int file, size_t size)
{
    void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

    return bytes == MAP_FAILED ? NULL : bytes;
}

static void unmap_plainly(const uint8_t *mapped, size_t size)
{
    (void)munmap((void *)(uintptr_t)mapped, size);
}

/* Makes a file and maps it. Its disk space is reserved at once, because a write to a mapped page
 * cannot report a full disk. */
static uint8_t *spill_map(const struct spill_heap *heap, size_t size)
{
    int file = unnamed_file_open(heap->directory, size);
    uint8_t *bytes = NULL;

    if (file < 0)
        return NULL;
    if (os_reserve_surely(file, size) == 0)
        bytes = heap->map(file, size);
    close(file);
    return bytes;
}

static struct spill_file *spill_add_file(struct spill_heap *heap, uint32_t size_class,
                                         size_t block_bytes)
{
    size_t size = size_class < CLASSES ? SHARED_FILE_BYTES : block_bytes, at;
    bool has_place = ARRAY_RESERVE(heap->files, heap->file_capacity, heap->file_count + 1, 64);
    struct spill_file *file = has_place ? malloc(sizeof(*file)) : NULL;
    uint8_t *bytes = file != NULL ? spill_map(heap, size) : NULL;

    if (bytes == NULL) {
        free(file);
        return NULL;
    }
    *file = (struct spill_file){
        .bytes = bytes, .size = size, .block_bytes = block_bytes, .size_class = size_class};
    list_init(&file->link);
    if (size_class < CLASSES)
        list_append(&heap->with_room[size_class], &file->link);
    at = spill_files_before(heap, bytes);
    memmove(&heap->files[at + 1], &heap->files[at],
            (heap->file_count++ - at) * sizeof(struct spill_file *));
    heap->files[at] = file;
    return file;
}

static void spill_remove_file(struct spill_heap *heap, struct spill_file *file)
{
    size_t after = spill_files_before(heap, file->bytes);

    assert(after > 0 && heap->files[after - 1] == file);
    assert(file->used_blocks == 0);
    memmove(&heap->files[after - 1], &heap->files[after],
            (heap->file_count-- - after) * sizeof(struct spill_file *));
    list_remove(&file->link);
    heap->unmap(file->bytes, file->size);
    free(file);
}

/* ---- blocks in files ---- */

/* Returns the size class for a block. Up to 128 bytes, the classes are 16 bytes apart. Above that,
 * each doubling of the size has four classes. */
static uint32_t spill_class_of(size_t size, size_t *ret_block_bytes)
{
    size_t bytes = BLOCK_BYTES_MIN, step = BLOCK_BYTES_MIN;
    uint32_t size_class = 0;

    for (; size_class < CLASSES && bytes < size; size_class++) {
        if (bytes == 8 * step)
            step *= 2;
        bytes += step;
    }
    *ret_block_bytes = size_class < CLASSES ? bytes : size;
    return size_class;
}

/* Allocates a block in a file, however much memory is left. spill_heap_resize() frees it. Returns
 * NULL if no file can be made. */
static void *spill_heap_in_file(struct spill_heap *heap, size_t size)
{
    size_t block_bytes;
    uint32_t size_class = spill_class_of(size, &block_bytes);
    struct spill_file *file = size_class < CLASSES && !list_alone(&heap->with_room[size_class])
                                  ? list_owner(heap->with_room[size_class].next, struct spill_file,
                                               link)
                                  : spill_add_file(heap, size_class, block_bytes);
    void *block;

    assert(size > 0);
    if (file == NULL)
        return NULL;
    block = file->free_block;
    if (block != NULL) {
        memcpy(&file->free_block, block, sizeof(void *));
    } else {
        block = file->bytes + file->fresh;
        file->fresh += block_bytes;
    }
    if (++file->used_blocks == file->size / block_bytes)
        list_remove(&file->link);
    heap->file_bytes += block_bytes;
    return block;
}

/* Frees a block, and removes its file if that is now empty. An empty file is kept for the next
 * block if no other file of its size class has room. */
static void spill_free_in_file(struct spill_heap *heap, struct spill_file *file, void *block)
{
    assert(file->used_blocks > 0);
    file->used_blocks--;
    heap->file_bytes -= file->block_bytes;
    if (file->size_class < CLASSES) {
        memcpy(block, &file->free_block, sizeof(void *));
        file->free_block = block;
        if (list_alone(&file->link))
            list_append(&heap->with_room[file->size_class], &file->link);
        if (file->used_blocks > 0 || file->link.next == file->link.previous)
            return;
    }
    spill_remove_file(heap, file);
}

/* ---- blocks anywhere ---- */

/* Returns the memory that a block of malloc() takes, including its header. */
static size_t spill_memory_bytes_of(void *block)
{
    return block == NULL ? 0 : os_block_bytes(block) + sizeof(size_t);
}

static void *spill_resize_in_memory(struct spill_heap *heap, void *block, size_t size)
{
    size_t before = spill_memory_bytes_of(block);
    void *resized = realloc(block, size);

    if (resized != NULL)
        heap->memory_bytes = heap->memory_bytes - before + spill_memory_bytes_of(resized);
    return resized;
}

static void spill_free_block(struct spill_heap *heap, struct spill_file *file, void *block)
{
    if (file != NULL) {
        spill_free_in_file(heap, file, block);
        return;
    }
    heap->memory_bytes -= spill_memory_bytes_of(block);
    free(block);
}

static void *spill_new_block(struct spill_heap *heap, size_t size)
{
    bool prefers_memory = heap->memory_bytes + size <= heap->memory_bytes_max ||
                          heap->skipped_tries > 0;
    void *block = prefers_memory ? spill_resize_in_memory(heap, NULL, size) : NULL;

    heap->skipped_tries -= heap->skipped_tries > 0;
    if (block == NULL)
        block = spill_heap_in_file(heap, size);
    if (block != NULL || heap->last_resort == SPILL_FAILS)
        return block;
    heap->skipped_tries = size < SHARED_FILE_BYTES / 8 ? TRIES_AFTER_FAILURE : 0;
    return spill_resize_in_memory(heap, NULL, size);
}

static void *spill_resize(struct spill_heap *heap, void *block, size_t size)
{
    struct spill_file *file = heap->file_count > 0 ? spill_file_of(heap, block) : NULL;
    size_t old_size;
    void *resized;

    if (size == 0) {
        spill_free_block(heap, file, block);
        return NULL;
    }
    if (file == NULL && heap->memory_bytes + size <= heap->memory_bytes_max) {
        resized = spill_resize_in_memory(heap, block, size);
        if (resized != NULL)
            return resized;
    }
    resized = spill_new_block(heap, size);
    if (resized == NULL || block == NULL)
        return resized;
    old_size = file != NULL ? file->block_bytes : os_block_bytes(block);
    memcpy(resized, block, old_size < size ? old_size : size);
    spill_free_block(heap, file, block);
    return resized;
}

void *spill_heap_resize(struct spill_heap *heap, void *block, size_t size)
{
    if (heap != NULL)
        return spill_resize(heap, block, size);
    return libc_resize(NULL, block, size);
}

/* ---- the heap ---- */

struct spill_heap *spill_heap_new(const char *directory, uint64_t memory_bytes_max,
                                  enum spill_last_resort last_resort)
{
    struct spill_heap *heap = calloc(1, sizeof(*heap));

    if (heap == NULL)
        return NULL;
    heap->directory = strdup(directory);
    heap->memory_bytes_max = memory_bytes_max;
    heap->last_resort = last_resort;
    spill_heap_set_mapper(heap, map_plainly, unmap_plainly);
    for (uint32_t i = 0; i < CLASSES; i++)
        list_init(&heap->with_room[i]);
    if (heap->directory != NULL)
        return heap;
    free(heap);
    return NULL;
}

void spill_heap_set_bound(struct spill_heap *heap, uint64_t memory_bytes_max)
{
    heap->memory_bytes_max = memory_bytes_max;
}

void spill_heap_set_mapper(struct spill_heap *heap, uint8_t *(*map)(int file, size_t size),
                           void (*unmap)(const uint8_t *mapped, size_t size))
{
    if (heap == NULL)
        return;
    assert(heap->file_count == 0);
    heap->map = map;
    heap->unmap = unmap;
}

void spill_heap_free(struct spill_heap *heap)
{
    if (heap == NULL)
        return;
    assert(heap->memory_bytes == 0 && heap->file_bytes == 0);
    while (heap->file_count > 0)
        spill_remove_file(heap, heap->files[heap->file_count - 1]);
    free(heap->files);
    free(heap->directory);
    free(heap);
}

uint64_t spill_heap_memory_bytes(const struct spill_heap *heap)
{
    return heap->memory_bytes;
}

uint64_t spill_heap_file_bytes(const struct spill_heap *heap)
{
    return heap->file_bytes;
}

/* ---- values in files ---- */

struct spilled_value {
    struct decree_value value; /* must be the first field */
    struct spill_heap *heap;
    uint8_t bytes[];
};

static void spilled_value_release(struct decree_value *value)
{
    struct spilled_value *spilled = (struct spilled_value *)value;

    assert(value->data == spilled->bytes);
    (void)spill_heap_resize(spilled->heap, spilled, 0);
}

struct decree_value *spilled_value(struct spill_heap *heap, struct decree_value *value)
{
    struct spilled_value *spilled = heap != NULL && value != NULL && value->size > 0
                                        ? spill_heap_in_file(heap, sizeof(*spilled) + value->size)
                                        : NULL;

    if (spilled == NULL)
        return decree_value_ref(value);
    spilled->value = (struct decree_value){
        .refs = 1, .size = value->size, .data = spilled->bytes, .release = spilled_value_release};
    spilled->heap = heap;
    memcpy(spilled->bytes, value->data, value->size);
    return &spilled->value;
}
