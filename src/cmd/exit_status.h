/* SPDX-License-Identifier: MIT */
/* exit_status.h -- the exit statuses of commands, and the printing of their errors. */
#ifndef DECREE_CMD_EXIT_STATUS_H
#define DECREE_CMD_EXIT_STATUS_H

#define EXIT_OK 0
#define EXIT_FAILED 1       /* the request failed, and the message on stderr says why */
#define EXIT_USAGE 64       /* the command line is invalid */
#define EXIT_UNAVAILABLE 69 /* no server could be reached, or none answered in time */

/* Returns the exit status of a server that ends with this decree_error, or with 0. The statuses are
 * those of sysexits.h, so that a supervisor can tell whether a restart may help. */
int exit_status(int error);

/*
 * Sets the prefix of all error texts. The string must live as long as the process. Call this before
 * other threads exist.
 */
void command_set_error_prefix(const char *prefix);

/* Prints the text of an error to stderr, after the prefix from command_set_error_prefix(). The
 * text may quote a file, so control characters other than LF and tab become question marks. */
__attribute__((format(printf, 1, 2))) void command_error(const char *format, ...);

/* Works like command_error(), and returns `status`. */
__attribute__((format(printf, 2, 3))) int command_fail(int status, const char *format, ...);

/*
 * From now on, SIGINT and SIGTERM end the process at once, with the status 0. This suits a command
 * that has no state to save.
 */
void command_end_on_signal(void);

/* Ignores the signals that would end this process but do not end etcd. Scripts send some of them,
 * such as SIGUSR1 after the rotation of a log. */
void command_ignore_stray_signals(void);

#endif
