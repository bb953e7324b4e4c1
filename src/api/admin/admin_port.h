/* SPDX-License-Identifier: MIT */
/* admin_port.h -- the sockets at which operators reach a node of the library. They are on the node's loop.
 *
 *     DATA_DIR/admin.sock    the requests of admin_wire.h, and GET /metrics; for the process's user and root
 *     metrics_listen         only GET /metrics
 */
#ifndef DECREE_ADMIN_ADMIN_PORT_H
#define DECREE_ADMIN_ADMIN_PORT_H

#include <uv.h>

#include "logger.h"

struct admin_port;
struct node_members;
struct node_watch;

/* Listens on `metrics_listen`, unless that is NULL. Call it before the host opens, so that a busy port changes no
 * file. The port needs admin_port_close() after an error too. Errors: INVALID, IO, NOMEM. */
[[nodiscard]] int admin_port_open(struct admin_port **ret_port, uv_loop_t *loop,
                                  struct node_members *members, struct node_watch *watch,
                                  const char *metrics_listen, char *error_text);

/* Makes the socket in the data directory, which the node has locked. If that fails, it logs a warning. */
void admin_port_listen_in(struct admin_port *port, const char *data_dir,
                          const struct logger *logger);

/* Removes that socket, and ends all requests. Call it before the host closes. NULL is allowed. */
void admin_port_close(struct admin_port *port);

#endif
