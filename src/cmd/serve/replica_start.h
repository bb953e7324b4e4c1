/* SPDX-License-Identifier: MIT */
/* replica_start.h -- decree serve --auto-join: its flags, and the way from a folder without data to a member. */
#ifndef DECREE_CMD_REPLICA_START_H
#define DECREE_CMD_REPLICA_START_H

#include "serve_flags.h"
#include "serve_options.h"

/* Sets replicas, cluster and self from options->settings, if these have --auto-join. INVALID: sentence has
 * SENTENCE_BYTES. */
int replica_flags_read(struct serve_options *options, const struct serve_flags *flags,
                       char *sentence);

/* As serve_run(). */
int replica_serve(const struct serve_options *options, char *error_text);

#endif
