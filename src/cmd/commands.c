/* SPDX-License-Identifier: MIT */
/* commands.c -- the table of commands. */
#include "commands.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "command_feature.h"

#define COMMANDS_MAX 64u

static const struct subcommand KERNEL_COMMANDS[] = {
    COMMAND_TABLE(COMMAND_ROW){NULL, NULL, NULL, 0}};

static struct subcommand all_commands[COMMANDS_MAX + 1];
static size_t command_count;

static void commands_add(const struct subcommand *command)
{
    assert(command_count < COMMANDS_MAX);
    all_commands[command_count++] = *command;
}

static void commands_add_after(const char *word)
{
    for (size_t i = 0; command_features[i] != NULL; i++) {
        const struct command_feature *feature = command_features[i];

        if (feature->commands != NULL && strcmp(feature->after, word) == 0)
            for (const struct subcommand *command = feature->commands; command->word != NULL;
                 command++)
                commands_add(command);
    }
}

const struct subcommand *subcommands(void)
{
    if (command_count > 0)
        return all_commands;
    for (const struct subcommand *command = KERNEL_COMMANDS; command->word != NULL; command++) {
        commands_add(command);
        commands_add_after(command->word);
    }
    return all_commands;
}

const struct subcommand *subcommand_find(const char *word)
{
    assert(word != NULL);
    for (const struct subcommand *command = subcommands(); command->word != NULL; command++)
        if (strcmp(command->word, word) == 0)
            return command;
    return strcmp(word, "compaction") == 0 ? subcommand_find("compact") : NULL; /* etcdctl's word */
}
