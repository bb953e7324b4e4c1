/* SPDX-License-Identifier: MIT */
/* metrics_auth.c -- the metrics of logins, tokens and the audit log. */
#include "metrics_inside.h"

#include "auth_state.h"
#include "system_ports.h"

void metrics_auth_put(const struct auth_state *auth, const struct system_ports *system,
                      struct byte_buffer *out)
{
    const struct kv *kv = auth->backend->ops->kv(auth->backend);
    const struct {
        const char *name, *type, *help;
        uint64_t number;
    } rows[] = {
        {"etcd_debugging_auth_revision", "gauge", "Revision of the users and roles.",
         kv_auth_revision(kv)},
        {"decree_auth_enabled", "gauge", "Whether authentication is on.", kv_auth_is_enabled(kv)},
        {"decree_auth_logins_total", "counter", "Logins that got a token from this member.",
         auth->logins},
        {"decree_auth_logins_refused_total", "counter",
         "Logins that this member refused while authentication was on.", auth->logins_refused},
        {"decree_auth_logins_hashed_total", "counter", "Logins whose password was hashed.",
         auth->logins_hashed},
        {"decree_auth_passwords_waiting", "gauge", "Passwords that wait to be hashed.",
         system->hashers.queued},
        {"decree_auth_tokens", "gauge", "Tokens in this member's memory.",
         auth->tokens.table.count},
        {"decree_auth_requests_over_limit_total", "counter",
         "Requests refused because of --max-user-requests.", auth->requests_over_limit},
        {"decree_audit_lines_dropped_total", "counter", "Audit lines that were not written.",
         system->audit.dropped},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        metrics_family(out, rows[i].name, rows[i].type, rows[i].help);
        metrics_number(out, rows[i].name, NULL, rows[i].number);
    }
}
