/* SPDX-License-Identifier: MIT */
/* watch_program.c -- see watch_program.h. */
#include "watch_program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "commands.h"
#include "go_quote.h"
#include "user_program.h"

#define VARIABLES 4u

const char *watch_event_type(const Mvccpb__Event *event)
{
    return event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE ? "DELETE" : "PUT";
}

/* Returns "NAME=" and the bytes in quotes, or NULL when out of memory. */
static char *make_variable(const char *name, const void *data, size_t size)
{
    char *quoted = go_quote(data, size), *text = NULL;

    if (quoted != NULL && asprintf(&text, "%s=%s", name, quoted) < 0)
        text = NULL;
    free(quoted);
    return text;
}

static bool set_variables(const Mvccpb__Event *event, int64_t revision, char *variables[VARIABLES])
{
    const char *type = watch_event_type(event);

    if (asprintf(&variables[0], "ETCD_WATCH_REVISION=%" PRId64, revision) < 0)
        variables[0] = NULL;
    variables[1] = make_variable("ETCD_WATCH_EVENT_TYPE", type, strlen(type));
    variables[2] = make_variable("ETCD_WATCH_KEY", event->kv->key.data, event->kv->key.len);
    variables[3] = make_variable("ETCD_WATCH_VALUE", event->kv->value.data, event->kv->value.len);
    for (size_t i = 0; i < VARIABLES; i++)
        if (variables[i] == NULL)
            return false;
    return true;
}

static bool is_watch_variable(const char *variable)
{
    return strncmp(variable, "ETCD_WATCH_", strlen("ETCD_WATCH_")) == 0;
}

/* The program gets our environment, with the event's variables in the place of those of an outer watch. */
static int start_program(char **program, char *variables[VARIABLES], pid_t *ret_pid)
{
    size_t count = 0, used = 0;
    char **environment;
    int error;

    while (environ[count] != NULL)
        count++;
    environment = calloc(count + VARIABLES + 1, sizeof(*environment));
    if (environment == NULL)
        return ENOMEM;
    for (size_t i = 0; i < count; i++)
        if (!is_watch_variable(environ[i]))
            environment[used++] = environ[i];
    memcpy(environment + used, variables, VARIABLES * sizeof(*variables));
    error = user_program_start(program, environment, NULL, ret_pid);
    free(environment);
    return error;
}

static int await_program(pid_t pid, const char *program)
{
    int outcome;

    while (waitpid(pid, &outcome, 0) < 0)
        if (errno != EINTR)
            return EXIT_FAILED;
    if (WIFEXITED(outcome) && WEXITSTATUS(outcome) == 0)
        return EXIT_OK;
    if (WIFEXITED(outcome))
        fprintf(stderr, "decree watch: '%s' exited with status %d\n", program,
                WEXITSTATUS(outcome));
    else
        fprintf(stderr, "decree watch: '%s' was ended by signal %d\n", program, WTERMSIG(outcome));
    return EXIT_FAILED;
}

int watch_program_run(char **program, const Mvccpb__Event *event, int64_t revision)
{
    char *variables[VARIABLES] = {NULL};
    int error = set_variables(event, revision, variables) ? 0 : ENOMEM;
    pid_t pid;

    if (error == 0)
        error = start_program(program, variables, &pid);
    for (size_t i = 0; i < VARIABLES; i++)
        free(variables[i]);
    if (error == 0)
        return await_program(pid, program[0]);
    fprintf(stderr, "decree watch: cannot run '%s': %s\n", program[0], strerror(error));
    return EXIT_FAILED;
}
