/* SPDX-License-Identifier: MIT */
/* lock_job.c -- the guard of a job under a lock; see lock_job.h. */
#include "lock_job.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <uv.h>

#include "user_program.h"

#define GUARD_NAME "guard"
#define GUARD_ROUND_PROCESSES_MAX 4096u
#define GUARD_ANCESTORS_MAX 1024u
#define GUARD_KILL_ROUND_MS 50u

struct guard {
    int socket, signals;
    pid_t program; /* 0 after its end */
    uint64_t until_ms;
    bool has_children, was_signalled;
    struct lock_job_end end;
};

uint64_t lock_job_now_ms(void)
{
    return uv_hrtime() / 1000000u;
}

/* ---- the job's processes ---- */

/* Returns the parent of a process, or 0. Its stat begins with "PID (NAME) STATE PARENT". */
static pid_t process_parent(pid_t pid)
{
    char path[32], text[256] = "";
    const char *name_end;
    ssize_t size;
    int file;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return 0;
    size = read(file, text, sizeof(text) - 1);
    (void)close(file);
    name_end = size > 0 ? strrchr(text, ')') : NULL;
    if (name_end == NULL || strlen(name_end) <= strlen(") S "))
        return 0;
    return (pid_t)strtol(name_end + strlen(") S "), NULL, 10);
}

static bool process_is_of_job(pid_t pid)
{
    for (unsigned i = 0; i < GUARD_ANCESTORS_MAX && pid > 1; i++) {
        pid = process_parent(pid);
        if (pid == getpid())
            return true;
    }
    return false;
}

/* Returns NULL if /proc is missing, or has the numbers of another namespace. */
static DIR *processes_open(void)
{
    char self[16] = "";

    if (readlink("/proc/self", self, sizeof(self) - 1) <= 0 || strtol(self, NULL, 10) != getpid())
        return NULL;
    return opendir("/proc");
}

/* Signals the program first, so that a script does not go on to its next line. The list is made
 * before that, so it lacks what the job starts in order to clean up. */
static void guard_signal_job(const struct guard *guard, int number)
{
    pid_t job[GUARD_ROUND_PROCESSES_MAX] = {guard->program};
    size_t count = guard->program != 0;
    DIR *processes = processes_open();
    const struct dirent *entry;

    while (processes != NULL && count < GUARD_ROUND_PROCESSES_MAX &&
           (entry = readdir(processes)) != NULL) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid != guard->program && process_is_of_job(pid))
            job[count++] = pid;
    }
    if (processes != NULL)
        (void)closedir(processes);
    for (size_t i = 0; i < count; i++)
        (void)kill(job[i], number);
}

/* ---- the guard ---- */

static void guard_reap(struct guard *guard)
{
    int outcome;
    pid_t pid;

    while ((pid = waitpid(-1, &outcome, WNOHANG)) > 0) {
        if (pid == guard->program) {
            guard->end.outcome = outcome;
            guard->program = 0;
        }
    }
    guard->has_children = pid == 0;
}

/* A terminal's signals have reached the program already, so they are not passed on. */
static void guard_take_signals(struct guard *guard)
{
    struct signalfd_siginfo info;

    while (read(guard->signals, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_signo == SIGCHLD)
            continue;
        guard->was_signalled = true;
        if (guard->program != 0 && info.ssi_code != SI_KERNEL)
            (void)kill(guard->program, (int)info.ssi_signo);
    }
    guard_reap(guard);
}

/* Waits for a signal, for a word from `socket` unless that is -1, or for the given time. */
static void guard_wait(struct guard *guard, int socket, uint64_t until_ms)
{
    struct pollfd events[] = {{guard->signals, POLLIN, 0}, {socket, POLLIN, 0}};
    uint64_t now_ms = lock_job_now_ms();

    (void)poll(events, 2, until_ms > now_ms ? (int)MIN(until_ms - now_ms, INT32_MAX) : 0);
    guard_take_signals(guard);
}

static bool guard_has_lease(struct guard *guard)
{
    ssize_t size;

    do
        size = recv(guard->socket, &guard->until_ms, sizeof(guard->until_ms), MSG_DONTWAIT);
    while (size > 0);
    return size < 0 && errno == EAGAIN && lock_job_now_ms() < guard->until_ms;
}

static void guard_end_job(struct guard *guard, uint64_t grace_ms)
{
    uint64_t until_ms = lock_job_now_ms() + grace_ms;

    guard_signal_job(guard, SIGTERM);
    while (guard->has_children && lock_job_now_ms() < until_ms)
        guard_wait(guard, -1, until_ms);
    while (guard->has_children) {
        guard_signal_job(guard, SIGKILL);
        guard_wait(guard, -1, lock_job_now_ms() + GUARD_KILL_ROUND_MS);
    }
}

/* Blocks all signals, so only SIGKILL ends the guard. Returns 0 or an errno. */
static int guard_begin(struct guard *guard, const struct lock_job_plan *plan)
{
    sigset_t all, taken = *plan->passed;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    sigaddset(&taken, SIGCHLD);
    guard->signals = signalfd(-1, &taken, SFD_NONBLOCK | SFD_CLOEXEC);
    if (guard->signals < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        return errno;
    return 0;
}

/* Whoever kills decree by its name must not kill the guard with it. */
static void guard_rename(void)
{
    (void)prctl(PR_SET_NAME, GUARD_NAME);
    (void)snprintf(program_invocation_short_name, strlen(program_invocation_short_name) + 1,
                   GUARD_NAME);
}

static _Noreturn void guard_run(int socket, const struct lock_job_plan *plan)
{
    struct guard guard = {.socket = socket, .until_ms = plan->until_ms, .has_children = true};

    guard.end.start_error = guard_begin(&guard, plan);
    if (guard.end.start_error == 0)
        guard.end.start_error = user_program_start(plan->program, environ, plan->mask,
                                                   &guard.program);
    if (guard.end.start_error == 0) {
        guard_rename();
        while (guard.program != 0 && guard_has_lease(&guard))
            guard_wait(&guard, socket, guard.until_ms);
        guard.end.was_cut = guard.program != 0;
        if (guard.end.was_cut || guard.was_signalled || WIFSIGNALED(guard.end.outcome))
            guard_end_job(&guard, plan->grace_ms);
    }
    (void)send(socket, &guard.end, sizeof(guard.end), MSG_NOSIGNAL);
    _exit(0);
}

/* ---- decree's side ---- */

int lock_job_start(struct lock_job *job, const struct lock_job_plan *plan)
{
    int ends[2], error;
    pid_t pid;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return errno;
    pid = fork();
    error = pid < 0 ? errno : 0;
    if (pid == 0) {
        (void)close(ends[0]);
        guard_run(ends[1], plan);
    }
    (void)close(ends[1]);
    if (error != 0)
        (void)close(ends[0]);
    else
        *job = (struct lock_job){.guard = pid, .socket = ends[0]};
    return error;
}

void lock_job_set_end(const struct lock_job *job, uint64_t until_ms)
{
    (void)send(job->socket, &until_ms, sizeof(until_ms), MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* If the guard has left words unread, ECONNRESET comes before its report. */
bool lock_job_wait(const struct lock_job *job, struct lock_job_end *ret_end)
{
    ssize_t size;

    do
        size = recv(job->socket, ret_end, sizeof(*ret_end), 0);
    while (size < 0 && (errno == EINTR || errno == ECONNRESET));
    return size == sizeof(*ret_end);
}
