/* SPDX-License-Identifier: MIT */
/* tls_session_inside.h -- the state that is attached to each SSL object, and the files that work
 * with it.
 */
#ifndef DECREE_TLS_TLS_SESSION_INSIDE_H
#define DECREE_TLS_TLS_SESSION_INSIDE_H

#include "tls_list.h"
#include "tls_session.h"
#include "tls_set.h"

struct tls_session {
    struct tls_set *set;
    X509 *refused; /* the certificate that has failed verification, or NULL */
    int refusal;   /* the X509_V_ERR_* for it */
    bool offers_http2;
    bool was_asked_for_certificate;
    char host[]; /* the host that was connected to; empty when accepting */
};

/* tls_session.c: installs the callbacks of handshakes, before the set is shared. */
void tls_session_prepare(struct tls_set *set);
SSL *tls_session_new_accepting(struct tls_set *set, bool offers_http2);
SSL *tls_session_new_connecting(struct tls_set *set, const char *host, bool wants_http2);
const struct tls_session *tls_session_state(const SSL *session);

#endif
