/* SPDX-License-Identifier: MIT */
/* rest.h -- lets an idle core free most of its memory. The functions are in open.c.
 *
 * The tables of a core take 9 MB with the default limits. A core that is opened with the
 * allocator `pages` keeps its tables in one block, and can free that block while all tables are
 * empty. The log of such a core also keeps only few old slots in memory (log.h). The core
 * behaves as usual, except that it more often reads decided slots from the journal when a peer
 * asks for them.
 */
#ifndef DECREE_PAXOS_REST_H
#define DECREE_PAXOS_REST_H

#include <decree/paxos.h>

#include "pages.h"

/* Works like decree_paxos_open() or decree_paxos_open_guest(). `pages` is borrowed. Unless it is
 * NULL, it provides the memory instead of config.alloc. */
[[nodiscard]] int paxos_open_in(struct decree_paxos **ret_paxos, const struct decree_config *config,
                                bool is_guest, const struct pages *pages);

/* Returns true if nothing waits, and each slot that the node knows of is decided, delivered and
 * durable. Call it after decree_paxos_take(). */
bool paxos_is_calm(const struct decree_paxos *paxos);

/* Makes the core keep only recent slots in memory (log.h), and fetch older ones from the journal.
 * Call it right after opening the core. */
void paxos_keep_recent(struct decree_paxos *paxos);

/* Makes a leader announce each decision to all members at once, unless proposals come so fast that
 * the next p2a will carry it. This suits members that pass each decision on to clients. */
void paxos_announce_promptly(struct decree_paxos *paxos);

/* Frees the tables if paxos_is_calm() is true, and the core has `pages` and no vote for an
 * undecided slot. paxos_rise() must then be called before the next step or take. */
void paxos_rest(struct decree_paxos *paxos);

/* Allocates the tables again after paxos_rest(). Does nothing if the core has them. Returns false
 * if memory runs out. */
bool paxos_rise(struct decree_paxos *paxos);

/* Gives the memory pages that contain only zeros back to the system. This covers the core's struct
 * and the bitmaps that follow it; see pages.h. */
void paxos_trim(struct decree_paxos *paxos);

#endif
