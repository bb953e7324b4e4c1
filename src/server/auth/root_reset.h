/* SPDX-License-Identifier: MIT */
/* root_reset.h -- --reset-root-password: gives root the password in a file, once for each start.
 *
 * A person who can start a member can change its data anyway, so the change is made in the server's name.
 */
#ifndef DECREE_SERVER_ROOT_RESET_H
#define DECREE_SERVER_ROOT_RESET_H

#include "audit_log.h"
#include "backend.h"
#include "password_hash.h"

struct root_reset {
    struct backend *backend; /* the owner sets these three */
    struct audit_log *audit;
    const struct logger *logger;
    bool is_due;
    char hash[PASSWORD_HASH_BYTES];
};

/* Reads the file's first line and hashes it, on this thread: call it before the loop runs. Errors, with a
 * sentence: IO, INVALID, NOMEM. */
int root_reset_prepare(struct root_reset *reset, const char *path, uint32_t cost, char *error_text);

/* Proposes the change if the cluster can take it. To be called from time to time while it is due. */
void root_reset_try(struct root_reset *reset);

#endif
