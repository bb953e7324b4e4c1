/* SPDX-License-Identifier: MIT */
/* client_connection.h -- makes a client from the common options, and turns a failed call into an
 * exit status.
 */
#ifndef DECREE_CMD_CLIENT_CONNECTION_H
#define DECREE_CMD_CLIENT_CONNECTION_H

#include "client.h"
#include "client_options.h"
#include "endpoints.h"

/*
 * Finds the servers that the options or the environment name. Returns 0, or prints an error and
 * returns an exit status.
 */
[[nodiscard]] int client_endpoints(const struct client_settings *settings,
                                   struct endpoints *ret_endpoints);

/* Returns the first of a member's client URLs whose scheme suits the command, or else the first of all. */
const char *client_choose_url(const struct client_settings *settings, char *const *urls,
                              size_t count);

/* Makes a client for the servers that the settings name. Returns 0, or an exit status after an
 * error text on stderr. */
[[nodiscard]] int client_connect(const struct client_settings *settings,
                                 struct client **ret_client);

/* Prints the client's last error and a hint for it to stderr, without asking a server. Returns
 * false if there is no hint. */
bool client_print_error(const struct client *client, enum grpc_status code);

/* Prints to stderr why a call failed, and returns the exit status for it. */
int client_failure(const struct client *client, enum grpc_status code);

/* Prints the response, which is borrowed. */
typedef void client_print(const void *context, const ProtobufCMessage *response);

/* Makes a client for one call, prints the response or the error, and flushes stdout. Returns the
 * exit status. */
[[nodiscard]] int client_ask(const struct client_settings *settings,
                             const ProtobufCMessage *request, client_print *print,
                             const void *context);

#endif
