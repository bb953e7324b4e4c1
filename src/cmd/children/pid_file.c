/* SPDX-License-Identifier: MIT */
/* pid_file.c -- writes and judges pid files; see pid_file.h. */
#include "pid_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STAT_BYTES 1024u
#define START_FIELD 22

static ssize_t pid_file_read_text(const char *path, char *text, size_t text_bytes)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size;

    if (descriptor < 0)
        return -1;
    size = read(descriptor, text, text_bytes - 1);
    close(descriptor);
    text[size < 0 ? 0 : size] = '\0';
    return size;
}

/* Returns the time at which the process started, or 0 if it does not exist. Field 2 of
 * /proc/PID/stat is the name, which may contain anything. So the fields are counted from its
 * closing parenthesis. */
static uint64_t start_of(pid_t pid)
{
    char path[64], text[STAT_BYTES];
    char *at;

    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (pid_file_read_text(path, text, sizeof(text)) <= 0 || (at = strrchr(text, ')')) == NULL)
        return 0;
    for (int field = 2; field < START_FIELD && at != NULL; field++)
        at = strchr(at + 1, ' ');
    return at == NULL ? 0 : strtoull(at + 1, NULL, 10);
}

/* ---- one's own ---- */

/* Returns true if `path` still names the file that is open. */
static bool is_current(int descriptor, const char *path)
{
    struct stat opened, named;

    return fstat(descriptor, &opened) == 0 && stat(path, &named) == 0 &&
           opened.st_ino == named.st_ino && opened.st_dev == named.st_dev;
}

int pid_file_take(struct pid_file *file, const char *path)
{
    for (;;) {
        int error, descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

        if (descriptor < 0)
            return -errno;
        error = flock(descriptor, LOCK_EX | LOCK_NB) == 0 ? 0 : -errno;
        if (error == 0 && is_current(descriptor, path)) {
            *file = (struct pid_file){.descriptor = descriptor, .path = path};
            return 0;
        }
        close(descriptor);
        if (error != 0)
            return error;
    }
}

int pid_file_write(struct pid_file *file, uint16_t port)
{
    char text[64];
    int size = snprintf(text, sizeof(text), "%d %llu %u\n", (int)getpid(),
                        (unsigned long long)start_of(getpid()), (unsigned)port);

    assert(size > 0);
    if (ftruncate(file->descriptor, 0) != 0 || lseek(file->descriptor, 0, SEEK_SET) != 0 ||
        write(file->descriptor, text, (size_t)size) != size)
        return -errno;
    return 0;
}

void pid_file_drop(struct pid_file *file)
{
    assert(file->path != NULL);
    unlink(file->path);
    close(file->descriptor);
}

/* ---- others' ---- */

static bool next_number(char **at, unsigned long long most, unsigned long long *ret_number)
{
    char *end;

    if (**at < '0' || **at > '9')
        return false;
    errno = 0;
    *ret_number = strtoull(*at, &end, 10);
    *at = *end == ' ' ? end + 1 : end;
    return errno == 0 && *ret_number <= most;
}

bool pid_file_read(const char *path, struct pid_claim *ret_claim)
{
    char text[64];
    char *at = text;
    unsigned long long pid, start, port;

    if (pid_file_read_text(path, text, sizeof(text)) <= 0 || !next_number(&at, INT32_MAX, &pid) ||
        !next_number(&at, UINT64_MAX, &start) || !next_number(&at, UINT16_MAX, &port) ||
        *at != '\n' || pid == 0)
        return false;
    *ret_claim = (struct pid_claim){(pid_t)pid, start, (uint16_t)port};
    return true;
}

enum hold { HOLD_FREE = 1, HOLD_HELD, HOLD_UNKNOWN };

/* Finds out whether some process holds the file's lock. The result is HOLD_UNKNOWN for another
 * user's file. */
static enum hold hold_of(const char *path)
{
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    enum hold hold = HOLD_UNKNOWN;
    struct stat status;

    if (descriptor < 0)
        return HOLD_UNKNOWN;
    if (fstat(descriptor, &status) == 0 && status.st_uid == geteuid()) {
        if (flock(descriptor, LOCK_SH | LOCK_NB) == 0)
            hold = HOLD_FREE;
        else if (errno == EWOULDBLOCK)
            hold = HOLD_HELD;
    }
    close(descriptor);
    return hold;
}

/* Returns the file name of the process's program, with the slash before it, or NULL if it is
 * unknown. */
static const char *program_name(pid_t pid, char program[static PATH_MAX])
{
    static const char deleted[] = " (deleted)";
    char path[64];
    ssize_t size;

    snprintf(path, sizeof(path), "/proc/%d/exe", (int)pid);
    size = readlink(path, program, PATH_MAX - 1);
    if (size <= 0)
        return NULL;
    program[size] = '\0';
    if ((size_t)size > strlen(deleted) && strcmp(program + size - strlen(deleted), deleted) == 0)
        program[(size_t)size - strlen(deleted)] = '\0';
    return strrchr(program, '/');
}

/* Returns true if the process runs a program that is named "decree", or has the same name as this
 * program, which may have been renamed. */
static bool runs_decree(pid_t pid)
{
    char theirs[PATH_MAX], ours[PATH_MAX];
    const char *name = program_name(pid, theirs), *own = program_name(getpid(), ours);

    return name != NULL &&
           (strcmp(name, "/decree") == 0 || (own != NULL && strcmp(name, own) == 0));
}

enum pid_verdict pid_file_judge(const char *path, const struct pid_claim *claim,
                                int *ret_descriptor)
{
    /* Open the pidfd before the checks. If they pass, they then hold for the process that the pidfd
     * refers to, even if the pid is reused. */
    int descriptor = (int)syscall(SYS_pidfd_open, claim->pid, 0);
    enum hold hold = hold_of(path);
    enum pid_verdict verdict = PID_DOUBTFUL;

    assert(claim->pid > 0);
    if (hold == HOLD_FREE)
        verdict = PID_GONE;
    else if (hold == HOLD_HELD && descriptor >= 0 && start_of(claim->pid) == claim->start &&
             runs_decree(claim->pid))
        verdict = PID_OURS;
    if (verdict == PID_OURS)
        *ret_descriptor = descriptor;
    else if (descriptor >= 0)
        close(descriptor);
    return verdict;
}

/* ---- ending its writer ---- */

/* Signals are sent through a pidfd that was opened before the process was checked. So they cannot
 * reach another process that has got the same pid meanwhile. */

#define STOP_MS 5000
#define KILL_MS 5000

/* Returns true if the process of this pidfd ends within the timeout. */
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
