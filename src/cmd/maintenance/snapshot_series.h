/* SPDX-License-Identifier: MIT */
/* snapshot_series.h -- deletes old snapshots, for `decree snapshot save --rotate`.
 *
 * It looks at the files in the new snapshot's folder whose names match a pattern. A snapshot is
 * deleted only if enough newer ones exist. These are read first, and must be undamaged. "Newer"
 * means both a later date and at least the same revision, so that a wrong clock does not displace
 * the good snapshots.
 *
 * If a snapshot names its cluster, only newer ones of that cluster count. So an emptied or restored
 * store never displaces the snapshots of the store before it.
 *
 * There is one exception. On a full disk, a restored or recovered cluster may delete all but the
 * newest snapshot of another cluster. It carries the data on, and would otherwise have no backup.
 *
 * Only a plain file with the size of a whole snapshot counts, so that other files stay.
 * NAME stays, and does not count, while a file NAME.keep exists.
 * NAME.part is deleted when no save has written to it for ten minutes.
 *
 * Both functions print what they delete on stderr. They return 0, or print an error and return
 * an exit status.
 */
#ifndef DECREE_CMD_SNAPSHOT_SERIES_H
#define DECREE_CMD_SNAPSHOT_SERIES_H

#include <stdbool.h>
#include <stdint.h>

/* Deletes all snapshots but `file`, which has just been saved, and the newest count - 1 others. */
int snapshot_series_trim(const char *file, const char *pattern, uint64_t count);

/* The cluster of the server that is being saved. It is all zero if the server does not report it. */
struct series_cluster {
    uint64_t identity;
    bool began_with_data; /* It was restored or recovered. */
};

/* Makes room for another attempt to save `file`, a snapshot of `cluster`. It deletes more than
 * `bytes` of old snapshots, if it can. */
int snapshot_series_make_room(const char *file, const char *pattern, struct series_cluster cluster,
                              uint64_t bytes, bool *ret_has_deleted);

#endif
