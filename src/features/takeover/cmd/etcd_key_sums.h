/* SPDX-License-Identifier: MIT */
/* etcd_key_sums.h -- computes the checksums by which the folders of etcd's members are compared.
 *
 * The checksum at a revision covers what a read of all keys returns, so it does not depend on
 * compactions. It is the XOR of one number for each key, with the lowest bit set. That number is
 * a chain of XXH3, in which each result is the next seed, and the first seed is 0: over the key,
 * over the value, and over create_revision, mod_revision, version and lease as 4 x 8 bytes,
 * little-endian.
 */
#ifndef DECREE_CMD_ETCD_KEY_SUMS_H
#define DECREE_CMD_ETCD_KEY_SUMS_H

#include "etcd_database.h"
#include "takeover_plan.h"

/* Fills in the checksum for each revision of `sums`, in one pass over the database. It needs about
 * 60 bytes of memory for each key. Errors: as etcd_database_read(). */
[[nodiscard]] int etcd_key_sums(struct bolt_file file, struct etcd_database *database,
                                struct takeover_key_sums *sums);

#endif
