/* SPDX-License-Identifier: MIT */
/* checkpoint_burst.c -- see checkpoint_burst.h. */
#include "checkpoint_burst.h"

#include <assert.h>

bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns)
{
    assert(sizes->grown > sizes->due);
    if (sizes->state == 0 || sizes->grown >= BURST_GROWN_BYTES_MAX ||
        sizes->checkpoint + sizes->grown - sizes->due >= sizes->state)
        return false;
    return burst_goes_on(burst, sizes->grown, now_ns);
}
