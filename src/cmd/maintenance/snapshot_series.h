/* SPDX-License-Identifier: MIT */
/* snapshot_series.h -- deletes old snapshots, for `decree snapshot save --rotate`.
 *
 * It looks at the files in the new snapshot's folder whose names match a pattern. A snapshot is
 * deleted only if enough newer ones exist. These are read first, and must be undamaged. "Newer"
 * means both a later date and at least the same revision, so that a wrong clock does not displace
 * the good snapshots.
 *
 * A snapshot always stays if it names another cluster, has a later revision than the cluster, or is
 * too damaged to show its cluster. So an emptied or restored store never displaces the snapshots of
 * the store before it. That holds on a full disk too, where the save then fails: only the operator
 * knows which data matter. An undamaged snapshot that names no cluster is taken for one of the
 * present cluster.
 *
 * Only a plain file with the size of a whole snapshot counts, so that other files stay.
 * NAME stays, and does not count, while a file NAME.keep exists.
 * NAME.part is deleted when no save has written to it for ten minutes.
 *
 * The functions print what they delete on stderr. They return 0, or print an error and return
 * an exit status.
 */
#ifndef DECREE_CMD_SNAPSHOT_SERIES_H
#define DECREE_CMD_SNAPSHOT_SERIES_H

#include <stdint.h>

#include "snapshot_commands.h"

/* Deletes the snapshots for which `count` newer ones exist. `file` has just been saved, and is one
 * of those. */
int snapshot_series_trim(const char *file, const char *pattern, uint64_t count);

/* Makes room for another attempt to save `file`, a snapshot of `cluster`. It deletes more than
 * `bytes` of old snapshots, if it can. It fails if it can delete nothing. */
int snapshot_series_make_room(const char *file, const char *pattern, struct snapshot_origin cluster,
                              uint64_t bytes);

/* Checks that the new snapshot in `part` may be renamed to `file`. It fails if that would overwrite
 * a snapshot that has to stay. */
int snapshot_series_check_name(const char *file, const char *part);

#endif
