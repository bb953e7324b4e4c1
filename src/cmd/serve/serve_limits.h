/* SPDX-License-Identifier: MIT */
/* serve_limits.h -- reads etcd's flags for the limits of requests and of history, and the limit of memory. */
#ifndef DECREE_CMD_SERVE_LIMITS_H
#define DECREE_CMD_SERVE_LIMITS_H

#include "serve_settings.h"

/* Errors: INVALID; error_text holds SENTENCE_BYTES. */
int serve_limits_read(struct serve_settings *settings, const struct etcd_flags *etcd,
                      char *error_text);

/* Finds the limit of memory. text: of --memory-limit; NULL: its variable counts. Errors: likewise. */
int serve_limits_read_memory(struct serve_options *options, const char *text, char *error_text);

#endif
