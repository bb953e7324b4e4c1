/* SPDX-License-Identifier: MIT */
/* serve_tls.h -- sets up and reloads the two TLS contexts of a member, for clients and for other
 * members.
 *
 *     serve_tls_open() -> serve_tls_watch() -> serve_tls_reload() ... -> serve_tls_unwatch()
 *                      -> the loop has ended -> serve_tls_release()
 */
#ifndef DECREE_SERVER_SERVE_TLS_H
#define DECREE_SERVER_SERVE_TLS_H

#include "tls_watch.h"

struct serve_tls_options {
    struct tls_settings clients, peers; /* their loggers are not used */
    bool clients_allow_plain, peers_allow_plain;
    /* These are set if no URL for clients, or no URL for peers, uses TLS. Unusable TLS files for
     * that side then cause only a warning. */
    bool clients_are_spare, peers_are_spare;
};

struct serve_tls {
    struct tls_policy clients, peers; /* a side without TLS has no context */
    struct tls_watch *watches[2];
    bool peers_admit_clients; /* A client's certificate also opens the peer port. */
};

static inline bool serve_tls_is_on(const struct tls_settings *settings)
{
    return settings->cert_file != NULL || settings->auto_folder != NULL;
}

/* Reads the certificates and keys, and warns of settings that leave a port unprotected. Errors:
 * INVALID, IO, NOMEM. */
[[nodiscard]] int serve_tls_open(struct serve_tls *tls, const struct serve_tls_options *options,
                                 const struct logger *logger, char *error_text);

/* Starts to watch the certificates and keys for changes. Errors: NOMEM; serve_tls_unwatch() is
 * needed then too. */
[[nodiscard]] int serve_tls_watch(struct serve_tls *tls, uv_loop_t *loop);

/* These read the files again, stop watching them, and free the contexts. They do nothing for a
 * zeroed struct. */
void serve_tls_reload(struct serve_tls *tls);
void serve_tls_unwatch(struct serve_tls *tls);
void serve_tls_release(struct serve_tls *tls);

#endif
