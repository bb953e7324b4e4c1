/* SPDX-License-Identifier: MIT */
/* serve_checks.h -- reads etcd's flags and feature gates for its checks of corruption. */
#ifndef DECREE_CMD_SERVE_CHECKS_H
#define DECREE_CMD_SERVE_CHECKS_H

#include "serve_settings.h"

/* Errors: INVALID, with a text of SENTENCE_BYTES. */
int serve_checks_read(struct serve_settings *settings, const struct etcd_flags *etcd,
                      char *error_text);

#endif
