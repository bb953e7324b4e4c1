/* SPDX-License-Identifier: MIT */
/* rest.h -- a core that costs little memory while it has nothing to do; in open.c.
 *
 * The tables of a core take 9 MB with the default limits. Such a core has them in one block of fresh pages, and can
 * give that block back while all tables are empty. Its log keeps few slots (log.h). None of this changes what the core
 * does, except that a peer gets more of the decided slots from the journal.
 */
#ifndef DECREE_PAXOS_REST_H
#define DECREE_PAXOS_REST_H

#include <decree/paxos.h>

#include "pages.h"

/* As decree_paxos_open() or decree_paxos_open_guest(). pages is borrowed, and may be NULL; else config.alloc is not used. */
int paxos_open_in(struct decree_paxos **ret_paxos, const struct decree_config *config,
                  bool is_guest, const struct pages *pages);

/* Returns true if nothing waits, and each slot that the node knows of is decided, delivered and
 * durable. Call it after a take. */
bool paxos_is_calm(const struct decree_paxos *paxos);

/* Makes the core keep only recent slots in memory (log.h), and fetch older ones from the journal.
 * Call it right after opening the core. */
void paxos_keep_recent(struct decree_paxos *paxos);

/* Makes a leader announce each decision to all members at once, unless proposals come so fast that
 * the next p2a will carry it. This suits members that pass each decision on. */
void paxos_announce_promptly(struct decree_paxos *paxos);

/* Gives the tables back if the core is calm, has pages, and has no vote for an undecided slot.
 * Then it must rise before the next step or take. */
void paxos_rest(struct decree_paxos *paxos);

/* Allocates the tables of a resting core again. Does nothing if the core does not rest. Returns
 * false if memory runs out. */
bool paxos_rise(struct decree_paxos *paxos);

/* See pages_trim(). */
void paxos_trim(struct decree_paxos *paxos);

#endif
