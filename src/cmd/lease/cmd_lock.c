/* SPDX-License-Identifier: MIT */
/* cmd_lock.c -- decree lock NAME [COMMAND ARG...]: holds a lock while a command runs, or until
 * Ctrl-C. */
#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "lock_session.h"

/* This is the default time to live of the lease. etcdctl uses the same. */
#define TTL_SECONDS 10
#define TTL_SECONDS_FOR_ZERO 60
/* As in a shell, a program that a signal has ended gives this status plus the signal's number. */
#define SIGNALLED 128
#define NOT_STARTED 127

enum { OPTION_TTL = 0x300 };

struct lock_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *name;
    char **program; /* the command to run; may be NULL */
    int64_t seconds;
};

static const struct argp_option lock_options[] = {
    {"ttl", OPTION_TTL, "SECONDS", 0,
     "Seconds until the lock is released if this process dies (default 10)", 1},
    {0},
};

static const char lock_doc[] =
    "Waits for the lock NAME, and holds it while COMMAND runs. COMMAND finds ETCD_LOCK_KEY and ETCD_LOCK_REV in its "
    "environment. If the lock is lost or decree is killed, COMMAND and all its children receive a SIGTERM, and a "
    "SIGKILL after a third of the TTL, or 5 s at most. Without COMMAND, decree prints the key of the "
    "lock and holds it until Ctrl-C.\v"
    "Options come before COMMAND. All later words belong to it.\n"
    "\n"
    "Examples:\n"
    "  decree lock nightly ./backup.sh --full\n"
    "  decree lock --ttl 60 deploy make install\n"
    "  decree lock printer                          print the key; hold the lock\n"
    "\n"
    "If COMMAND writes to another system, let it pass on ETCD_LOCK_REV. This number grows with each holder, so that "
    "system can refuse writes of an earlier holder.\n"
    "\n"
    "Exit status: that of COMMAND; 0 ended by Ctrl-C while it held the lock; 1 ended by Ctrl-C before, or the lock "
    "was refused, lost or not released; 64 wrong command line; 69 no server answered; "
    "127 COMMAND could not be started.";

static void lock_parse_argument(struct lock_arguments *arguments, char *argument,
                                struct argp_state *state)
{
    if (state->arg_num == 1)
        arguments->program = calloc((size_t)state->argc, sizeof(*arguments->program));
    if (state->arg_num == 0)
        arguments->name = argument;
    else if (arguments->program != NULL)
        arguments->program[state->arg_num - 1] = argument;
    else
        argp_failure(state, EXIT_FAILED, 0, "out of memory");
}

static error_t lock_parse_option(int key, char *argument, struct argp_state *state)
{
    struct lock_arguments *arguments = state->input;

    switch (key) {
    case OPTION_TTL:
        arguments->seconds = command_line_go_number(argument, "--ttl, in seconds,", state);
        if (arguments->seconds <= 0)
            arguments->seconds = TTL_SECONDS_FOR_ZERO;
        return 0;
    case ARGP_KEY_ARG:
        lock_parse_argument(arguments, argument, state);
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the name of the lock is missing");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

/* Sets ETCD_LOCK_KEY and ETCD_LOCK_REV for the user's program. Returns false when out of memory. */
static bool set_environment(const struct client_claim *claim)
{
    char revision[24];

    snprintf(revision, sizeof(revision), "%" PRId64, claim->revision);
    return setenv("ETCD_LOCK_KEY", claim->key, 1) == 0 && setenv("ETCD_LOCK_REV", revision, 1) == 0;
}

static int lock_run(const struct lock_arguments *arguments, struct lock_session *session)
{
    struct lock_job_end end = {.start_error = ENOMEM};

    if (set_environment(&session->claim))
        lock_session_run(session, arguments->program, &end);
    if (end.start_error != 0)
        return command_fail(etcdctl_status(NOT_STARTED, EXIT_FAILED),
                            "decree lock: cannot run '%s': %s\n", arguments->program[0],
                            strerror(end.start_error));
    /* If the lock was lost, the program got SIGTERM. It may then exit with 0 although its work is
     * not done, so report a failure. */
    if (end.outcome == 0 && atomic_load(&session->is_lost))
        return EXIT_FAILED;
    return WIFEXITED(end.outcome) ? WEXITSTATUS(end.outcome)
                                  : etcdctl_status(SIGNALLED + WTERMSIG(end.outcome), UINT8_MAX);
}

int cmd_lock(int argc, char **argv)
{
    static const struct argp argp = {lock_options, lock_parse_option,    "NAME [COMMAND [ARG...]]",
                                     lock_doc,     client_options_alone, NULL,
                                     NULL};
    static struct lock_arguments arguments = {.seconds = TTL_SECONDS};
    static struct lock_session session;
    int status;

    command_line_parse_as(&argp, etcdctl_is_name() ? 0 : ARGP_IN_ORDER, "decree lock", argc, argv,
                          &arguments);
    status = lock_session_begin(&session, &arguments.settings, "decree lock", arguments.seconds);
    if (status != EXIT_OK)
        return status;
    status = lock_session_contend(&session, arguments.name, "");
    if (status == EXIT_OK && arguments.program != NULL)
        lock_session_end(&session, lock_run(&arguments, &session));
    if (status == EXIT_OK)
        status = lock_session_print(&session);
    if (status != EXIT_OK)
        lock_session_end(&session, etcdctl_usual_status(status));
    lock_session_rest(&session);
}
