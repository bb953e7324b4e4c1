/* SPDX-License-Identifier: MIT */
/* pages.h -- an allocator for large tables, in which a page takes memory only once it is
 * written.
 *
 * A member has tables for 31 members and for thousands of open commands, but mostly uses only the
 * first entries of each table. calloc() may write zeros to a whole table, which makes all of it
 * resident. Fresh pages from the kernel are already zero, and need no such write.
 */
#ifndef DECREE_BASE_PAGES_H
#define DECREE_BASE_PAGES_H

#include <stdlib.h>

struct pages {
    void *(*take)(size_t size); /* returns zeroed memory, or NULL */
    void (*give)(void *memory, size_t size);
    /* Returns the block's all-zero pages to the system. No other thread may write to the block
     * meanwhile. */
    void (*trim)(void *memory, size_t size);
};

/* If pages is NULL, these functions use the C library's allocator. */
static inline void *pages_take(const struct pages *pages, size_t size)
{
    return pages == NULL ? calloc(1, size) : pages->take(size);
}

static inline void pages_give(const struct pages *pages, void *memory, size_t size)
{
    if (pages == NULL)
        free(memory);
    else if (memory != NULL)
        pages->give(memory, size);
}

static inline void pages_trim(const struct pages *pages, void *memory, size_t size)
{
    if (pages != NULL)
        pages->trim(memory, size);
}

#endif
