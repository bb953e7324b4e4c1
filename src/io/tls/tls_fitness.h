/* SPDX-License-Identifier: MIT */
/* tls_fitness.h -- logs certificate_unfit if the other side would refuse a context's own certificate.
 * Self-signed pairs are not judged. */
#ifndef DECREE_TLS_TLS_FITNESS_H
#define DECREE_TLS_TLS_FITNESS_H

#include "tls_context.h"

/* Warns if the context's own certificate is malformed, lacks the needed extended key usage, or has
 * no subject alternative name for a host. is_peer says that the context also connects to other
 * members, so it acts as a client too. */
void tls_fitness_check(struct tls_context *context, bool is_peer);

/* Warns if the context's certificate has subject alternative names, but none for this host.
 * Nothing is checked if `host` is a wildcard address, such as 0.0.0.0. */
void tls_fitness_check_host(struct tls_context *context, const char *host);

#endif
