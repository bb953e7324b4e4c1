/* SPDX-License-Identifier: MIT */
/* commands.c -- the table of commands. */
#include "commands.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

const struct subcommand subcommands[] = {
#define COMMAND_ROW(group, word, name, help) {word, cmd_##name, help, COMMANDS_##group},
    COMMAND_TABLE(COMMAND_ROW)
#undef COMMAND_ROW
        {NULL, NULL, NULL, 0},
};

const struct subcommand *subcommand_find(const char *word)
{
    assert(word != NULL);
    for (const struct subcommand *command = subcommands; command->word != NULL; command++)
        if (strcmp(command->word, word) == 0)
            return command;
    return strcmp(word, "compaction") == 0 ? subcommand_find("compact") : NULL; /* etcdctl's word */
}
