/* SPDX-License-Identifier: MIT */
/* kv_exchange.h -- the store behind the port machine_exchange.h.
 *
 *     hint     empty: the receiver needs the whole store
 *              1, and 8 bytes each for the fields of struct delta_base. Numbers are little-endian
 *     stream   1, and an image (image.h), which the receiver loads beside its store
 *              2, and a delta (delta.h), which it takes in place
 */
#ifndef DECREE_ETCD_KV_EXCHANGE_H
#define DECREE_ETCD_KV_EXCHANGE_H

#include "kv_backend.h"

/* The backend is its context. */
struct machine_exchange kv_exchange_port(struct kv_backend *backend);

#endif
