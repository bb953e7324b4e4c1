/* SPDX-License-Identifier: MIT */
/* tls_expiry.h -- finds the certificate or list that expires first, and warns of it. Times are seconds
 * since 1970.
 */
#ifndef DECREE_TLS_TLS_EXPIRY_H
#define DECREE_TLS_TLS_EXPIRY_H

#include "tls_certificate.h"
#include "tls_context.h"

struct tls_expiry { /* all zero: nothing expires */
    int64_t end;
    /* The time at which warnings begin. That is 30 days before the expiry, or a quarter of the
     * lifetime before it if that is shorter. */
    int64_t due;
    const char *path; /* borrowed */
    struct tls_words name;
};

void tls_expiry_add_certificate(struct tls_expiry *expiry, const X509 *certificate,
                                const char *path);
void tls_expiry_add_crl(struct tls_expiry *expiry, const X509_CRL *crl, const char *path);

/* Logs a warning once a day from expiry->due on, and at the moment of the expiry. *warned is the
 * time of the last warning, or 0. */
void tls_expiry_warn(const struct tls_expiry *expiry, const struct tls_settings *settings,
                     const char *kind, int64_t now, int64_t *warned);

#endif
