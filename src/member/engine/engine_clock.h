/* SPDX-License-Identifier: MIT */
/* engine_clock.h -- the time of a machine (tick and wake_at in decree/node.h), as the engine's owner sees it. */
#ifndef DECREE_MEMBER_ENGINE_CLOCK_H
#define DECREE_MEMBER_ENGINE_CLOCK_H

#include "engine.h"

/* Returns the time at the applied slot, in milliseconds since 1970, or 0 if the log has none yet. */
uint64_t engine_logged_ms(const struct engine *engine);

/* Returns when this leader needs a turn to wake its machine, on the clock of engine_set_now(), or UINT64_MAX. A pause
 * (engine_rest.h) does not postpone that. */
uint64_t engine_alarm_at(const struct engine *engine);

/* Returns how far this member's wall clock is ahead of the cluster's time, or 0 if that is unknown. */
int64_t engine_clock_error_ms(const struct engine *engine);

/* Returns true if this member has had to choose among clocks that disagree; see timekeeper.h. */
bool engine_has_guessed_time(const struct engine *engine);

#endif
