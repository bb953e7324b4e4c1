/* SPDX-License-Identifier: MIT */
/* status_names.h -- `decree status` for people: with names, releases, rows for members that are down, and grave findings. */
#ifndef DECREE_CMD_STATUS_NAMES_H
#define DECREE_CMD_STATUS_NAMES_H

#include "each_endpoint.h"

/* Returns the exit status. */
int status_show(const struct each_endpoint_settings *settings);

#endif
