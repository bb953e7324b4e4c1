/* SPDX-License-Identifier: MIT */
/* timers.h -- runs the core's timers. */
#ifndef DECREE_PAXOS_TIMERS_H
#define DECREE_PAXOS_TIMERS_H

#include "core.h"

/* Runs every timer that has expired. */
void timers_wake(struct decree_paxos *paxos);

/* Sets the timer that sends unconfirmed reads again. Call this after reads were sent. */
void timers_watch_reads(struct decree_paxos *paxos);

#endif
