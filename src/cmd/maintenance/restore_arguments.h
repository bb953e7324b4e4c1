/* SPDX-License-Identifier: MIT */
/* restore_arguments.h -- the command line of `decree snapshot restore`. It has options of three kinds: its own, those
 * of `decree serve`, and those of clients, which scripts pass to every command of etcdctl. */
#ifndef DECREE_CMD_RESTORE_ARGUMENTS_H
#define DECREE_CMD_RESTORE_ARGUMENTS_H

#include "client_options.h"
#include "serve_arguments.h"

struct restore_arguments {
    struct serve_flags serve; /* the options of `decree serve`, and the snapshot's path */
    struct client_settings client;
    /* This is the value of --to, a moment in a backup. It may be NULL. */
    const char *to;
    int64_t bump;
    bool marks_compacted, skips_sum;
};

/* Parses the command line. It ends the process after --help, and if the line is invalid. */
void restore_arguments_parse(struct restore_arguments *arguments, int argc, char **argv);

#endif
