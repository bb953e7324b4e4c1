/* SPDX-License-Identifier: MIT */
/* client_task.c -- runs a command that has one client; see client_task.h. */
#include "client_task.h"

#include "command_line.h"
#include "command_words.h"
#include "exit_status.h"
#include "output_finish.h"

void client_task_parse(struct client_task *task, argp_parser_t parser, int argc, char **argv)
{
    const struct client_part *part = task->part;
    const struct argp_child children[] = {
        {&client_options_argp, 0, NULL, 0}, {part->child, 0, NULL, 0}, {0}};
    const struct argp argp = {part->options, parser, part->usage, part->doc, children, NULL, NULL};

    command_line_parse(&argp, part->command, argc, argv, task);
}

int client_task_run(struct client_task *task, void (*run)(struct client_task *task))
{
    struct client_settings settings = task->settings;

    if (task->part != NULL && task->part->logs_in_itself)
        settings.access.login = NULL;
    task->status = client_connect(&settings, &task->client);
    task->has_run = task->status == EXIT_OK;
    if (task->has_run)
        run(task);
    protobuf_c_message_free_unpacked(task->response, NULL);
    client_free(task->client);
    return task->status != EXIT_OK ? task->status : output_finish();
}

int client_task_run_part(struct client_task *task, const char *command,
                         const struct client_part *parts, argp_parser_t parser, const char *help,
                         int argc, char **argv)
{
    task->part = command_choose_part(command, parts, sizeof(*parts), help, argc, argv);
    client_task_parse(task, parser, argc - 1, argv + 1);
    return client_task_run(task, task->part->run);
}

enum grpc_status client_task_try(struct client_task *task, const ProtobufCMessage *request)
{
    protobuf_c_message_free_unpacked(task->response, NULL);
    task->response = NULL;
    return client_request(task->client, request, &task->response);
}

bool client_task_check(struct client_task *task, enum grpc_status code)
{
    if (code != GRPC_OK)
        task->status = client_failure(task->client, code);
    return code == GRPC_OK;
}

const void *client_task_ask(struct client_task *task, const ProtobufCMessage *request)
{
    return client_task_check(task, client_task_try(task, request)) ? task->response : NULL;
}
