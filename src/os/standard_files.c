/* SPDX-License-Identifier: MIT */
/* standard_files.c -- see standard_files.h. */
#include "standard_files.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

void standard_files_fill(void)
{
    for (int descriptor = STDIN_FILENO; descriptor <= STDERR_FILENO; descriptor++) {
        int opened = -1;

        if (fcntl(descriptor, F_GETFD) < 0)
            opened = open("/dev/null", descriptor == STDOUT_FILENO ? O_RDONLY : O_WRONLY);
        if (opened > STDERR_FILENO) /* another thread was faster */
            (void)close(opened);
    }
}

/* Writes to a pipe or terminal. Another writer can take the room that poll() has seen, so this
 * prefers a descriptor of its own that never waits. Linux gives one to the pipe's owner. */
static ssize_t write_if_room(int descriptor, const char *text, size_t size)
{
    struct pollfd output = {.fd = descriptor, .events = POLLOUT};
    char path[32];
    ssize_t written;
    int own;

    if (poll(&output, 1, 0) != 1 || output.revents != POLLOUT)
        return 0;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    own = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (own < 0)
        return write(descriptor, text, size < PIPE_BUF ? size : PIPE_BUF);
    written = write(own, text, size);
    (void)close(own);
    return written;
}

size_t standard_files_write(int descriptor, const char *text, size_t size)
{
    struct stat status;
    size_t at = 0;

    if (fstat(descriptor, &status) != 0)
        return 0;
    while (at < size) {
        ssize_t written;

        if (S_ISREG(status.st_mode))
            written = write(descriptor, text + at, size - at);
        else if (S_ISSOCK(status.st_mode))
            written = send(descriptor, text + at, size - at, MSG_DONTWAIT);
        else
            written = write_if_room(descriptor, text + at, size - at);
        if (written <= 0)
            break;
        at += (size_t)written;
    }
    return at;
}
