/* SPDX-License-Identifier: MIT */
/* serve_slips.h -- refuses slips in the settings with which a member would begin an empty store, or
 * leave a port open. Other unknown variables and keys only cause warnings, as in etcd. */
#ifndef DECREE_CMD_SERVE_SLIPS_H
#define DECREE_CMD_SERVE_SLIPS_H

#include "serve_flags.h"

/* Errors: INVALID. */
[[nodiscard]] int serve_slips_check(const struct serve_flags *flags, char *error_text);

#endif
