/* SPDX-License-Identifier: MIT */
/* burst.h -- recognizes a burst: a time in which a count of bytes grows by 10 MiB per second or more. */
#ifndef DECREE_BASE_BURST_H
#define DECREE_BASE_BURST_H

#include <assert.h>
#include <stdint.h>

#define BURST_CHECK_NS UINT64_C(200000000)
#define BURST_BYTES_PER_CHECK_MIN (UINT64_C(2) << 20)

/* Initialise this with zeros. It assumes that the count of bytes starts at 0. */
struct burst {
    uint64_t checked_ns, checked_bytes;
    bool goes_on;
};

/* Returns true during a burst. `bytes` is the total count so far. The beginning of a burst is
 * noticed at once, and its end BURST_CHECK_NS later. */
static inline bool burst_goes_on(struct burst *burst, uint64_t bytes, uint64_t now_ns)
{
    bool is_fast = bytes >= burst->checked_bytes + BURST_BYTES_PER_CHECK_MIN;

    assert(now_ns >= burst->checked_ns);
    if (is_fast || now_ns - burst->checked_ns >= BURST_CHECK_NS)
        *burst = (struct burst){.checked_ns = now_ns, .checked_bytes = bytes, .goes_on = is_fast};
    return burst->goes_on;
}

#endif
