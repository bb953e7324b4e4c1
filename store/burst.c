/* SPDX-License-Identifier: MIT */
/* burst.c -- see burst.h. */
#include "burst.h"

#include <assert.h>

#define MS_NS UINT64_C(1000000)

/* The first check only notes the size, so the speed is known one interval later. */
static void burst_check(struct burst *burst, uint64_t grown, uint64_t now_ns)
{
    uint64_t passed_ms = (now_ns - burst->checked_ns) / MS_NS;

    if (burst->checked_bytes != 0)
        burst->is_over = grown <
                         burst->checked_bytes + BURST_BYTES_PER_SECOND_MIN / 1000 * passed_ms;
    burst->checked_ns = now_ns;
    burst->checked_bytes = grown;
}

bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns)
{
    assert(sizes->grown > sizes->due);
    assert(now_ns >= burst->checked_ns);
    if (sizes->state == 0 || sizes->grown >= BURST_GROWN_BYTES_MAX ||
        sizes->checkpoint + sizes->grown - sizes->due >= sizes->state)
        return false;
    if (burst->checked_bytes == 0 || now_ns - burst->checked_ns >= BURST_CHECK_NS)
        burst_check(burst, sizes->grown, now_ns);
    return !burst->is_over;
}
