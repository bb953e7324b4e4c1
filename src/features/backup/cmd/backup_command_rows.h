/* SPDX-License-Identifier: MIT */
/* backup_command_rows.h -- lists the backup's commands for the command table (commands.h). */
#ifndef DECREE_CMD_BACKUP_COMMAND_ROWS_H
#define DECREE_CMD_BACKUP_COMMAND_ROWS_H

#include "commands.h"

#define BACKUP_COMMANDS(X) \
    X(CLUSTER, "backup", backup, "keep every change, to restore the store of any moment")

BACKUP_COMMANDS(COMMAND_FUNCTION)

#endif
