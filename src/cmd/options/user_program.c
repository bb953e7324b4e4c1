/* SPDX-License-Identifier: MIT */
/* user_program.c -- starts the user's program for `decree lock` and `decree watch`. */
#include "user_program.h"

#include <fcntl.h>
#include <spawn.h>
#include <unistd.h>

#include "etcdctl_name.h"
#include "output_finish.h"

/* Starts the program. Under the name etcdctl, the program's stdin is /dev/null. Scripts rely on
 * that: in a `while read` loop, the program would otherwise consume the loop's input. */
static int user_program_spawn(char **program, char **environment,
                              const posix_spawnattr_t *attributes, pid_t *ret_pid)
{
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);

    if (error != 0)
        return error;
    if (etcdctl_is_name())
        error = posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (error == 0)
        error = posix_spawnp(ret_pid, program[0], &actions, attributes, program, environment);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

int user_program_start(char **program, char **environment, const sigset_t *mask, pid_t *ret_pid)
{
    posix_spawnattr_t attributes;
    sigset_t defaults;
    short flags = 0;
    int error = posix_spawnattr_init(&attributes);

    if (error != 0)
        return error;
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the exit status would be lost. */
    sigemptyset(&defaults);
    if (output_keeps_sigpipe()) {
        sigaddset(&defaults, SIGPIPE);
        flags |= POSIX_SPAWN_SETSIGDEF;
    }
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    if (mask != NULL) {
        posix_spawnattr_setsigmask(&attributes, mask);
        flags |= POSIX_SPAWN_SETSIGMASK;
    }
    posix_spawnattr_setflags(&attributes, flags);
    error = user_program_spawn(program, environment, &attributes, ret_pid);
    posix_spawnattr_destroy(&attributes);
    return error;
}
