/* SPDX-License-Identifier: MIT */
/* given_snapshot.h -- reads a file that the user has passed to a command as a native snapshot.
 *
 * The user may also pass the base.snapshot of a new data folder, which only lists slab files
 * (base_image.h). The store is then loaded from these slab files, and turned back into the
 * snapshot that it was restored from. No file of that folder changes.
 */
#ifndef DECREE_CMD_GIVEN_SNAPSHOT_H
#define DECREE_CMD_GIVEN_SNAPSHOT_H

#include "snapshot_file.h"

/* These work like snapshot_file_check() and snapshot_file_load(), but also accept a base.snapshot
 * that is an image. */
[[nodiscard]] int given_snapshot_check(const char *path, struct snapshot_summary *ret_summary,
                                       char *error_text);
[[nodiscard]] int given_snapshot_load(const char *path, const struct kv_options *options,
                                      struct kv **ret_kv, struct snapshot_summary *ret_summary,
                                      char *error_text);

#endif
