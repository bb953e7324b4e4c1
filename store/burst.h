/* SPDX-License-Identifier: MIT */
/* burst.h -- decides whether a checkpoint that is due waits for the end of a burst of writes.
 *
 * A checkpoint frees space, and shortens a restart. While the state grows with the journal, as in a bulk
 * load, it frees nothing, and is out of date when it is complete. So it waits until the writes slow down,
 * or it would free space, or the journal has reached a limit, which bounds the time of a restart.
 */
#ifndef DECREE_STORE_BURST_H
#define DECREE_STORE_BURST_H

#include <stdbool.h>
#include <stdint.h>

#define BURST_CHECK_NS UINT64_C(200000000)
#define BURST_BYTES_PER_SECOND_MIN (UINT64_C(10) << 20)
#define BURST_GROWN_BYTES_MAX (UINT64_C(512) << 20)

struct burst { /* all zero after each checkpoint */
    uint64_t checked_ns, checked_bytes;
    bool is_over;
};

struct burst_sizes {
    uint64_t checkpoint; /* the last one */
    uint64_t grown;      /* of the journal since then */
    uint64_t state;      /* what a checkpoint would have now; 0: unknown */
    uint64_t due;        /* so many freed bytes are worth a checkpoint */
};

/* Returns true if the checkpoint waits. */
bool burst_holds_checkpoint(struct burst *burst, const struct burst_sizes *sizes, uint64_t now_ns);

#endif
