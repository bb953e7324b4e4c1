/* SPDX-License-Identifier: MIT */
/* timers.h -- runs the core's timers. */
#ifndef DECREE_PAXOS_TIMERS_H
#define DECREE_PAXOS_TIMERS_H

#include "core.h"

/* Runs every timer that has expired. */
void timers_wake(struct decree_paxos *paxos);

/* Sets the timer that sends unconfirmed reads again. Call this after reads were sent. */
void timers_watch_reads(struct decree_paxos *paxos);

/* Makes a leader's next heartbeat due now, so that a peer that has just connected need not wait for it.
 * Returns true if it has done that; the caller then wakes the core. */
bool paxos_hasten_heartbeat(struct decree_paxos *paxos);

#endif
