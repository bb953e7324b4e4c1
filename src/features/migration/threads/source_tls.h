/* SPDX-License-Identifier: MIT */
/* source_tls.h -- turns a URL of etcd into an endpoint, with a TLS context for the migration's certificates. */
#ifndef DECREE_MIGRATION_SOURCE_TLS_H
#define DECREE_MIGRATION_SOURCE_TLS_H

#include "endpoints.h"
#include "mover_ports.h"

struct source_tls {              /* all zero at first */
    struct tls_context *context; /* NULL: no URL has needed one yet */
    uint64_t sum;                /* the checksum of the context's certificates */
};

/* Returns false if the TLS context was made from other certificates than this source's. The caller
 * then closes its connections, and calls source_tls_release(). */
bool source_tls_fits(const struct source_tls *tls, const Decree__V1__MigrationSource *source);
void source_tls_release(struct source_tls *tls);

/* Parses the URL into an endpoint, which borrows the TLS context. `reason` holds LINK_TEXT_BYTES, and gets the text of an
 * error. */
bool source_tls_endpoint(struct source_tls *tls, const Decree__V1__MigrationSource *source,
                         const char *url, struct endpoint *ret_endpoint, char *reason);

#endif
