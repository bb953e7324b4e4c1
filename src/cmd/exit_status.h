/* SPDX-License-Identifier: MIT */
/* exit_status.h -- how a command ends. */
#ifndef DECREE_CMD_EXIT_STATUS_H
#define DECREE_CMD_EXIT_STATUS_H

#define EXIT_OK 0
#define EXIT_FAILED 1       /* the request failed, and the sentence on stderr says why */
#define EXIT_USAGE 64       /* the command line makes no sense */
#define EXIT_UNAVAILABLE 69 /* no server could be reached, or none answered in time */

/* The status of a process that serves, for 0 or a decree_error. It is one of sysexits.h, so that a supervisor can tell
 * what is worth another try. */
int exit_status(int error);

/* Borrows the prefix for ever. Call this before other threads exist. */
void command_set_error_prefix(const char *prefix);

/* Prints that prefix and the text of an error to stderr. */
__attribute__((format(printf, 1, 2))) void command_error(const char *format, ...);

/* Prints such a text, and returns the status. */
__attribute__((format(printf, 2, 3))) int command_fail(int status, const char *format, ...);

/* From now on, SIGINT and SIGTERM end the process at once, as a success. For a command that has no state to save. */
void command_end_on_signal(void);

#endif
