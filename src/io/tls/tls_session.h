/* SPDX-License-Identifier: MIT */
/* tls_session.h -- the part of a context that channels use; for io/tls/ alone.
 *
 * A session holds a reference to its set, which never changes. So any thread may drive its handshake. */
#ifndef DECREE_TLS_TLS_SESSION_H
#define DECREE_TLS_TLS_SESSION_H

#include <openssl/ssl.h>

#include "tls_certificate.h"
#include "tls_context.h"

#define TLS_REASON_BYTES 512u

/* These return a session without BIOs that enforces all rules of the context, or NULL when out of
 * memory. The caller frees it with SSL_free(). */
SSL *tls_session_accept(struct tls_context *context, bool offers_http2);
SSL *tls_session_connect(struct tls_context *context, const char *host, bool wants_http2);

/* Writes why the last call for the session has failed: the cause, the names found and expected, and what
 * to do. The text has no control characters or double quotes. Call this on the thread of the failure. */
void tls_session_explain(const SSL *session, char ret_reason[static TLS_REASON_BYTES]);

/* Gets the other side's common name, right after the handshake. Writes an empty name and returns
 * false unless the certificate was verified and has a usable common name; see
 * tls_certificate_common_name(). */
bool tls_session_common_name(const SSL *session, char ret_name[static TLS_NAME_BYTES]);

/* Returns true if the context's present CRL lists a certificate of the other side. */
bool tls_session_is_revoked(const struct tls_context *context, const SSL *session);

/* The state that all channels of a context share. The context only stores it, and zeroes it at
 * first. */
struct tls_shared {
    const char *label;
    const struct logger *logger;
    struct tls_status status; /* channels count handshakes and connections here */
    struct channel_group *group;
    void (*reloaded)(struct channel_group *group); /* This callback and the next may be NULL. */
    void (*release)(struct channel_group *group);
};

struct tls_shared *tls_context_shared(struct tls_context *context);

/* Returns the context's channels, or NULL before the first. */
const struct channel_group *tls_context_group(const struct tls_context *context);

/* Returns the present set, which is borrowed until the files are read again. */
const struct tls_set *tls_context_set(const struct tls_context *context);

#endif
