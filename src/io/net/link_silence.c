/* SPDX-License-Identifier: MIT */
/* link_silence.c -- see link_silence.h. */
#include "link_silence.h"

/* A silence of at most this many checks counts as short. A working peer is never silent for
 * longer. It sends two receipts between two checks on a busy connection, and answers each probe
 * on an idle one. */
#define SHORT_CHECKS_MAX 2u

/* A silent ordinary link is replaced only after the peer has answered on the urgent link at this
 * many checks in a row. So a peer that has just recovered from a stall gets time to read the
 * ordinary link too. */
#define WITNESSED_CHECKS 3u

bool link_silence_is_short(const struct link_silence *silence)
{
    return silence->checks <= SHORT_CHECKS_MAX;
}

bool link_silence_check(struct link_silence *silence, struct link_facts facts)
{
    silence->checks++;
    silence->witnessed = facts.is_peer_answering ? silence->witnessed + 1 : 0;
    if (!facts.is_urgent && silence->witnessed < WITNESSED_CHECKS)
        return false;
    return silence->checks > LINK_CHECKS;
}
