/* SPDX-License-Identifier: MIT */
/* tls_auto.h -- makes and renews the self-signed certificate and key of a context with an
 * auto_folder.
 */
#ifndef DECREE_TLS_TLS_AUTO_H
#define DECREE_TLS_TLS_AUTO_H

#include "tls_rules.h"

/* Writes a new self-signed certificate and key if needed, and sets *ret_cause to one word that says
 * why. A new pair is needed if the present pair is missing, damaged or due for renewal. It is also
 * needed if the certificate lacks a host, unless etcd has made that certificate. If writing fails
 * but the old pair still works, this returns 0. Errors: IO, NOMEM. */
int tls_auto_renew(const struct tls_rules *rules, int64_t now, char *error_text,
                   const char **ret_cause);

#endif
