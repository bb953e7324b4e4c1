/* SPDX-License-Identifier: MIT */
/* txn_duplicates.h -- checks etcd's rule that a txn must not put a key twice. */
#ifndef DECREE_ETCD_TXN_DUPLICATES_H
#define DECREE_ETCD_TXN_DUPLICATES_H

#include "arena.h"
#include "command.h"

/* Returns true if some path through the txn puts a key twice, or puts a key that it also deletes.
 * Deletions may overlap, and so may the two branches of a txn, since only one is taken. If the
 * arena runs out, the result is false and meaningless. */
bool txn_has_duplicates(struct arena *arena, const struct command_txn *txn);

#endif
