/* SPDX-License-Identifier: MIT */
/* user_program.h -- starts a program of the user, under a lock or for a watch's event. */
#ifndef DECREE_CMD_USER_PROGRAM_H
#define DECREE_CMD_USER_PROGRAM_H

#include <signal.h>
#include <sys/types.h>

/* Looks for program[0] in PATH, and starts it with these arguments. The program handles SIGPIPE as
 * this process did at its start. `mask` has the signals that the program blocks; if it is NULL, the
 * program inherits the caller's mask. Returns 0 or an errno. */
int user_program_start(char **program, char **environment, const sigset_t *mask, pid_t *ret_pid);

#endif
