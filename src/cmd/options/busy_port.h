/* SPDX-License-Identifier: MIT */
/* busy_port.h -- explains "address already in use": which program answers at the port.
 *
 * The port itself is asked, by GET /version and GET /metrics, so no privileges are needed. A
 * request is sent only to an address of this machine that another program holds at that moment.
 */
#ifndef DECREE_CMD_BUSY_PORT_H
#define DECREE_CMD_BUSY_PORT_H

#include <stdint.h>
#include <stdio.h>

/* Returns true if another program listens at host:port. It sends no request. */
bool busy_port_is_held(const char *host, uint16_t port);

/*
 * If another program listens at host:port, this prints to stderr which kind it is and what to do,
 * and returns true. `host` is a name, or an address without brackets. `option` is the flag that
 * selects another address, such as "--listen".
 */
bool busy_port_explain(const char *host, uint16_t port, const char *option);

/* Works like busy_port_explain(), but prints to any stream. */
bool busy_port_explain_to(FILE *stream, const char *host, uint16_t port, const char *option);

#endif
