/* SPDX-License-Identifier: MIT */
/* pid_end.c -- the signal goes through a handle that was opened before the proof, so it cannot reach a process that got
 * the same number meanwhile. */
#include "pid_end.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "pid_file.h"

#define STOP_MS 5000
#define KILL_MS 5000

/* Whether the process of the handle ends within that time. */
static bool ends_within(int handle, int timeout_ms)
{
    struct pollfd watched = {.fd = handle, .events = POLLIN};
    int result;

    do
        result = poll(&watched, 1, timeout_ms);
    while (result < 0 && errno == EINTR);
    return result > 0;
}

static enum pid_end end_by_handle(int handle)
{
    (void)syscall(SYS_pidfd_send_signal, handle, SIGTERM, NULL, 0);
    if (ends_within(handle, STOP_MS))
        return PID_END_STOPPED;
    (void)syscall(SYS_pidfd_send_signal, handle, SIGKILL, NULL, 0);
    return ends_within(handle, KILL_MS) ? PID_END_KILLED : PID_END_STUCK;
}

enum pid_end pid_end_process(const char *path, pid_t *ret_pid)
{
    enum pid_end end = PID_END_GONE;
    struct pid_claim claim;
    int handle = -1;

    if (!pid_file_read(path, &claim))
        return PID_END_NO_FILE;
    *ret_pid = claim.pid;
    switch (pid_file_judge(path, &claim, &handle)) {
    case PID_OURS:
        end = end_by_handle(handle);
        close(handle);
        break;
    case PID_GONE:
        break;
    case PID_DOUBTFUL:
        return PID_END_DOUBTFUL;
    }
    if (end != PID_END_STUCK)
        (void)unlink(path);
    return end;
}
