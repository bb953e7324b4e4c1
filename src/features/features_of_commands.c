/* SPDX-License-Identifier: MIT */
/* features_of_commands.c -- gives the program its features, from feature_list.h. */
#include <stddef.h>
#include <string.h>

#include "backup_command_rows.h"
#include "command_feature.h"
#include "feature_list.h"
#include "insight_command_rows.h"
#include "left_out.h"
#include "migration_command_rows.h"
#include "origins_command_rows.h"

#define DECLARE(name) extern const struct command_feature name;
COMMAND_FEATURES(DECLARE)

#define ADDRESS(name) &(name),
const struct command_feature *const command_features[] = {COMMAND_FEATURES(ADDRESS) NULL};

#define WORD(group, word, name, help) word,
#define PART(part, name)                      \
    {                                         \
        LEFT_OUT(name), (const char *const[]) \
        {                                     \
            part##_COMMANDS(WORD) NULL        \
        }                                     \
    }

static const struct {
    const char *left_out;
    const char *const *words;
} PARTS[] = {PART(BACKUP, "backup"),       PART(INSIGHT, "insight"), PART(LAB, "lab"),
             PART(MIGRATION, "migration"), PART(ORIGINS, "origins"), PART(SIMULATOR, "simulator")};

const char *command_left_out(const char *word)
{
    for (size_t i = 0; i < sizeof(PARTS) / sizeof(PARTS[0]); i++)
        for (const char *const *known = PARTS[i].words; *known != NULL; known++)
            if (strcmp(*known, word) == 0)
                return PARTS[i].left_out;
    return NULL;
}
