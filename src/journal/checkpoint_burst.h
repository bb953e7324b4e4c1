/* SPDX-License-Identifier: MIT */
/* checkpoint_burst.h -- decides whether a checkpoint that is due waits for the end of a burst of writes.
 *
 * A checkpoint frees space, and shortens a restart. While the state grows with the journal, as in a bulk
 * load, it frees nothing, and is out of date when it is complete. So it waits until the writes slow down,
 * or it would free space, or the journal has reached a limit, which bounds the time of a restart.
 */
#ifndef DECREE_STORE_CHECKPOINT_BURST_H
#define DECREE_STORE_CHECKPOINT_BURST_H

#include "burst.h"

#define BURST_GROWN_BYTES_MAX (UINT64_C(512) << 20)

struct burst_sizes {
    uint64_t checkpoint; /* the last one */
    uint64_t grown;      /* of the journal since then */
    uint64_t state;      /* what a checkpoint would have now; 0: unknown */
    uint64_t due;        /* so many freed bytes are worth a checkpoint */
};

/* Returns true if the checkpoint waits. burst is all zero after each checkpoint. */
bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns);

#endif
