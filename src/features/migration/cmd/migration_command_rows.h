/* SPDX-License-Identifier: MIT */
/* migration_command_rows.h -- the commands of this feature, in the form of commands.h. */
#ifndef DECREE_CMD_MIGRATION_COMMAND_ROWS_H
#define DECREE_CMD_MIGRATION_COMMAND_ROWS_H

#include "commands.h"

#define MIGRATION_COMMANDS(X) \
    X(CLUSTER, "migrate", migrate, "move a running etcd into this cluster, or back")

MIGRATION_COMMANDS(COMMAND_FUNCTION)

#endif
