/* SPDX-License-Identifier: MIT */
/* dial.h -- connects to the first address of a host that answers.
 *
 *     dial_start() -> lookup -> address 1 -- refused, or silent for 300 ms --> address 2 ... -> done()
 *
 * An attempt on a silent address continues while the next addresses are tried. The first connection
 * wins, and the other attempts are closed, as in RFC 8305. A numeric address needs no lookup. A
 * dial has no time limit of its own: the caller ends it with dial_cancel().
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_LOOP_DIAL_H
#define DECREE_LOOP_DIAL_H

#include <stdint.h>

#include <uv.h>

#include "address_list.h"

#define DIAL_NEXT_ADDRESS_MS 300u

struct dial;

/* Reports the outcome once, after the dial has closed its handles and freed itself. It is never
 * called from within dial_start() or dial_cancel(). If error is 0, the socket is connected and
 * belongs to the callee, for uv_tcp_open(). Otherwise error comes from libuv, and the socket is -1.
 * It is ECONNREFUSED if an address refused and none was silent, and ECANCELED after
 * dial_cancel(). */
typedef void dial_done(void *context, int error, uv_os_sock_t socket);

/* Begins to connect. `host` is a name, or an address of IPv4 or IPv6 without brackets. `known` is a
 * cache of addresses, which may be NULL and must live until done() is called. Its addresses are
 * tried without a lookup. If it is empty, the result of the lookup is stored in it. The caller
 * empties it when its addresses fail. Returns NULL when out of memory. */
struct dial *dial_start(uv_loop_t *loop, const char *host, uint16_t port,
                        struct address_list *known, dial_done *done, void *context);

/* Works like dial_start(), for a unix socket. */
struct dial *dial_start_unix(uv_loop_t *loop, const char *path, dial_done *done, void *context);

void dial_cancel(struct dial *dial);

#endif
