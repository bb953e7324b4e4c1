/* SPDX-License-Identifier: MIT */
/* watch_lines.h -- decree watch -i: many watches, one a line.
 *
 *     watch KEY [RANGE_END] [OPTION...] [-- COMMAND [ARG...]]
 *     progress
 *
 * line_words.h defines the quotes. Empty lines, and lines that begin with #, are skipped.
 */
#ifndef DECREE_CMD_WATCH_LINES_H
#define DECREE_CMD_WATCH_LINES_H

#include "client_options.h"

/* Begins a watch for each line of stdin, and waits until all have ended: the worst of their exit statuses.
 * The settings stand for each line that does not say otherwise. */
int watch_lines_run(const struct client_settings *settings);

#endif
