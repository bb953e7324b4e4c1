/* SPDX-License-Identifier: MIT */
/* output_finish.h -- the end of standard output.
 *
 * A reader that leaves early, such as head, is no error: the command ends without a word, by SIGPIPE unless
 * its parent ignores that. Any other answer that cannot be written is a failure.
 */
#ifndef DECREE_CMD_OUTPUT_FINISH_H
#define DECREE_CMD_OUTPUT_FINISH_H

#include <stdbool.h>

/* Flushes stdout. Returns EXIT_OK, or EXIT_FAILED after an error text on stderr, as for a full disk. */
int output_finish(void);

/* Whether the reader of stdout has left. A command that runs for its reader alone then cleans up and ends. */
bool output_reader_has_left(void);

/* Lets writes to a closed connection fail, where SIGPIPE would end the process; output_finish() still ends it so
 * when the reader of stdout has left. */
void output_keep_sigpipe(void);

/* Whether SIGPIPE would have ended the process before output_keep_sigpipe(). */
bool output_keeps_sigpipe(void);

#endif
