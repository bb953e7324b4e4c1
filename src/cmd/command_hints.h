/* SPDX-License-Identifier: MIT */
/* command_hints.h -- suggests a command when the user has typed an unknown one. */
#ifndef DECREE_CMD_COMMAND_HINTS_H
#define DECREE_CMD_COMMAND_HINTS_H

/* Prints to stderr that there is no such command or option, and the best hint for it: why etcdctl's command of that
 * name is missing, the command of that meaning, or else the one that is spelled most like it. */
void command_hint_print(const char *word);

/* Returns the command that was most likely meant, such as "put" for "set" or "putt"; NULL if none is near. */
const char *command_hint_find(const char *word);

#endif
