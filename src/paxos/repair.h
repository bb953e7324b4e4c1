/* SPDX-License-Identifier: MIT */
/* repair.h -- lets the engine repair a node that has lost records, by giving its core decisions and
 * votes outside of the protocol. member/repair/member_repair.h says when that is safe. */
#ifndef DECREE_PAXOS_REPAIR_H
#define DECREE_PAXOS_REPAIR_H

#include <decree/paxos.h>

/* These handle the events LEARN (decisions) and ADOPT (another node's votes). Errors: FULL,
 * INVALID. */
[[nodiscard]] int core_learn(struct decree_paxos *paxos, const struct decree_pvalue *pvalues,
                             uint32_t count);
[[nodiscard]] int core_adopt(struct decree_paxos *paxos, const struct decree_pvalue *pvalues,
                             uint32_t count);

/* Sets whether the core is passive. A passive core never tries to become leader, not even as the
 * only voter. */
void paxos_set_passive(struct decree_paxos *paxos, bool passive);

/* An absent core never tries to become leader either. The end of its absence, unlike that of a
 * repair, does not make its promise count as durable. */
void paxos_set_absent(struct decree_paxos *paxos, bool absent);

/* Makes the core wait this much longer for another leader before it tries to become leader itself.
 * A requested campaign does not wait. */
void paxos_set_reluctance(struct decree_paxos *paxos, uint64_t reluctance_ns);

/* Makes the next incarnation higher than this one. Call it after the last RESTORE. */
void paxos_skip_incarnations(struct decree_paxos *paxos, uint64_t incarnation);

/* Returns true once the record of this start, with its incarnation, is durable. */
bool paxos_has_booted(const struct decree_paxos *paxos);

/* Returns true if the caller has taken the records for all delivered slots and all votes. */
bool paxos_has_recorded(const struct decree_paxos *paxos);

/* Returns this node's vote in a slot that is not delivered, or NULL. The vote is borrowed until the
 * next step or take. */
const struct decree_pvalue *paxos_vote(const struct decree_paxos *paxos, decree_slot slot);

/* Returns true if this node leads, but still lacks slots that were decided before its ballot. */
bool paxos_leads_after_gap(const struct decree_paxos *paxos);

/* Returns the size of the values in slots that are not delivered. */
uint64_t paxos_ahead_bytes(const struct decree_paxos *paxos);

/* Returns the ballot that has chosen the present configuration. All earlier slots were chosen in
 * this ballot, or in lower ones. */
struct decree_ballot paxos_configured_ballot(const struct decree_paxos *paxos);

/* Returns the settings, with the defaults filled in. */
const struct decree_config *paxos_config(const struct decree_paxos *paxos);

#endif
