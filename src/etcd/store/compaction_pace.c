/* SPDX-License-Identifier: MIT */
/* compaction_pace.c -- decides how long a compaction pauses between its slices; see
 * compaction_pace.h. */
#include "compaction_pace.h"

#include "arithmetic.h"

/* A pause is five times as long as the slice before it, which gives a compaction a sixth of the
 * time. No pause is longer than REST_NS_MAX. */
#define REST_FACTOR 5u
#define REST_NS_MAX UINT64_C(50000000)
/* After this time without a write, a compaction delays no client and does not pause. */
#define QUIET_NS UINT64_C(20000000)
/* Each byte that clients write shortens the pause by this many nanoseconds. At 400 MB a second,
 * hardly any pause is left. */
#define NS_PER_BYTE 12u
/* When this many compactions were requested while an earlier one was unfinished, compaction no
 * longer pauses. */
#define OVERTAKINGS_MAX 3u

uint64_t compaction_pace_rest_ns(struct compaction_pace *pace, int64_t revision,
                                 uint64_t written_bytes, uint64_t now_ns)
{
    uint64_t bought_ns = (written_bytes - pace->written_bytes) * NS_PER_BYTE;

    if (pace->revision != 0 && revision != pace->revision && pace->overtakings < OVERTAKINGS_MAX)
        pace->overtakings++;
    pace->revision = revision;
    if (written_bytes != pace->written_bytes)
        pace->written_ns = now_ns;
    pace->written_bytes = written_bytes;
    pace->rests_until_ns -= min_u64(bought_ns, pace->rests_until_ns);
    if (now_ns >= pace->rests_until_ns || now_ns - pace->written_ns >= QUIET_NS)
        return 0;
    return min_u64(pace->rests_until_ns, pace->written_ns + QUIET_NS) - now_ns;
}

void compaction_pace_note_slice(struct compaction_pace *pace, uint64_t began_ns, uint64_t now_ns)
{
    pace->rests_until_ns =
        now_ns + min_u64((now_ns - began_ns) * (REST_FACTOR >> pace->overtakings), REST_NS_MAX);
}
