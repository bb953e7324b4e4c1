/* SPDX-License-Identifier: MIT */
/* origins_program.c -- registers this feature's commands with the `decree` program. */
#include <stddef.h>

#include "command_feature.h"
#include "origins_command_rows.h"

static const struct subcommand COMMANDS[] = {ORIGINS_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature origins_program = {.commands = COMMANDS, .after = "demo"};
