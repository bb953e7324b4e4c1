/* SPDX-License-Identifier: MIT */
/* output_finish.h -- flushes standard output at the end of a command, and handles its errors.
 *
 * A reader that leaves early, such as head, is no error: the command ends silently, by SIGPIPE
 * unless its parent ignores that. Any other answer that cannot be written is a failure.
 */
#ifndef DECREE_CMD_OUTPUT_FINISH_H
#define DECREE_CMD_OUTPUT_FINISH_H

#include <stdbool.h>

/* Flushes stdout. Returns EXIT_OK, or EXIT_FAILED after an error text on stderr, as for a full disk. */
int output_finish(void);

/*
 * Returns true if the reader of stdout has left. A command that only runs to print should then
 * clean up and end.
 */
bool output_reader_has_left(void);

/*
 * Makes writes to a closed connection fail, instead of ending the process by SIGPIPE.
 * output_finish() still ends it by that signal if the reader of stdout has left.
 */
void output_keep_sigpipe(void);

/* Returns true if SIGPIPE would have ended the process before output_keep_sigpipe(). */
bool output_keeps_sigpipe(void);

#endif
