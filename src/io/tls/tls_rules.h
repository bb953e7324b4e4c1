/* SPDX-License-Identifier: MIT */
/* tls_rules.h -- a checked copy of a context's settings. It never changes, so any thread may read it. */
#ifndef DECREE_TLS_TLS_RULES_H
#define DECREE_TLS_TLS_RULES_H

#include "tls_context.h"

#define TLS_RULES_STRINGS_MAX 16u
#define TLS_CIPHERS_BYTES 1024u

struct tls_rules {
    /* The settings, with defaults filled in and unset strings as NULL. With auto_folder,
     * cert_file and key_file hold the paths of the self-signed pair. If the user has named these
     * files, auto_folder is NULL. */
    struct tls_settings settings;
    bool verifies_clients, verifies_servers;
    char ciphers[TLS_CIPHERS_BYTES]; /* for TLS 1.2, in OpenSSL's notation */
    char *strings[TLS_RULES_STRINGS_MAX];
    uint32_t string_count;
};

/* Checks and copies the settings. The caller releases the rules even after a failure. Errors:
 * INVALID, NOMEM. */
[[nodiscard]] int tls_rules_init(struct tls_rules *rules, const struct tls_settings *settings,
                                 char *error_text);
void tls_rules_release(struct tls_rules *rules);

/* Checks a list of cipher suites. Returns INVALID if a name is not one of Go's. */
[[nodiscard]] int tls_rules_check_ciphers(const char *list, char *error_text);

#endif
