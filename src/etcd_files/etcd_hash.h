/* SPDX-License-Identifier: MIT */
/* etcd_hash.h -- computes the hash that etcd's HashKV returns for the same history and the same compacted revision.
 *
 * The hash at revision R is one CRC-32C over the word "key" and these entries of etcd_history.h:
 *
 * - Above the compacted revision: all entries up to R.
 * - Up to the compacted revision: the entries that a read at R returns. If no key exists at R, it
 *   is instead all puts that the compaction has kept.
 *
 * etcd returns this number once its compaction has ended. decree's hash never depends on the progress
 * of a compaction.
 */
#ifndef DECREE_ETCD_ETCD_HASH_H
#define DECREE_ETCD_ETCD_HASH_H

#include "kv.h"

struct etcd_hasher;

/* These create a hasher, hash the next slice, return the result, and free the hasher. They work
 * like kv_hasher_new() and its functions. */
enum kv_error etcd_hasher_new(const struct kv *kv, int64_t revision,
                              struct etcd_hasher **ret_hasher);
bool etcd_hasher_step(struct etcd_hasher *hasher);
uint32_t etcd_hasher_sum(const struct etcd_hasher *hasher);
void etcd_hasher_free(struct etcd_hasher *hasher);

#endif
