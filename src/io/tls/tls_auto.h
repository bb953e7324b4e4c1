/* SPDX-License-Identifier: MIT */
/* tls_auto.h -- makes and renews the self-signed certificate and key of a context with an
 * auto_folder.
 */
#ifndef DECREE_TLS_TLS_AUTO_H
#define DECREE_TLS_TLS_AUTO_H

#include "tls_rules.h"

/* Writes a new self-signed certificate and key if the present pair is missing, damaged or due for
 * renewal, or if it lacks a host and was not made by etcd. *ret_cause then names the reason in a
 * word. A failure to replace a pair that still works is no error. Errors: IO, NOMEM. */
int tls_auto_renew(const struct tls_rules *rules, int64_t now, char *error_text,
                   const char **ret_cause);

#endif
