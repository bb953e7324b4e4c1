/* SPDX-License-Identifier: MIT */
/* auth_state.h -- the parts of authentication that belong to one member. Users and roles are in the store.
 *
 *     auth_state_init() -> auth_state_start() -> auth_state_close() -> the loop ends -> auth_state_release()
 */
#ifndef DECREE_SERVER_AUTH_STATE_H
#define DECREE_SERVER_AUTH_STATE_H

#include "audit_log.h"
#include "auth_tokens.h"
#include "auth_workers.h"
#include "login_cache.h"
#include "root_reset.h"

struct auth_state {
    struct loop_part part;
    uv_loop_t *loop;
    struct backend *backend;
    bool common_names;
    uint32_t bcrypt_cost, user_requests_max;
    uint64_t logins, logins_refused, logins_hashed, requests_over_limit;
    struct auth_tokens tokens;
    struct auth_workers hashers, signers; /* apart, so that wrong passwords delay no signature */
    struct audit_log audit;
    struct root_reset root_reset;
    struct login_cache login_cache;
};

/* auth is all zero, and is to be released after an error too. Errors, with a sentence: INVALID, IO, NOMEM. */
int auth_state_init(struct auth_state *auth, uv_loop_t *loop, struct backend *backend,
                    const struct auth_options *options, const struct logger *logger,
                    char *error_text);
void auth_state_start(struct auth_state *auth);

/* After the deferred calls have closed. */
void auth_state_close(struct auth_state *auth, void (*closed)(void *context), void *context);
void auth_state_release(struct auth_state *auth);

#endif
