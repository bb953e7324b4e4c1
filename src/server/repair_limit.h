/* SPDX-License-Identifier: MIT */
/* repair_limit.h -- decides whether a server reopens its member after the engine has ended for a
 * repair.
 *
 * The process ends if several repairs follow each other closely. Without that limit, a member
 * with a faulty program or faulty memory would be repaired for ever. That would also fill the
 * disk, because each repair of a diverged member keeps a copy of its files.
 */
#ifndef DECREE_SERVER_REPAIR_LIMIT_H
#define DECREE_SERVER_REPAIR_LIMIT_H

#include <uv.h>

#include "engine_members.h"

/* This many repairs may follow each other with less than REPAIR_LIMIT_NS between them. The next one
 * ends the process. */
#define REPAIR_LIMIT_COUNT 3u
#define REPAIR_LIMIT_NS (UINT64_C(600) * 1000000000)
#define REPAIR_LIMIT_TEXT                                                                       \
    "The member has needed four repairs within minutes of each other, so it stops; check that " \
    "it runs the same program as the others, and test the memory and the disk of its machine"

struct repair_limit { /* all zero: no repair so far */
    unsigned count;
    uint64_t last_ns;
};

static inline bool repair_helps(enum engine_fate fate)
{
    return fate == ENGINE_FATE_OUTDATED || fate == ENGINE_FATE_DIVERGED ||
           fate == ENGINE_FATE_ROTTEN;
}

/* Counts a repair. Returns false if it is one too many. */
static inline bool repair_limit_allows(struct repair_limit *limit)
{
    uint64_t now_ns = uv_hrtime();

    limit->count = now_ns - limit->last_ns < REPAIR_LIMIT_NS ? limit->count + 1 : 1;
    limit->last_ns = now_ns;
    return limit->count <= REPAIR_LIMIT_COUNT;
}

#endif
