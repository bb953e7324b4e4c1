/* SPDX-License-Identifier: MIT */
/* applier_founding.h -- loads the first state of a new cluster into a machine on disk, before its engine opens it.
 * The bytes are those of a peer's stream (applier_state.h). All calls of the machine are on the caller's thread. */
#ifndef DECREE_MEMBER_APPLIER_FOUNDING_H
#define DECREE_MEMBER_APPLIER_FOUNDING_H

#include "applier.h"

struct applier_founding;

/* The state has this version, and gets this position. Returns NULL without memory. */
struct applier_founding *applier_founding_new(const struct decree_disk_machine *machine,
                                              void *context,
                                              const struct decree_machine_versions *versions,
                                              uint32_t version, struct decree_position position);

/* Opens the machine. Errors: the machine's; IDENTITY if its files have a state, unless an earlier attempt has loaded this one. */
[[nodiscard]] int applier_founding_begin(struct applier_founding *founding);
[[nodiscard]] int applier_founding_add(struct applier_founding *founding, const uint8_t *data,
                                       size_t size);

/* Makes the state durable, and writes the machine's part of a checkpoint for it. */
[[nodiscard]] int applier_founding_end(struct applier_founding *founding,
                                       uint8_t ret_head[static APPLIER_HEAD_BYTES]);

/* Explains the last error. */
const char *applier_founding_reason(const struct applier_founding *founding);

/* Drops an unfinished load, and closes the machine. */
void applier_founding_free(struct applier_founding *founding);

#endif
