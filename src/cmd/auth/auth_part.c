/* SPDX-License-Identifier: MIT */
/* auth_part.c -- runs a subcommand of `decree user`, `decree role` or `decree auth`; see
 * auth_part.h. */
#include "auth_part.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "auth_print.h"
#include "client_connection.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "output_finish.h"

/* Stores a positional argument of the command line. If there are too many, the error does not
 * quote the extra one, since it may be a password. */
static error_t auth_part_take_word(struct auth_task *task, char *word, struct argp_state *state)
{
    if (task->word_count < task->part->word_count)
        task->words[task->word_count++] = word;
    else if (task->part->child == &range_with_values_argp)
        return ARGP_ERR_UNKNOWN;
    else
        argp_error(state, "too many arguments; expected %s",
                   task->part->usage != NULL ? task->part->usage : "none");
    return 0;
}

static error_t auth_part_parse_option(int key, char *argument, struct argp_state *state)
{
    struct auth_task *task = state->input;
    bool has_range = task->part->child == &range_with_values_argp;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &task->settings;
        if (task->part->child != NULL)
            state->child_inputs[1] = has_range ? (void *)&task->range : (void *)&task->password;
        return 0;
    case AUTH_OPTION_DETAIL:
        task->detail = command_line_bool(argument, "--detail", state);
        return 0;
    case AUTH_OPTION_ADD_ROOT:
        task->adds_root = true;
        return 0;
    case ARGP_KEY_ARG:
        return auth_part_take_word(task, argument, state);
    case ARGP_KEY_END:
        if (task->word_count < task->part->word_count || (has_range && task->range.key == NULL))
            argp_error(state, "an argument is missing; expected %s", task->part->usage);
        if (task->part->child == &new_user_password_argp)
            new_password_split(&task->password, task->words[0], state);
        if (task->word_count > 0 && task->words[0][0] == '\0')
            command_line_fail(state, EXIT_FAILED, "the name is empty");
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static int auth_part_run(const struct auth_part *part, int argc, char **argv)
{
    const struct argp_child children[] = {
        {&client_options_argp, 0, NULL, 0}, {part->child, 0, NULL, 0}, {0}};
    const struct argp argp = {
        part->options, auth_part_parse_option, part->usage, part->doc, children, NULL, NULL};
    struct auth_task task = {.part = part, .range.may_lack_key = true};
    struct client_settings settings;

    assert(part->word_count <= AUTH_WORDS_MAX);
    command_line_parse(&argp, part->command, argc, argv, &task);
    settings = task.settings;
    if (part->logs_in_itself)
        settings.access.login = NULL;
    task.status = client_connect(&settings, &task.client);
    if (task.status == EXIT_OK)
        part->run(&task);
    explicit_bzero(&task.password, sizeof(task.password));
    protobuf_c_message_free_unpacked(task.response, NULL);
    client_free(task.client);
    return task.status != EXIT_OK ? task.status : output_finish();
}

int auth_parts_run(const char *command, const struct auth_part *parts, const char *help, int argc,
                   char **argv)
{
    const char *words[COMMAND_PARTS_MAX + 1] = {NULL};

    for (size_t i = 0; parts[i].command != NULL; i++) {
        assert(i < COMMAND_PARTS_MAX);
        words[i] = strrchr(parts[i].command, ' ') + 1;
    }
    return auth_part_run(&parts[command_choose_part(command, words, help, argc, argv)], argc - 1,
                         argv + 1);
}

enum grpc_status auth_task_try(struct auth_task *task, const ProtobufCMessage *request)
{
    protobuf_c_message_free_unpacked(task->response, NULL);
    task->response = NULL;
    return client_request(task->client, request, &task->response);
}

bool auth_task_check(struct auth_task *task, enum grpc_status code)
{
    if (code != GRPC_OK)
        task->status = client_failure(task->client, code);
    return code == GRPC_OK;
}

bool auth_task_ask(struct auth_task *task, const ProtobufCMessage *request)
{
    return auth_task_check(task, auth_task_try(task, request)) &&
           !auth_print_answer(task->settings.format, task->response);
}

void auth_task_reject(struct auth_task *task, const char *reason)
{
    command_error("%s: %s\n", task->part->command, reason);
    task->status = EXIT_USAGE;
}
