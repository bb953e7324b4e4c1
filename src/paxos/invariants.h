/* SPDX-License-Identifier: MIT */
/* invariants.h -- checks that cores keep the invariants of "Paxos Made Moderately Complex" (PMMC),
 * under that paper's names.
 *
 *   one acceptor   A1  the promise only grows
 *                  A2  a pvalue is accepted only in the promised ballot
 *                  A3  an accepted pvalue stays until a higher ballot replaces it
 *   any two        A4  in one ballot, a slot is accepted with one command only
 *   a quorum       A5  once a vote quorum has accepted a command, higher ballots accept no other
 *   commanders     C1  one command for each ballot and slot; checked by tests/paxos/cores.c
 *                  C2  A5, for the commands that are proposed
 *   leaders        L1  a leader's own acceptor has promised its ballot and accepted its proposals
 *   replicas       R1  one command is decided for each slot
 *                  R2  every slot below slot_out is decided
 *                  R3  decisions are delivered in order and without gaps
 *                  R4  decided and delivered only grow
 *                  R5  no slot is proposed a window or more above slot_out
 *
 * Each function returns NULL if the invariants hold, otherwise a static sentence that names the
 * broken one. They change nothing, so a test may call them after each event.
 */
#ifndef DECREE_PAXOS_INVARIANTS_H
#define DECREE_PAXOS_INVARIANTS_H

#include "core.h"

/* An earlier state of a core, for comparison. None of these numbers may ever decrease. */
struct invariants_past {
    struct decree_ballot promised;
    decree_slot decided, delivered;
};

/* Checks the invariants that concern one core alone. The list at the head of this file calls them
 * A2, L1, R2 and R5. */
const char *invariants_core(const struct decree_paxos *paxos);

/* Checks that a core's promise and its decided and delivered slots have not gone back (A1 and R4),
 * and then stores the present state in `past`. */
const char *invariants_growth(const struct decree_paxos *paxos, struct invariants_past *past);

/* Checks that the cores of a cluster agree in their votes and decisions (A4, A5 and R1), and calls
 * invariants_core() for each. A core that is down is NULL. */
const char *invariants_cluster(const struct decree_paxos *const *cores, uint32_t count);

#endif
