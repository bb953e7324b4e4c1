/* SPDX-License-Identifier: MIT */
/* soak.h -- decree sim --forever: hands out seeds to worker processes, and keeps their findings. */
#ifndef DECREE_CMD_SOAK_H
#define DECREE_CMD_SOAK_H

#include "soak_plan.h"

/* Runs the soak. Returns the exit status. SIGINT, SIGTERM and SIGHUP stay blocked. */
int soak_run(const struct soak_plan *plan, bool json);

#endif
