/* SPDX-License-Identifier: MIT */
/* status_names.h -- prints the table of `decree status`. It shows the members' names and releases,
 * the members that are down, and serious findings. */
#ifndef DECREE_CMD_STATUS_NAMES_H
#define DECREE_CMD_STATUS_NAMES_H

#include "each_endpoint.h"

/* Asks the endpoints for their status, and prints it. Returns the exit status. */
[[nodiscard]] int status_show(const struct each_endpoint_settings *settings);

#endif
