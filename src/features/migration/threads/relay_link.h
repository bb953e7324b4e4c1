/* SPDX-License-Identifier: MIT */
/* relay_link.h -- the connections over which a member passes calls on to etcd (relay_port.h).
 *
 * The link keeps a connection to each URL of etcd, as etcd's own client does. So when one member of etcd stops, the next call does
 * not wait for a dial. Each second, a linearizable read on each connection shows whether that member serves.
 *
 * Calls stay with one member for as long as it serves, because a login token expires at the members that do not see it used. A
 * connection that has received GOAWAY gets no new calls, and is closed after its last one.
 */
#ifndef DECREE_MIGRATION_RELAY_LINK_H
#define DECREE_MIGRATION_RELAY_LINK_H

#include "linked_list.h"
#include "loop_part.h"
#include "relay_port.h"
#include "source_tls.h"

#define RELAY_LINK_URLS_MAX 64u

struct relay_connection;

struct relay_url {
    struct relay_connection *connection; /* NULL: no connection to this URL takes new calls */
    uint64_t dial_ms;                    /* the next dial does not begin before this time */
};

struct relay_link { /* the fields are for relay_link.c alone */
    uv_loop_t *loop;
    /* This component of the member's event loop cannot finish closing while a connection is
     * open. */
    struct loop_part *owner;
    /* etcd's addresses and credentials, from relay_link_set_source(); may be NULL */
    Decree__V1__MigrationSource *source;
    uint64_t source_sum;
    struct source_tls tls;
    struct relay_url urls[RELAY_LINK_URLS_MAX];
    size_t url_count, chosen;
    struct list_link connections;      /* all connections, also those that take no new calls */
    char failure[2 * LINK_TEXT_BYTES]; /* the last failure, with its URL */
};

void relay_link_init(struct relay_link *link, uv_loop_t *loop, struct loop_part *owner);

/* Sets etcd's addresses and credentials. `bytes` is a packed MigrationSource, or empty. `number`
 * selects the first member of etcd to use. Members of decree pass different numbers, so that their
 * calls are spread over etcd's members. */
void relay_link_set_source(struct relay_link *link, struct kv_bytes bytes, uint64_t number);

/* Opens, probes and closes connections. Call it several times a second. If is_wanted is false,
 * it closes each connection, but only after its calls have ended, so that their clients learn
 * the outcome. Returns true if a connection is left. */
bool relay_link_tend(struct relay_link *link, bool is_wanted);

/* These are the functions of struct relay_port. */
size_t relay_link_count(const struct relay_link *link);
struct upstream_call *relay_link_begin(struct relay_link *link,
                                       const struct relay_request *request);
[[nodiscard]] int relay_link_send(struct upstream_call *upstream, const uint8_t *message,
                                  size_t size);
void relay_link_half_close(struct upstream_call *upstream);
void relay_link_cancel(struct upstream_call *upstream);

/* Returns why no member of etcd serves, or an empty text if one does. */
const char *relay_link_trouble(const struct relay_link *link);

/* Begins to close all connections. */
void relay_link_close(struct relay_link *link);

/* To be called after the loop has ended. */
void relay_link_release(struct relay_link *link);

#endif
