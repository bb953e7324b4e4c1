/* SPDX-License-Identifier: MIT */
/* client_hints.h -- advice for calls that fail because of TLS, users or rights. */
#ifndef DECREE_CMD_CLIENT_HINTS_H
#define DECREE_CMD_CLIENT_HINTS_H

#include "client.h"

/* Returns a static line of advice for the client's last error, or NULL. */
const char *client_hint_find(const struct client *client);

/* Prints that line to stderr. Returns false if there is none. */
bool client_hint_print(const struct client *client);

#endif
