/* SPDX-License-Identifier: MIT */
/* peer_certificates.h -- loads the TLS certificates of a library node or a synod, and watches their
 * files for changes.
 *
 *     open -> the host opens, runs and closes -> stop -> the loop ends -> release
 */
#ifndef DECREE_IO_PEER_CERTIFICATES_H
#define DECREE_IO_PEER_CERTIFICATES_H

#include <decree/node.h>

#include "tls_watch.h"

struct peer_certificates { /* all zero if the node has no TLS */
    struct tls_policy policy;
    struct tls_watch *watch;
};

/* This text tells the user how to enable TLS. It is appended to the error text when a member needs
 * TLS and has none. */
extern const char peer_certificates_advice[];

/* Returns true if any TLS option is set. An empty string counts as set. Otherwise an option
 * whose value is missing by mistake would silently switch TLS off. */
static inline bool peer_certificates_are_wanted(const struct decree_tls_options *options)
{
    return options->certs_dir != NULL || options->cert_file != NULL || options->key_file != NULL ||
           options->ca_file != NULL || options->crl_file != NULL ||
           options->allowed_common_names != NULL || options->allowed_hostnames != NULL ||
           options->allow_plaintext;
}

/* Loads the certificates and watches their files, if the options ask for TLS. Without a loop,
 * the files are not watched. logger is borrowed, and may be NULL. Errors: as tls_context_open().
 * Call peer_certificates_stop() and peer_certificates_release() after an error too. */
[[nodiscard]] int peer_certificates_open(struct peer_certificates *certificates, uv_loop_t *loop,
                                         const struct decree_tls_options *options,
                                         const struct logger *logger, char *error_text);

void peer_certificates_stop(struct peer_certificates *certificates);
void peer_certificates_release(struct peer_certificates *certificates);

#endif
