/* SPDX-License-Identifier: MIT */
/* busy_port.h -- explains "address already in use": which program answers at the port.
 *
 * The port itself is asked, by GET /version and GET /metrics, so no privileges are needed. Only an address of
 * this machine, which another program holds at that moment, gets a question.
 */
#ifndef DECREE_CMD_BUSY_PORT_H
#define DECREE_CMD_BUSY_PORT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* Whether another program listens at host:port. The port is not asked. */
bool busy_port_is_held(const char *host, uint16_t port);

/* If another program listens at host:port, prints to stderr which kind it is and what to do, and returns true.
 * host is a name, or an address without brackets. option: what names another address, such as "--listen". */
bool busy_port_explain(const char *host, uint16_t port, const char *option);

/* The same for any stream. */
bool busy_port_explain_to(FILE *stream, const char *host, uint16_t port, const char *option);

#endif
