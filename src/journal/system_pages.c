/* SPDX-License-Identifier: MIT */
/* system_pages.c -- see system_pages.h. */
#include "system_pages.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Neighbouring blocks merge into one mapping, and a huge page there would make the untouched pages resident. */
static void *map_zeros(void *place, size_t size)
{
    void *memory = mmap(place, size, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | (place != NULL ? MAP_FIXED : 0), -1, 0);

    if (memory == MAP_FAILED)
        return NULL;
#ifdef MADV_NOHUGEPAGE
    (void)madvise(memory, size, MADV_NOHUGEPAGE);
#endif
    return memory;
}

static void *take_pages(size_t size)
{
    return map_zeros(NULL, size);
}

static void give_pages(void *memory, size_t size)
{
    (void)munmap(memory, size);
}

static bool is_all_zeros(const uint8_t *data, size_t size)
{
    return data[0] == 0 && memcmp(data, data + 1, size - 1) == 0;
}

/* A failed mmap() may leave a hole, so Linux gets the call that cannot. */
static void drop_pages(void *memory, size_t size)
{
#ifdef __linux__
    (void)madvise(memory, size, MADV_DONTNEED);
#else
    if (map_zeros(memory, size) == NULL)
        abort();
#endif
}

static void trim_pages(void *memory, size_t size)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), first = 0, at = 0;
    uint8_t *data = memory;

    for (; at < size; at += page) {
        if (is_all_zeros(data + at, page))
            continue;
        if (first < at)
            drop_pages(data + first, at - first);
        first = at + page;
    }
    if (first < at)
        drop_pages(data + first, at - first);
}

const struct pages *pages_system(void)
{
    static const struct pages pages = {take_pages, give_pages, trim_pages};

    return &pages;
}
