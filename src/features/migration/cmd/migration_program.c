/* SPDX-License-Identifier: MIT */
/* migration_program.c -- connects this feature with the hooks of the program. */
#include <stddef.h>

#include "command_feature.h"
#include "migration_command_rows.h"

static const struct subcommand COMMANDS[] = {MIGRATION_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature migration_program = {.commands = COMMANDS, .after = "recover"};
