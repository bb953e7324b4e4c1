/* SPDX-License-Identifier: MIT */
/* client_task.h -- runs a command that talks to the cluster through one client. It finds the
 * subcommand ("part"), parses its line, connects, calls the part, and frees what the calls left.
 *
 * A command with arguments of its own keeps them in a struct whose first field is the task. Its
 * parser gets that struct as input, and its parts cast the task to it.
 */
#ifndef DECREE_CMD_CLIENT_TASK_H
#define DECREE_CMD_CLIENT_TASK_H

#include "client_connection.h"

#define CLIENT_TASK_WORDS_MAX 2u

struct client_task {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const struct client_part *part;
    char *words[CLIENT_TASK_WORDS_MAX]; /* The parser may store positional arguments here. */
    struct client *client;
    ProtobufCMessage *response; /* the response of the last call, if it has succeeded */
    bool has_run;               /* false if the settings allow no client */
    int status;                 /* the exit status */
};

struct client_part {
    const char *command, *usage; /* such as "decree role add" and "ROLE" */
    void (*run)(struct client_task *task);
    unsigned word_count; /* the most positional arguments, which the command's parser checks */
    const struct argp_option *options;
    const char *doc;
    const struct argp *child; /* a second child parser behind client_options_argp, or NULL */
    bool logs_in_itself;
};

/* Parses the command line of task->part. `parser` may be NULL. The process ends after an error or
 * --help. */
void client_task_parse(struct client_task *task, argp_parser_t parser, int argc, char **argv);

/* Connects, calls `run`, frees the response and the client, and flushes stdout. Returns the exit
 * status. */
[[nodiscard]] int client_task_run(struct client_task *task, void (*run)(struct client_task *task));

/* Parses and runs the part that the command line names, and returns the exit status. The last of
 * `parts` has a NULL command. */
[[nodiscard]] int client_task_run_part(struct client_task *task, const char *command,
                                       const struct client_part *parts, argp_parser_t parser,
                                       const char *help, int argc, char **argv);

/* Makes a call. The task keeps the response until its next call. */
enum grpc_status client_task_try(struct client_task *task, const ProtobufCMessage *request);

/* Returns true for GRPC_OK. Otherwise it prints the last call's error, and sets the exit status. */
bool client_task_check(struct client_task *task, enum grpc_status code);

/* Makes a call and checks it. Returns task->response, which is NULL after an error. */
const void *client_task_ask(struct client_task *task, const ProtobufCMessage *request);

#endif
