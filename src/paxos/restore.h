/* SPDX-License-Identifier: MIT */
/* restore.h -- restores the core from the records of its journal. */
#ifndef DECREE_PAXOS_RESTORE_H
#define DECREE_PAXOS_RESTORE_H

#include "core.h"

/* Takes in one record, oldest first. Errors: CORRUPT if it contradicts the records before; FULL if
 * decisions must be taken first. */
int core_restore(struct decree_paxos *paxos, const struct decree_record *record);

#endif
