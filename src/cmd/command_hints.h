/* SPDX-License-Identifier: MIT */
/* command_hints.h -- suggests a command when the user has typed an unknown one. */
#ifndef DECREE_CMD_COMMAND_HINTS_H
#define DECREE_CMD_COMMAND_HINTS_H

/* Prints to stderr that there is no such command or option, and adds a hint. The hint says why
 * decree lacks this command of etcdctl, or suggests a command with a similar meaning or
 * spelling. */
void command_hint_print(const char *word);

/* Returns the command that was most likely meant, such as "put" for "set" or "putt"; NULL if none is near. */
const char *command_hint_find(const char *word);

#endif
