/* SPDX-License-Identifier: MIT */
/* auth_part.h -- the arguments and the output that the subcommands ("parts") of `decree user`,
 * `decree role` and `decree auth` share.
 */
#ifndef DECREE_CMD_AUTH_PART_H
#define DECREE_CMD_AUTH_PART_H

#include "client_task.h"
#include "new_password.h"
#include "range_arguments.h"

#define AUTH_OPTION_DETAIL 0x300
#define AUTH_OPTION_ADD_ROOT 0x301
#define AUTH_EXIT_HELP \
    "Exit status: 0 success; 1 the server refused the request; 64 wrong command\nline; 69 no server answered.\n"

struct auth_arguments {
    struct client_task task; /* This field must be first; see client_task.h. */
    size_t word_count;
    struct range_arguments range;
    struct new_password password;
    bool detail, adds_root;
};

/*
 * Runs the part that the command line names, and returns the exit status. A part's child is NULL,
 * range_with_values_argp, or a parser of new_password.h. Its word_count does not count a range.
 */
[[nodiscard]] int auth_parts_run(const char *command, const struct client_part *parts,
                                 const char *help, int argc, char **argv);

/* Makes a call, and prints its error or its response. Returns true if the caller must print the
 * response itself, which is the case for the output format "simple". */
bool auth_task_ask(struct client_task *task, const ProtobufCMessage *request);

/* Prints a mistake in the command line, and sets the exit status. */
void auth_task_reject(struct client_task *task, const char *reason);

#endif
