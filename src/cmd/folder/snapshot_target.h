/* SPDX-License-Identifier: MIT */
/* snapshot_target.h -- the place that a command writes a snapshot to. Only a plain file is ever replaced, and
 * one with data only if the caller has a proof that the new snapshot continues it.
 *
 *     the path leads to                        the snapshot
 *     nothing, or a plain file                 is written to FILE.part, which is synced and renamed; links stay
 *     standard output, a pipe, or a device     is written through
 *     a terminal, a disk, a folder, a socket   is refused, and so is a link without a target
 *
 * Functions return 0, or an exit status after an error text on stderr.
 */
#ifndef DECREE_CMD_SNAPSHOT_TARGET_H
#define DECREE_CMD_SNAPSHOT_TARGET_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

struct snapshot_target {
    int file;
    bool is_stdout;
    bool is_full; /* Writing FILE.part has failed for lack of space. */
    /* This says why an existing file with data must stay, as the text behind "because". A caller that has
     * the proof sets it to NULL. */
    const char *objection;
    char path[PATH_MAX];
    /* This is empty if the snapshot goes straight to a pipe or device. */
    char part[PATH_MAX + sizeof(".part")];
};

[[nodiscard]] int snapshot_target_open(struct snapshot_target *target, const char *path);
[[nodiscard]] int snapshot_target_write(struct snapshot_target *target, const uint8_t *data,
                                        size_t size);

/* Closes the target. If status is 0, FILE.part becomes FILE. Otherwise it deletes FILE.part, and
 * returns status. */
[[nodiscard]] int snapshot_target_close(struct snapshot_target *target, int status);

#endif
