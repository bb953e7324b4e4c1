/* SPDX-License-Identifier: MIT */
/* listener.h -- the listening sockets of one server. Every port of decree listens through this file.
 *
 * A name stands for all of its addresses that this machine has. Each address has a policy of TLS. The kernel lets no
 * socket listen beside a wildcard on the same port, so the wildcard's socket then serves both, and a connection gets the
 * policy of the address that it has dialled. SO_REUSEPORT would also admit a second member to the port.
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_TLS_LISTENER_H
#define DECREE_TLS_LISTENER_H

#include <uv.h>

#include "linked_list.h"
#include "loop_part.h"
#include "tls_context.h"

/* Says that a connection waits, or with an error of libuv that none could be taken. The owner calls listener_accept(), at
 * once or later. Until then, that socket reports no other connection. */
typedef void listener_called(void *context, int status);

struct listener {
    struct loop_part *part; /* each socket has a hold on it */
    int backlog;
    listener_called *called;
    struct list_link addresses, sockets;
    struct list_link waiting; /* the sockets at which a connection waits, oldest first */
    uint32_t additions;       /* counts the calls of listener_add() */
};

/* `part` has been started, and its context is that of `called`. */
void listener_init(struct listener *listener, struct loop_part *part, int backlog,
                   listener_called *called);

/* Listens on `host` too, which has one of the forms of listen_address_find(). With a slash it is the path of a unix socket,
 * which listener_close() removes. Port 0 picks a free port. `tls` is copied, and NULL means no TLS. Returns 0, or libuv's
 * error and listens as before. */
[[nodiscard]] int listener_add(struct listener *listener, const char *host, uint16_t port,
                               const struct tls_policy *tls, uint16_t *ret_port);

bool listener_has_waiting(const struct listener *listener);

/* Accepts the connection that has waited longest. There must be one. Returns 0 or libuv's error. */
[[nodiscard]] int listener_accept(struct listener *listener, uv_tcp_t *connection,
                                  struct tls_policy *ret_tls);

void listener_close(struct listener *listener);

#endif
