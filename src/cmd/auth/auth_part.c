/* SPDX-License-Identifier: MIT */
/* auth_part.c -- parses the subcommands of `decree user`, `decree role` and `decree auth`; see
 * auth_part.h. */
#include "auth_part.h"

#include <assert.h>
#include <string.h>

#include "auth_print.h"
#include "command_line.h"
#include "commands.h"

/* Stores a positional argument of the command line. If there are too many, the error does not
 * quote the extra one, since it may be a password. */
static error_t auth_part_take_word(struct auth_arguments *arguments, char *word,
                                   struct argp_state *state)
{
    struct client_task *task = &arguments->task;

    assert(task->part->word_count <= CLIENT_TASK_WORDS_MAX);
    if (arguments->word_count < task->part->word_count)
        task->words[arguments->word_count++] = word;
    else if (task->part->child == &range_with_values_argp)
        return ARGP_ERR_UNKNOWN;
    else
        argp_error(state, "too many arguments; expected %s",
                   task->part->usage != NULL ? task->part->usage : "none");
    return 0;
}

static error_t auth_part_parse_option(int key, char *argument, struct argp_state *state)
{
    struct auth_arguments *arguments = state->input;
    struct client_task *task = &arguments->task;
    bool has_range = task->part->child == &range_with_values_argp;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &task->settings;
        if (task->part->child != NULL)
            state->child_inputs[1] = has_range ? (void *)&arguments->range
                                               : (void *)&arguments->password;
        return 0;
    case AUTH_OPTION_DETAIL:
        arguments->detail = command_line_bool(argument, "--detail", state);
        return 0;
    case AUTH_OPTION_ADD_ROOT:
        arguments->adds_root = true;
        return 0;
    case ARGP_KEY_ARG:
        return auth_part_take_word(arguments, argument, state);
    case ARGP_KEY_END:
        if (arguments->word_count < task->part->word_count ||
            (has_range && arguments->range.key == NULL))
            argp_error(state, "an argument is missing; expected %s", task->part->usage);
        if (task->part->child == &new_user_password_argp)
            new_password_split(&arguments->password, task->words[0], state);
        if (arguments->word_count > 0 && task->words[0][0] == '\0')
            command_line_fail(state, EXIT_FAILED, "the name is empty");
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

int auth_parts_run(const char *command, const struct client_part *parts, const char *help, int argc,
                   char **argv)
{
    struct auth_arguments arguments = {.range.may_lack_key = true};
    int status = client_task_run_part(&arguments.task, command, parts, auth_part_parse_option, help,
                                      argc, argv);

    explicit_bzero(&arguments.password, sizeof(arguments.password));
    return status;
}

bool auth_task_ask(struct client_task *task, const ProtobufCMessage *request)
{
    return client_task_ask(task, request) != NULL &&
           !auth_print_answer(task->settings.format, task->response);
}

void auth_task_reject(struct client_task *task, const char *reason)
{
    command_error("%s: %s\n", task->part->command, reason);
    task->status = EXIT_USAGE;
}
