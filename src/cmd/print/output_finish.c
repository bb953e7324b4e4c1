/* SPDX-License-Identifier: MIT */
/* output_finish.c -- flushes standard output, and handles its errors; see output_finish.h. */
#include "output_finish.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"

static bool sigpipe_is_kept;

void output_keep_sigpipe(void)
{
    if (signal(SIGPIPE, SIG_IGN) == SIG_DFL)
        sigpipe_is_kept = true;
}

bool output_keeps_sigpipe(void)
{
    return sigpipe_is_kept;
}

bool output_reader_has_left(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT};

    return poll(&output, 1, 0) == 1 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

static int end_quietly(void)
{
    if (sigpipe_is_kept) {
        signal(SIGPIPE, SIG_DFL);
        raise(SIGPIPE);
    }
    return EXIT_OK;
}

int output_finish(void)
{
    /* prevents a second error text when main.c calls this function at exit */
    static bool is_reported;
    int error;

    errno = 0;
    if (fflush(stdout) == 0 && !ferror(stdout))
        return EXIT_OK;
    error = errno;
    if (output_reader_has_left()) /* errno may be stale, if the failed write was long ago */
        return end_quietly();
    if (!is_reported)
        fprintf(stderr, "decree: cannot write the answer: %s\n",
                error != 0 ? strerror(error) : "standard output is closed");
    is_reported = true;
    return EXIT_FAILED;
}
