/* SPDX-License-Identifier: MIT */
/* link_silence.c -- see link_silence.h. */
#include "link_silence.h"

#include "arithmetic.h"

/* A silence of at most this many checks counts as short. A working peer is never silent for
 * longer. It sends two receipts between two checks on a busy connection, and answers each probe
 * on an idle one. */
#define SHORT_CHECKS_MAX 2u

/* A silent ordinary link is replaced only after the peer has answered on the urgent link at this
 * many checks in a row. So a peer that has just recovered from a stall gets time to read the
 * ordinary link too. */
#define WITNESSED_CHECKS 3u

/* A slow network is assumed to carry this many bytes between two checks of a link. With the default
 * timeout, that is 64 KiB a second. */
#define SLOW_BYTES_PER_CHECK (48u << 10)
#define SLOW_CHECKS_MAX (8u * LINK_CHECKS)

bool link_silence_is_short(const struct link_silence *silence)
{
    return silence->checks <= SHORT_CHECKS_MAX;
}

static bool silence_is_due_for_renewal(const struct link_silence *silence, struct link_facts facts)
{
    uint64_t slow_checks = min_u64(silence->sent_bytes / SLOW_BYTES_PER_CHECK, SLOW_CHECKS_MAX);

    return !facts.has_backlog &&
           silence->checks > 2 * LINK_CHECKS + (facts.is_urgent ? 0 : slow_checks);
}

enum link_verdict link_silence_check(struct link_silence *silence, struct link_facts facts)
{
    silence->checks++;
    silence->witnessed = facts.is_peer_answering ? silence->witnessed + 1 : 0;
    if (!facts.is_urgent && silence->witnessed < WITNESSED_CHECKS)
        return LINK_STAYS;
    if (facts.has_receipts)
        return silence->checks > LINK_CHECKS ? LINK_IS_DEAD : LINK_STAYS;
    return silence_is_due_for_renewal(silence, facts) ? LINK_IS_UNPROVED : LINK_STAYS;
}
