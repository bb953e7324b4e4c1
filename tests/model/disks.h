/* SPDX-License-Identifier: MIT */
/* disks.h -- reports when a core's records become durable, and what a restart has found.
 *
 * A record is durable when the journal reports it to the core, or when a restart reads it back.
 */
#ifndef DECREE_TESTS_MODEL_DISKS_H
#define DECREE_TESTS_MODEL_DISKS_H

#include "core.h"

/* Call this when a core is opened, before it is restored. */
void disks_on_open(const struct decree_paxos *paxos);

/* Call the first before the core takes an event, and the second afterwards. */
void disks_before_step(const struct decree_paxos *paxos, const struct decree_event *event);
void disks_after_step(const struct decree_paxos *paxos, const struct decree_event *event);

void disks_on_take(const struct decree_paxos *paxos, const struct decree_effects *effects);

/* Reports the vote that the core has in an undecided slot. */
void disks_put_vote(const struct decree_paxos *paxos, decree_slot slot);

#endif
