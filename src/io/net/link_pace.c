/* SPDX-License-Identifier: MIT */
/* link_pace.c -- see link_pace.h. */
#include "link_pace.h"

#include "arithmetic.h"

/* A new link assumes that the network has this bandwidth, about 1 MB a second. */
#define FAST_BYTES_PER_MS 1024u

/* Only calls of at least this size count as large. The duration of a smaller call depends more
 * on the peer's speed and distance than on the bandwidth. */
#define LARGE_BYTES (32u << 10)

/* Each timeout of a large call raises link_pace.slowness by this step, up to SLOWNESS_MAX. A step
 * divides the expected bandwidth by 16. So after one timeout a link expects 64 KB a second, and
 * after two 4 KB. */
#define SLOWNESS_STEP 4u
#define SLOWNESS_MAX 8u

/* The bandwidth of a network varies, so a link expects only a quarter of what it has measured. */
#define RESERVE 4u

static uint64_t transfer_ms(uint64_t bytes, uint32_t slowness)
{
    return bytes / (FAST_BYTES_PER_MS >> slowness);
}

void link_pace_restart(struct link_pace *pace, uint64_t now_ms)
{
    pace->largest_bytes = 0;
    pace->oldest_ms = now_ms;
}

void link_pace_note_call(struct link_pace *pace, uint64_t bytes)
{
    pace->largest_bytes = max_u64(pace->largest_bytes, bytes);
}

void link_pace_note_answer(struct link_pace *pace, uint64_t bytes, uint64_t now_ms)
{
    uint64_t took_ms = now_ms - pace->oldest_ms;

    pace->oldest_ms = now_ms;
    while (bytes >= LARGE_BYTES && pace->slowness > 0 &&
           transfer_ms(bytes, pace->slowness - 1) >= RESERVE * took_ms)
        pace->slowness--;
}

void link_pace_note_timeout(struct link_pace *pace, uint64_t pending_bytes)
{
    if (min_u64(pace->largest_bytes, pending_bytes) >= LARGE_BYTES)
        pace->slowness = (uint32_t)min_u64(pace->slowness + SLOWNESS_STEP, SLOWNESS_MAX);
}

uint64_t link_pace_delay_ms(const struct link_pace *pace, uint64_t pending_bytes)
{
    uint64_t bytes = min_u64(pace->largest_bytes, pending_bytes);

    return pace->slowness > 0 && bytes >= LARGE_BYTES ? transfer_ms(bytes, pace->slowness) : 0;
}
