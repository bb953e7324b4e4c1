/* SPDX-License-Identifier: MIT */
/* system_pages.c -- implements pages.h with the operating system's memory. */
#include "system_pages.h"

#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "os.h"

static void give_pages(void *memory, size_t size)
{
    (void)munmap(memory, size);
}

static bool is_all_zeros(const uint8_t *data, size_t size)
{
    return data[0] == 0 && memcmp(data, data + 1, size - 1) == 0;
}

static void trim_pages(void *memory, size_t size)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), first = 0, at = 0;
    uint8_t *data = memory;

#ifdef MADV_POPULATE_READ /* One call is cheaper than a fault for each untouched page. */
    (void)madvise(memory, size, MADV_POPULATE_READ);
#endif
    for (; at < size; at += page) {
        if (is_all_zeros(data + at, page))
            continue;
        if (first < at)
            os_drop_zeros(data + first, at - first);
        first = at + page;
    }
    if (first < at)
        os_drop_zeros(data + first, at - first);
}

const struct pages *pages_system(void)
{
    static const struct pages pages = {os_map_sparse, give_pages, trim_pages};

    return &pages;
}
