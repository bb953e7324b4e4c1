/* SPDX-License-Identifier: MIT */
/* engine_calls.h -- counts the clients' writes and linearizable reads that a member takes part in,
 * including those of clients that are connected to other members. */
#ifndef DECREE_MEMBER_ENGINE_CALLS_H
#define DECREE_MEMBER_ENGINE_CALLS_H

#include <stdint.h>

struct engine;

struct engine_calls {
    /* This number changes whenever a write or a linearizable read reaches the member. Every
     * heartbeat that arrives changes it too, because that is all that a follower sees of the
     * reads at other members. */
    uint64_t begun;
    /* A lower bound for the number of calls under way, as far as this member knows. */
    uint64_t open;
};

struct engine_calls engine_calls(const struct engine *engine);

#endif
