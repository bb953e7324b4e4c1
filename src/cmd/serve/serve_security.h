/* SPDX-License-Identifier: MIT */
/* serve_security.h -- adds the settings for TLS and users to a member's options, and decides which
 * addresses have TLS. */
#ifndef DECREE_CMD_SERVE_SECURITY_H
#define DECREE_CMD_SERVE_SECURITY_H

#include "serve_options.h"
#include "tls_flags.h"

#define SECURITY_HOSTS_BYTES ((3 * SERVE_ADDRESSES_MAX + 2) * CLUSTER_HOST_BYTES)

/* This holds the texts that the TLS settings in struct serve_options point to. */
struct serve_security {
    /* Self-signed certificates are kept below this folder. The caller sets it. */
    const char *fixtures_dir;
    struct tls_paths client_paths, peer_paths;
    /* If the members of this start come from the DNS's SRV records, the caller sets this to their
     * domain. */
    const char *discovered_domain;
    char auto_hosts[SECURITY_HOSTS_BYTES];
};

/* Adds the settings for TLS and users to the options. These must already have their settings,
 * addresses, members and data folder. Errors: INVALID. */
[[nodiscard]] int serve_security_read(struct serve_security *security,
                                      struct serve_options *options,
                                      const struct serve_flags *flags, char *error_text);

/* Warns of flags without effect, and of client addresses that stay without TLS. */
void serve_security_warn(const struct serve_options *options, const struct serve_flags *flags);

/* Records in the data folder, which must be locked, that the member runs with TLS, if it does. */
void serve_security_record(const struct serve_options *options);

/* This is `on_auth` of serve_options.h. It writes the file HAD_USERS_NAME. Errors: INVALID. */
[[nodiscard]] int serve_security_on_auth(const struct serve_options *options, bool is_open,
                                         bool is_joining, char *error_text);

#endif
