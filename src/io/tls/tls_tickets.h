/* SPDX-License-Identifier: MIT */
/* tls_tickets.h -- resumption of TLS sessions. Any thread may call these functions.
 *
 * The certificates of a resumed session are not verified again, so resumption is limited in two
 * ways. The keys of tickets and a client's stored tickets belong to one struct tls_set, so no
 * session is resumed after a reload. And each session carries the time until which its
 * verification holds.
 */
#ifndef DECREE_TLS_TLS_TICKETS_H
#define DECREE_TLS_TLS_TICKETS_H

#include <stdint.h>

#include <openssl/ssl.h>

/* Lets an accepting SSL_CTX issue tickets; it stores no sessions. */
bool tls_tickets_enable(SSL_CTX *accepting);

/* Forbids resuming the session from the time `end` on. `end` is in seconds since 1970. Returns
 * false when out of memory. */
bool tls_tickets_limit(SSL *session, int64_t end);

/* Makes a store for a client's latest ticket from each of a few hosts. Returns NULL when out of
 * memory. */
struct tls_tickets *tls_tickets_new(void);
void tls_tickets_free(struct tls_tickets *tickets);

void tls_tickets_store(struct tls_tickets *tickets, const char *host, const SSL_SESSION *ticket);
void tls_tickets_offer(struct tls_tickets *tickets, const char *host, SSL *session);

#endif
