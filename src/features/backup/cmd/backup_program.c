/* SPDX-License-Identifier: MIT */
/* backup_program.c -- registers the backup's commands and hooks with the `decree` program. */
#include <stddef.h>

#include "backup_command_rows.h"
#include "backup_commands.h"
#include "command_feature.h"

static const struct subcommand COMMANDS[] = {BACKUP_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature backup_program = {
    .commands = COMMANDS, .after = "snapshot", .hooks = {.find_snapshot = backup_replace_folder}};
