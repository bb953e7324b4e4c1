/* SPDX-License-Identifier: MIT */
/* origins_command_rows.h -- lists this feature's commands for the command table (commands.h). */
#ifndef DECREE_ORIGINS_ORIGINS_COMMAND_ROWS_H
#define DECREE_ORIGINS_ORIGINS_COMMAND_ROWS_H

#include "commands.h"

#define ORIGINS_COMMANDS(X)                                                                    \
    X(LEARNING, "synod", synod, "choose a single value with other nodes")                      \
    X(LEARNING, "log", log, "run a member of an ordered log, for telnet and programs")         \
    X(LEARNING, "process", process, "run a process of a replicated chat log, for crash tests") \
    X(LEARNING, "master", master, "start, use and crash such processes from a script")         \
    X(LEARNING, "stopall", stopall, "stop all processes of chat logs")

ORIGINS_COMMANDS(COMMAND_FUNCTION)

#endif
