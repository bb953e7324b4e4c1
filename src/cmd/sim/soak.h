/* SPDX-License-Identifier: MIT */
/* soak.h -- decree sim --forever (a "soak"): distributes seeds to worker processes, and keeps the
 * runs that fail. */
#ifndef DECREE_CMD_SOAK_H
#define DECREE_CMD_SOAK_H

#include "soak_plan.h"

/* Runs `decree sim --forever`, and returns the exit status. SIGINT, SIGTERM and SIGHUP stay
 * blocked. */
[[nodiscard]] int soak_run(const struct soak_plan *plan, bool json);

#endif
