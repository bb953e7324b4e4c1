/* SPDX-License-Identifier: MIT */
/* failpoint_port.h -- serves a TCP port with a line protocol, through which a person or a program
 * arms failpoints.
 *
 *     arm POINT before|after [IDS]    the node stops at this point; only IDS get its messages
 *     disarm [POINT]                  disarms this point, or all
 *     list                            shows every point, how it is armed, and what it is
 *     crash                           the node stops now
 *     skip, flip                      the next command harms the store; see enum failpoint_harm
 *     help, quit
 *
 * Each answer ends with a line that begins with OK or ERROR. IDS are names or numbers of members,
 * with blanks or commas between. Any client of this port can end the process, so it opens on a
 * loopback address only.
 */
#ifndef DECREE_SERVER_FAILPOINT_PORT_H
#define DECREE_SERVER_FAILPOINT_PORT_H

#include <uv.h>

#include "cluster_spec.h"
#include "failpoints.h"
#include "sentence.h"

struct failpoint_port;

/* Returns false if host is not a loopback address or "localhost", with an explanation in
 * error_text. */
bool failpoint_host_is_safe(const char *host, char *error_text);

/* Listens on `host`, which must have passed failpoint_host_is_safe(). Port 0 takes a free one.
 * failpoints, cluster and logger are borrowed. Errors: NOMEM, IO. An error is explained in
 * error_text, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int failpoint_port_open(struct failpoint_port **ret_port, uv_loop_t *loop,
                                      struct failpoints *failpoints,
                                      const struct cluster_spec *cluster, const char *host,
                                      uint16_t port, const struct logger *logger, char *error_text);

uint16_t failpoint_port_number(const struct failpoint_port *port);

/* Begins to close. closed(context) is called later, when the port is freed. */
void failpoint_port_close(struct failpoint_port *port, void (*closed)(void *context),
                          void *context);

#endif
