/* SPDX-License-Identifier: MIT */
/* mirror.h -- copies the keys under a prefix to another cluster, and then each change of them.
 *
 *     Range at revision R, page by page  -->  one put for each key
 *     Watch from R + 1                   -->  one txn for each revision
 *
 * A write with an unknown outcome ends the mirror. If it were repeated, its first copy could arrive after a later
 * change, and undo that.
 */
#ifndef DECREE_CMD_MIRROR_H
#define DECREE_CMD_MIRROR_H

#include <stdatomic.h>

#include "client.h"

struct mirror_options {
    const char *prefix, *destination_prefix; /* may be empty */
    int64_t revision; /* of the first change; below 2: copy the present keys first */
    size_t txn_ops_max;
};

/* Adds each written key to *count. Returns an exit status, after an error text on stderr. */
int mirror_run(const struct mirror_options *options, struct client *source,
               struct client *destination, atomic_size_t *count);

#endif
