/* SPDX-License-Identifier: MIT */
/* save.h -- saves and loads the core's part of a snapshot, so that the journal's older records can
 * be deleted.
 *
 *     bytes   0  4  version of this form: 1; 2 after a change of members
 *             4  4  bytes in all
 *             8  8  slot: the snapshot has all commands up to it
 *            16  4  proposals_max
 *            20  4  number of members
 *            24     for each member: 4 bytes id, 4 zeros, 8 incarnation, 8 low, proposals_max / 8 bits;
 *                   see requests.h
 *                   in version 2: the ballot that has chosen the configuration, 8 bytes round, 4 node
 *                   4 bytes: size of the configuration that follows, see configuration.h; 0: that of
 *                   struct decree_config
 *                   8 bytes: XXH3 of all bytes before, seed 0
 *
 * Numbers are little-endian. Commit 17d1314 is the first that writes version 2.
 *
 * WHY A CUT IS SAFE. A node must never forget its incarnation, its promise, or a vote that another
 * node may still ask for. Votes up to the snapshot's slot need not be kept. These slots are
 * decided, so this node never votes there again, and a scout that asks learns that they are decided.
 *
 * core_rewrite() appends new records for everything else, from the present state. Each later change
 * has its own record after these. So the journal may be cut before the first rewritten record: the
 * rest of it and the snapshot restore the same acceptor as the whole journal would.
 *
 * A snapshot contains no promise and no vote. So a node that loads a peer's snapshot keeps its own
 * promise and votes.
 */
#ifndef DECREE_PAXOS_SAVE_H
#define DECREE_PAXOS_SAVE_H

#include "core.h"

/* Loads the bytes that decree_paxos_save() has written. Errors: CORRUPT, INVALID, MISUSE. */
[[nodiscard]] int core_load(struct decree_paxos *paxos, const uint8_t *data, size_t size);

/* Appends records again for all that must survive when the older journal is deleted: the
 * incarnation, the promise and all votes above the delivered slots. Errors: FULL. */
[[nodiscard]] int core_rewrite(struct decree_paxos *paxos);

#endif
