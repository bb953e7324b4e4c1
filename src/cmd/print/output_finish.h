/* SPDX-License-Identifier: MIT */
/* output_finish.h -- flushes standard output at the end of a command, and handles its errors.
 *
 * It is no error if the reader, such as `head`, closes the pipe early. The command then ends
 * silently: by SIGPIPE, or with success if it was started with SIGPIPE ignored. Any other
 * failure to write makes the command fail.
 */
#ifndef DECREE_CMD_OUTPUT_FINISH_H
#define DECREE_CMD_OUTPUT_FINISH_H

/* Flushes stdout. Returns EXIT_OK, or EXIT_FAILED after an error text on stderr, as for a full disk. */
[[nodiscard]] int output_finish(void);

/*
 * Returns true if the reader of stdout has left. A command that only runs to print should then
 * clean up and end.
 */
bool output_reader_has_left(void);

/* Ignores SIGPIPE, so that a write to a closed connection fails instead of ending the process.
 * If the reader of stdout leaves, output_finish() still ends the process by SIGPIPE. */
void output_keep_sigpipe(void);

/* Returns true if output_keep_sigpipe() has changed SIGPIPE from its default action to ignored. */
bool output_keeps_sigpipe(void);

#endif
