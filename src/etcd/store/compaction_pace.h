/* SPDX-License-Identifier: MIT */
/* compaction_pace.h -- decides how long a compaction rests between its slices; without a clock of its own.
 *
 * A loop that compacts in every turn never sleeps. It then loses its core to other processes for milliseconds, and all members
 * compact at the same time. So while clients write, a compaction takes a sixth of the time. It must not fall behind them:
 * written bytes shorten the rests, and each compaction that comes before the last one is done halves them.
 */
#ifndef DECREE_ETCD_COMPACTION_PACE_H
#define DECREE_ETCD_COMPACTION_PACE_H

#include <stdint.h>

struct compaction_pace { /* all zero while there is nothing to compact */
    int64_t revision;
    uint32_t overtakings;
    uint64_t written_bytes, written_ns;
    uint64_t rests_until_ns;
};

/* Returns the time until the next slice; 0: now. The compaction goes to this revision, and written_bytes never falls. */
uint64_t compaction_pace_rest_ns(struct compaction_pace *pace, int64_t revision,
                                 uint64_t written_bytes, uint64_t now_ns);

void compaction_pace_note_slice(struct compaction_pace *pace, uint64_t began_ns, uint64_t now_ns);

#endif
