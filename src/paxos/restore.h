/* SPDX-License-Identifier: MIT */
/* restore.h -- restores the core from the records of its journal. */
#ifndef DECREE_PAXOS_RESTORE_H
#define DECREE_PAXOS_RESTORE_H

#include "core.h"

/* Restores one record of the journal, oldest first. Errors: CORRUPT if it contradicts the records
 * before; FULL if the caller must first fetch decisions with decree_paxos_take(). */
[[nodiscard]] int core_restore(struct decree_paxos *paxos, const struct decree_record *record);

#endif
