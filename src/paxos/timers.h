/* SPDX-License-Identifier: MIT */
/* timers.h -- runs the core's timers. */
#ifndef DECREE_PAXOS_TIMERS_H
#define DECREE_PAXOS_TIMERS_H

#include "core.h"

/* Runs every timer that has expired. */
void timers_wake(struct decree_paxos *paxos);

/* Reads were sent: sets the timer that sends them again if they are not confirmed. */
void timers_watch_reads(struct decree_paxos *paxos);

#endif
