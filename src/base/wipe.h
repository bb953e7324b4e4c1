/* SPDX-License-Identifier: MIT */
/* wipe.h -- erases a secret. A compiler may leave out a plain memset() of memory that is not read again. */
#ifndef DECREE_BASE_WIPE_H
#define DECREE_BASE_WIPE_H

#include <string.h>

static inline void wipe(void *bytes, size_t size)
{
    if (size > 0)
        memset(bytes, 0, size);
    /* This makes the compiler assume that the zeros are read, so it must write them. */
    __asm__ __volatile__("" : : "r"(bytes) : "memory");
}

#endif
