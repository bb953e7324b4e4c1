/* SPDX-License-Identifier: MIT */
/* client_hints.h -- advice for calls that fail because of TLS, users or rights. */
#ifndef DECREE_CMD_CLIENT_HINTS_H
#define DECREE_CMD_CLIENT_HINTS_H

#include "client.h"

#define CLIENT_HINT_BYTES 640u

/* Returns a line of advice for the client's last error, or NULL. The line is static, or in the buffer. */
const char *client_hint_find(const struct client *client, char buffer[static CLIENT_HINT_BYTES]);

/* Prints the advice of client_hint_find() to stderr. Returns false if there is none. */
bool client_hint_print(const struct client *client);

#endif
