/* SPDX-License-Identifier: MIT */
/* serve_arguments.h -- reads the command line of `decree serve`, and then its variables or its configuration file. */
#ifndef DECREE_CMD_SERVE_ARGUMENTS_H
#define DECREE_CMD_SERVE_ARGUMENTS_H

#include "serve_flags.h"

/* Fills `flags` from the command line. `flags` must be zero except for as_etcd and is_offline. Ends
 * the process after --help, and if the line is invalid. `command` is what the user typed, such as
 * "decree serve". */
void serve_arguments_parse(struct serve_flags *flags, const char *command, int argc, char **argv);

#endif
