/* SPDX-License-Identifier: MIT */
/* given_snapshot.h -- reads a file that the user has given to a command as a native snapshot.
 *
 * The file may also be the base.snapshot of a new data folder, which only lists slab files
 * (base_image.h). Its store is then loaded from the slab files beside it, and yields the bytes of
 * the snapshot that it was made from. No file of that folder changes.
 */
#ifndef DECREE_CMD_GIVEN_SNAPSHOT_H
#define DECREE_CMD_GIVEN_SNAPSHOT_H

#include "snapshot_file.h"

/* These work like snapshot_file_check() and snapshot_file_load(), but also accept a base.snapshot
 * that is an image. */
int given_snapshot_check(const char *path, struct snapshot_summary *ret_summary, char *sentence);
int given_snapshot_load(const char *path, const struct kv_options *options, struct kv **ret_kv,
                        struct snapshot_summary *ret_summary, char *sentence);

#endif
