/* SPDX-License-Identifier: MIT */
/* auth_state.h -- holds the state of authentication that is local to one member. Users and roles
 * are in the store.
 *
 * It also performs --reset-root-password, once for each start. That change is made in the
 * server's name and needs no login, because a person who can start a member can change its data
 * anyway.
 */
#ifndef DECREE_ETCD_AUTH_STATE_H
#define DECREE_ETCD_AUTH_STATE_H

#include "auth_tokens.h"
#include "logger.h"
#include "login_cache.h"
#include "setting_table.h"

struct auth_state {
    /* Before auth_state_init(), set the fields from here to root_hash, and zero the rest. */
    struct backend *backend;
    struct tasks *tasks;
    const struct etcd_ports *ports;
    const struct settings *settings;
    const struct logger *logger;
    const char *root_hash; /* NULL unless a new password for root waits to be proposed */
    struct task upkeep;
    uint64_t warn_ms; /* No JWT with a future revision is logged before this time. */
    uint64_t logins, logins_refused, logins_hashed, requests_over_limit;
    struct auth_tokens tokens;
    struct login_cache login_cache;
};

/* Initializes the state. Release the state after an error too, and only after the tasks have
 * stopped. Errors: NOMEM. */
[[nodiscard]] int auth_state_init(struct auth_state *auth);
void auth_state_release(struct auth_state *auth);

static inline void auth_audit(const struct auth_state *auth, const struct audit_entry *entry)
{
    auth->ports->audit(auth->ports->context, entry);
}

#endif
