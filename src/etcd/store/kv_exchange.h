/* SPDX-License-Identifier: MIT */
/* kv_exchange.h -- implements machine_exchange.h for the store, so that members can send it to each other.
 *
 *     hint     empty: the receiver needs the whole store
 *              1, and 8 bytes each for the fields of struct delta_base. Numbers are little-endian
 *              2, and 8 bytes each for main and sub of the first and of the last revision of a damaged slab
 *              3, and the same fields as after 1, or nothing: the receiver also accepts an image with damaged values.
 *                 Commit decdb127 is the first that sends it. Release 0.3.0 takes it for an empty hint
 *     stream   1, and an image (image.h), which the receiver loads beside its store
 *              2, and a delta (delta.h), which the receiver adds to its store in place
 *              for a damaged slab: the bytes of kv_mend_give()
 */
#ifndef DECREE_ETCD_KV_EXCHANGE_H
#define DECREE_ETCD_KV_EXCHANGE_H

#include "kv_backend.h"

/* Returns the functions that transfer the store, with the backend as their context. From now on,
 * the backend holds back a command that needs damaged records until they are repaired. */
struct machine_exchange kv_exchange_port(struct kv_backend *backend);

#endif
