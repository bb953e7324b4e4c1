/* SPDX-License-Identifier: MIT */
/* password_hash.h -- bcrypt hashes of passwords, by libcrypt, in the form that etcd stores:
 *
 *     "$2a$"   2 digits: the cost   "$"   22 characters: the salt   31 characters: the hash
 */
#ifndef DECREE_SERVER_PASSWORD_HASH_H
#define DECREE_SERVER_PASSWORD_HASH_H

#include "command.h"

#define PASSWORD_BYTES_MAX 72u /* bcrypt ignores the rest */
#define PASSWORD_HASH_BYTES 60u
#define PASSWORD_COST_MIN 4u
#define PASSWORD_COST_MAX 31u

/* A plain value, so that another thread can work on a copy. Its owner wipes it. */
struct password_work {
    char password[PASSWORD_BYTES_MAX + 1];
    char known[PASSWORD_HASH_BYTES + 1]; /* gives salt and cost; empty: a new salt is drawn */
    uint32_t cost;                       /* with a new salt */
    char hash[PASSWORD_HASH_BYTES + 1];  /* the result; empty after a failure */
};

/* Whether bcrypt takes all of the password into account. */
bool password_is_usable(struct kv_bytes password);

/* Returns 0 if this is no bcrypt hash. */
uint32_t password_hash_cost(struct kv_bytes hash);

/* The password is usable. A known hash that is malformed counts as none. */
void password_work_init(struct password_work *work, struct kv_bytes password, struct kv_bytes known,
                        uint32_t cost);

/* argument is a struct password_work. Takes about 60 ms at cost 10, and twice as long for each further step. */
void password_work_run(void *argument);

bool password_work_matches(const struct password_work *work);

#endif
