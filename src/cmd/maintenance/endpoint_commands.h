/* SPDX-License-Identifier: MIT */
/* endpoint_commands.h -- the subcommands of `decree endpoint`; each gets its own word as argv[0]
 * and returns the exit status. */
#ifndef DECREE_CMD_ENDPOINT_COMMANDS_H
#define DECREE_CMD_ENDPOINT_COMMANDS_H

#include <protobuf-c/protobuf-c.h>

struct table;

[[nodiscard]] int endpoint_health(int argc, char **argv);
[[nodiscard]] int endpoint_status(int argc, char **argv);
[[nodiscard]] int endpoint_hashkv(int argc, char **argv);

/* Adds the cells of `decree status` for a StatusResponse, from ENDPOINT to ERRORS. */
void status_add_row(struct table *table, const char *endpoint, const ProtobufCMessage *message);

#endif
