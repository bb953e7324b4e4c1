/* SPDX-License-Identifier: MIT */
/* replica_start.h -- decree serve --auto-join: reads its flags, and founds or joins a cluster if
 * the member's folder has no data. */
#ifndef DECREE_CMD_REPLICA_START_H
#define DECREE_CMD_REPLICA_START_H

#include "serve_flags.h"
#include "serve_options.h"

/* Sets replicas, cluster and self from options->settings, if these have --auto-join. Errors:
 * INVALID. An error's text goes to `error_text`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int replica_flags_read(struct serve_options *options, const struct serve_flags *flags,
                                     char *error_text);

/* Works like serve_run(), for a member with --auto-join. */
[[nodiscard]] int replica_serve(struct serve_options *options, char *error_text);

/* Carries out --request-founding. Returns 0 only if the replicas have a cluster. */
[[nodiscard]] int replica_request_founding(const struct serve_options *options, char *error_text);

#endif
