/* SPDX-License-Identifier: MIT */
/* serve_security.h -- completes the options of a member with TLS and users, and decides which address has TLS. */
#ifndef DECREE_CMD_SERVE_SECURITY_H
#define DECREE_CMD_SERVE_SECURITY_H

#include "serve_options.h"
#include "tls_flags.h"

#define SECURITY_HOSTS_BYTES ((3 * SERVE_ADDRESSES_MAX + 2) * CLUSTER_HOST_BYTES)

struct serve_security {       /* This holds the texts that the options borrow. */
    const char *fixtures_dir; /* The owner sets this. Self-signed certificates are kept below it. */
    struct tls_paths client_paths, peer_paths;
    /* The caller sets this if the members of this start come from SRV records of that domain. */
    const char *discovered_domain;
    char auto_hosts[SECURITY_HOSTS_BYTES];
};

/*
 * The options must already have their settings, addresses, members and data folder. Errors:
 * INVALID.
 */
int serve_security_read(struct serve_security *security, struct serve_options *options,
                        const struct serve_flags *flags, char *error_text);

/* Warns of flags without effect, and of client addresses that stay without TLS. */
void serve_security_warn(const struct serve_options *options, const struct serve_flags *flags);

#endif
