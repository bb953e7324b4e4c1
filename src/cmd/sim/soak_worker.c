/* SPDX-License-Identifier: MIT */
/* soak_worker.c -- the worker process of `decree sim --forever`, and the functions with which its
 * parent controls it; see soak_worker.h. */
#include "soak_worker.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim_etcd.h"
#include "sim_proto_wire.h"

#define ERRORS_BYTES 4096u

/* A worker and its parent are the same program, so these structs can be sent as they are. */
struct worker_request {
    uint64_t seed, kind;
};

struct worker_answer {
    char checker[FINDING_NAME_BYTES]; /* empty: the run has passed */
    char because[VERDICT_TEXT_MAX];
};

void soak_limit_cpu(uint64_t ns)
{
    uint64_t us = (ns + SIM_MICROSECOND - 1) / SIM_MICROSECOND;
    struct timeval limit = {.tv_sec = (time_t)(us / 1000000),
                            .tv_usec = (suseconds_t)(us % 1000000)};
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGPROF);
    (void)sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)setitimer(ITIMER_PROF, &(struct itimerval){limit, limit}, NULL);
}

/* --- in the worker --- */

static void worker_run(const struct soak_plan *plan, const struct worker_request *request,
                       struct worker_answer *answer)
{
    struct sim_choice choice = soak_plan_choice(plan, request->seed, (unsigned)request->kind);
    struct sim_options options;
    struct sim_trace trace;
    struct sim_result result;
    const char *refusal = sim_choice_options(&choice, &options);

    assert(refusal == NULL);
    options.wire_ops = &sim_proto_wire;
    sim_trace_init(&trace, stdout, SIM_TRACE_NOTHING, (unsigned)options.nodes);
    soak_limit_cpu(plan->cpu_limit_ns);
    if (options.etcd)
        sim_etcd_run(&options, &trace, &result);
    else
        sim_run(&options, sim_choice_scenario(&choice), &trace, &result);
    soak_limit_cpu(0);
    if (!result.verdict.failed)
        return;
    (void)snprintf(answer->checker, sizeof(answer->checker), "%s", result.verdict.checker);
    (void)snprintf(answer->because, sizeof(answer->because), "%s", result.verdict.text);
}

static _Noreturn void worker_serve(const struct soak_plan *plan, pid_t parent, int channel,
                                   int errors)
{
    struct worker_request request;

    /* The parent may have ended before prctl() took effect, so check that too. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent ||
        dup2(errors, STDERR_FILENO) < 0)
        _exit(EXIT_FAILURE);
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* core files would fill the disk */
    (void)signal(SIGPROF, SIG_DFL);
    while (recv(channel, &request, sizeof(request), 0) == (ssize_t)sizeof(request)) {
        struct worker_answer answer = {.checker = ""};

        worker_run(plan, &request, &answer);
        (void)send(channel, &answer, sizeof(answer), MSG_NOSIGNAL);
    }
    _exit(EXIT_SUCCESS);
}

/* --- in the parent --- */

static int worker_fork(struct soak_worker *worker, const struct soak_plan *plan, int errors)
{
    pid_t parent = getpid(), pid;
    int ends[2], error;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return -errno;
    (void)fflush(stdout);
    pid = fork();
    error = errno;
    if (pid == 0) {
        (void)close(ends[0]);
        worker_serve(plan, parent, ends[1], errors);
    }
    (void)close(ends[1]);
    if (pid < 0) {
        (void)close(ends[0]);
        return -error;
    }
    worker->pid = pid;
    worker->socket = ends[0];
    worker->errors = errors;
    return 0;
}

static int worker_start(struct soak_worker *worker, const struct soak_plan *plan)
{
    int errors = memfd_create("stderr", MFD_CLOEXEC), error;

    if (errors < 0)
        return -errno;
    error = worker_fork(worker, plan, errors);
    if (error != 0)
        (void)close(errors);
    return error;
}

int soak_worker_ask(struct soak_worker *worker, const struct soak_plan *plan)
{
    struct worker_request request = {.seed = worker->seed, .kind = worker->kind};
    int error = worker->pid == 0 ? worker_start(worker, plan) : 0;

    assert(worker->kind != 0);
    if (error != 0)
        return error;
    /* EPIPE and ECONNRESET mean that the worker has died, which is no error here. Its socket is
     * then readable, and soak_worker_take() reports the death. */
    if (send(worker->socket, &request, sizeof(request), MSG_NOSIGNAL) < 0 && errno != EPIPE &&
        errno != ECONNRESET)
        return -errno;
    return 0;
}

/* Waits for the end of the process, closes its descriptors, and returns its wait status. */
static int worker_reap(struct soak_worker *worker)
{
    int status = 0;

    assert(worker->pid > 0);
    while (waitpid(worker->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    (void)close(worker->socket);
    (void)close(worker->errors);
    worker->pid = 0;
    return status;
}

/* Returns the text without the program's name at its start. The C library writes "PROGRAM:
 * FILE:LINE: FUNCTION: Assertion ...". */
static const char *worker_skip_name(const char *errors)
{
    size_t size = strlen(program_invocation_short_name);

    if (strncmp(errors, program_invocation_short_name, size) == 0 &&
        strncmp(errors + size, ": ", 2) == 0)
        return errors + size + 2;
    return errors;
}

/* Fills the answer from the exit status and the stderr of a worker that has ended. Returns true if
 * it was killed from outside. */
static bool worker_explain_end(struct soak_worker *worker, const struct soak_plan *plan,
                               struct worker_answer *answer)
{
    char errors[ERRORS_BYTES] = "", *because = answer->because;
    const char *checker = FINDING_CRASH;
    int status;

    (void)!pread(worker->errors, errors, sizeof(errors) - 1, 0);
    status = worker_reap(worker);
    if (!WIFSIGNALED(status)) {
        (void)snprintf(because, VERDICT_TEXT_MAX, "the process exited with status %d. %.300s",
                       WEXITSTATUS(status), errors);
    } else if (WTERMSIG(status) == SIGPROF) {
        checker = FINDING_HANG;
        (void)snprintf(because, VERDICT_TEXT_MAX, "the run did not end within %g s of CPU time",
                       (double)plan->cpu_limit_ns / 1e9);
    } else if (WTERMSIG(status) == SIGABRT && strstr(errors, "Assertion") != NULL) {
        checker = FINDING_ASSERTION;
        (void)snprintf(because, VERDICT_TEXT_MAX, "%.390s", worker_skip_name(errors));
    } else {
        (void)snprintf(because, VERDICT_TEXT_MAX, "the process got signal %d (%.40s). %.300s",
                       WTERMSIG(status), strsignal(WTERMSIG(status)), errors);
    }
    (void)snprintf(answer->checker, sizeof(answer->checker), "%s", checker);
    return WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
}

enum soak_outcome soak_worker_take(struct soak_worker *worker, const struct soak_plan *plan,
                                   struct finding *ret_finding)
{
    struct worker_answer answer;
    struct sim_choice choice;
    bool is_killed = false;
    ssize_t got;

    assert(worker->pid > 0 && worker->kind != 0);
    do
        got = recv(worker->socket, &answer, sizeof(answer), 0);
    while (got < 0 && errno == EINTR);
    if (got != (ssize_t)sizeof(answer))
        is_killed = worker_explain_end(worker, plan, &answer);
    worker->was_killed = is_killed && !worker->was_killed;
    if (worker->was_killed)
        return SOAK_RUN_KILLED;
    if (answer.checker[0] == '\0')
        return SOAK_RUN_PASSED;
    choice = soak_plan_choice(plan, worker->seed, worker->kind);
    finding_init(ret_finding, &choice, answer.checker, answer.because);
    return SOAK_RUN_FAILED;
}

void soak_worker_stop(struct soak_worker *worker)
{
    if (worker->pid == 0)
        return;
    (void)kill(worker->pid, SIGKILL);
    (void)worker_reap(worker);
}
