/* SPDX-License-Identifier: MIT */
/* link_pace.h -- decides how long a link of the transports http and grpc waits for the answer to a
 * large call. It is pure.
 *
 * A proxy takes megabytes at once, and may pass them on slowly. The peer answers only when it has the whole call, so until then a
 * slow line looks like a dead one. A link therefore learns how slow its line may be:
 *
 *     - At first it expects a fast line, so a dead connection is replaced within seconds.
 *     - If the peer has answered on a connection, and a large call then times out, the link expects a much slower line. So the call
 *       passes when it is repeated.
 *     - A large call that is answered sooner than expected makes the link expect a faster line again.
 *
 * Small calls never get more time, so probes find a dead connection as quickly on a slow line as on a fast one.
 */
#ifndef DECREE_NET_LINK_PACE_H
#define DECREE_NET_LINK_PACE_H

#include <stdint.h>

/* A link's estimate of the speed of its network path. It starts as all zeros. */
struct link_pace {
    /* The link expects a bandwidth of at least about 1 MB a second, divided by 2 to the power of
     * this number. */
    uint32_t slowness;
    /* The size of the largest call that has begun since the link was last idle. */
    uint64_t largest_bytes;
    /* When the wait for the next answer began: at the last answer, or at link_pace_restart(). */
    uint64_t oldest_ms;
};

/* Restarts the measurement of how long an answer takes. Call this before the first call of an idle
 * link. */
void link_pace_restart(struct link_pace *pace, uint64_t now_ms);
void link_pace_note_call(struct link_pace *pace, uint64_t bytes);
void link_pace_note_answer(struct link_pace *pace, uint64_t bytes, uint64_t now_ms);

/* Notes that a call has timed out. Here and in link_pace_delay_ms(), pending_bytes is the size of
 * all calls that have no answer yet. */
void link_pace_note_timeout(struct link_pace *pace, uint64_t pending_bytes);

/* Returns the time that the next answer may take beyond the usual timeout. It is 0 for small calls,
 * and while the network is assumed to be fast. */
uint64_t link_pace_delay_ms(const struct link_pace *pace, uint64_t pending_bytes);

#endif
