/* SPDX-License-Identifier: MIT */
/* password_hash.h -- checks the form of passwords and of bcrypt hashes. The hashing itself is
 * behind etcd_ports.h. */
#ifndef DECREE_ETCD_PASSWORD_HASH_H
#define DECREE_ETCD_PASSWORD_HASH_H

#include "etcd_ports.h"

#define PASSWORD_COST_MIN 4u
#define PASSWORD_COST_MAX 31u

/* Returns true if bcrypt takes the whole password into account. */
bool password_is_usable(struct kv_bytes password);

/* Returns the cost of a bcrypt hash, or 0 if the bytes are not such a hash. */
uint32_t password_hash_cost(struct kv_bytes hash);

/* Prepares the hashing of a password, which must be usable. A malformed `known` hash is treated as
 * if there were none. */
void password_work_init(struct password_work *work, struct kv_bytes password, struct kv_bytes known,
                        uint32_t cost);

/* Returns true if the two secrets are equal. It takes the same time wherever they differ. */
bool secrets_are_equal(const void *one, const void *other, size_t size);

bool password_work_matches(const struct password_work *work);

#endif
