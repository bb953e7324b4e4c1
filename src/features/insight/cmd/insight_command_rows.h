/* SPDX-License-Identifier: MIT */
/* insight_command_rows.h -- lists the diagnostic commands for the command table (commands.h). */
#ifndef DECREE_CMD_INSIGHT_COMMAND_ROWS_H
#define DECREE_CMD_INSIGHT_COMMAND_ROWS_H

#include "commands.h"

#define INSIGHT_COMMANDS(X)                                                               \
    X(TROUBLE, "diagnose", diagnose, "name what is wrong with the cluster, in sentences") \
    X(TROUBLE, "top", top, "show who loads the cluster, and the slowest requests")        \
    X(TROUBLE, "du", du, "show which keys and prefixes fill the store")                   \
    X(TROUBLE, "events", events, "print what has happened, and since when something is wrong")

INSIGHT_COMMANDS(COMMAND_FUNCTION)

#endif
