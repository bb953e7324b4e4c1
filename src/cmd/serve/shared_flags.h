/* SPDX-License-Identifier: MIT */
/* shared_flags.h -- the flags that `decree member add` prints for a new member, so that it gets
 * this member's settings. */
#ifndef DECREE_CMD_SHARED_FLAGS_H
#define DECREE_CMD_SHARED_FLAGS_H

#include "serve_flags.h"
#include "serve_options.h"

#define SHARED_FLAGS_BYTES 2560u

/* Writes the flags, quoted for a shell and each after a space. `text` needs SHARED_FLAGS_BYTES. */
void shared_flags_write(const struct serve_options *options, const struct serve_flags *flags,
                        char *text);

#endif
