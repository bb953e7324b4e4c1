/* SPDX-License-Identifier: MIT */
/* kv_exchange.h -- implements machine_exchange.h for the store, so that members can send it to each other.
 *
 * The receiver's hint says what it needs. Its first byte is the kind, and each number has 8 bytes, little-endian.
 *
 *     (empty)   the whole store
 *     1         the changes since the receiver's state; the fields of struct delta_base follow
 *     2         the records of a damaged slab; main and sub of its first revision follow, then those of its last
 *     3         like 1, or like the empty hint if nothing follows; but an image with damaged values is accepted too
 *
 * Commit decdb127 is the first that sends kind 3.
 *
 * For a damaged slab, the stream has the bytes of kv_repair_give(). Any other stream begins with a byte:
 *
 *     1         an image follows (image.h), which the receiver loads beside its store
 *     2         a delta follows (delta.h), which the receiver adds to its store in place
 */
#ifndef DECREE_ETCD_KV_EXCHANGE_H
#define DECREE_ETCD_KV_EXCHANGE_H

#include "kv_backend.h"

/* Returns the functions that transfer the store, with the backend as their context. From now on,
 * the backend holds back a command that needs damaged records until they are repaired. */
struct machine_exchange kv_exchange_port(struct kv_backend *backend);

#endif
