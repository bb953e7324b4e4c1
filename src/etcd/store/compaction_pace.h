/* SPDX-License-Identifier: MIT */
/* compaction_pace.h -- decides how long a compaction pauses between its slices. The caller
 * supplies the time.
 *
 * An event loop that compacts in every turn never sleeps. The kernel then gives its core to
 * other processes for milliseconds at a time. That hits all members at once, because they
 * compact at the same time. So while clients write, a compaction pauses, and takes only a sixth
 * of the time.
 *
 * But compaction must not fall behind the writes. So written bytes shorten the pauses. The
 * pauses are also halved whenever a compaction is requested before the previous one has
 * finished.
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

/* Returns the time until the next slice of the compaction, or 0 if it may run now. `revision` is
 * the target of the compaction. written_bytes is the total that clients have written, so it never
 * decreases. */
uint64_t compaction_pace_rest_ns(struct compaction_pace *pace, int64_t revision,
                                 uint64_t written_bytes, uint64_t now_ns);

void compaction_pace_note_slice(struct compaction_pace *pace, uint64_t began_ns, uint64_t now_ns);

#endif
