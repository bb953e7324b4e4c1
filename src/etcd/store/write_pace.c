/* SPDX-License-Identifier: MIT */
/* write_pace.c -- limits the rate of writes while the disk fills up; see write_pace.h. */
#include "write_pace.h"

#include "arithmetic.h"
#include "time_units.h"

/* If a write comes later than the rate allows, up to this much of the unused time is credited to
 * the following writes. */
#define LATE_NS (SECOND_NS / 50)
/* A write up to this size may exceed the rate for a while, so that clients can still renew leases
 * and locks (write_pace.h). */
#define SMALL_BYTES 1024u

bool write_pace_admits(struct write_pace *pace, uint64_t bytes_per_second, uint32_t size,
                       uint64_t now_ns)
{
    uint64_t lasts_ns;

    if (pace->due_ns > now_ns + (size <= SMALL_BYTES ? SECOND_NS : 0))
        return false;
    lasts_ns = min_u64(size * SECOND_NS / max_u64(bytes_per_second, 1), SECOND_NS);
    pace->due_ns = max_u64(pace->due_ns, now_ns - min_u64(now_ns, LATE_NS)) + lasts_ns;
    return true;
}
