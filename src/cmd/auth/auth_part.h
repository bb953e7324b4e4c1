/* SPDX-License-Identifier: MIT */
/* auth_part.h -- runs a subcommand ("part") of `decree user`, `decree role` or `decree auth`. It
 * reads the command line, connects, and calls the part's function.
 */
#ifndef DECREE_CMD_AUTH_PART_H
#define DECREE_CMD_AUTH_PART_H

#include "client.h"
#include "client_options.h"
#include "new_password.h"
#include "range_arguments.h"

#define AUTH_WORDS_MAX 2u
#define AUTH_OPTION_DETAIL 0x300
#define AUTH_OPTION_ADD_ROOT 0x301
#define AUTH_EXIT_HELP \
    "Exit status: 0 success; 1 the server refused the request; 64 wrong command\nline; 69 no server answered.\n"

struct auth_task {
    const struct auth_part *part;
    struct client_settings settings;
    char *words[AUTH_WORDS_MAX];
    size_t word_count;
    struct range_arguments range;
    struct new_password password;
    bool detail, adds_root;
    struct client *client;
    ProtobufCMessage *response; /* the response of the last call, if it has succeeded */
    int status;                 /* the exit status */
};

struct auth_part {
    const char *command, *usage, *doc;
    size_t word_count; /* the number of arguments, not counting a range */
    const struct argp_option *options;
    const struct argp *child; /* NULL, range_with_values_argp, or a parser of new_password.h */
    bool logs_in_itself;
    void (*run)(struct auth_task *task);
};

/*
 * Runs the part that the command line names, and returns the exit status. The array ends with a
 * NULL command.
 */
int auth_parts_run(const char *command, const struct auth_part *parts, const char *help, int argc,
                   char **argv);

/* Makes a call, and keeps its response in the task. */
enum grpc_status auth_task_try(struct auth_task *task, const ProtobufCMessage *request);

/* Returns true for GRPC_OK. Otherwise it prints the last call's error, and sets the exit status. */
bool auth_task_check(struct auth_task *task, enum grpc_status code);

/* Makes a call, and prints its error or its response. Returns true if the caller must print the
 * response itself, which is the case for the output format "simple". */
bool auth_task_ask(struct auth_task *task, const ProtobufCMessage *request);

/* Prints a mistake in the command line, and sets the exit status. */
void auth_task_reject(struct auth_task *task, const char *reason);

#endif
