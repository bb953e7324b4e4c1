/* SPDX-License-Identifier: MIT */
/* soak.c -- the main loop of `decree sim --forever`.
 *
 * The workers get the seeds in order, and one worker makes all runs of a seed. At the end the
 * workers finish their seeds, so the covered seeds are one range without holes.
 */
#include "soak.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "commands.h"
#include "finding_folder.h"
#include "soak_report.h"
#include "soak_worker.h"
#include "thread_util.h"

#define SOAK_POLL_MS 250
/* After a signal, the current runs get this long to finish. */
#define SOAK_GRACE_NS (2 * SIM_SECOND)

struct soak {
    const struct soak_plan *plan;
    struct soak_report report;
    struct soak_worker workers[SOAK_JOBS_MAX];
    uint64_t next_seed, begun_ns;
    /* Unfinished runs are given up at this time, which counts from begun_ns. */
    uint64_t abandon_at_ns;
    enum soak_end end; /* why no more seeds are started; 0 until then */
    int signals;
};

/* Blocks the signals that end a soak, and returns a descriptor that reports them. The workers
 * inherit the signal mask. So a Ctrl-C, which reaches the whole process group, does not kill
 * them and is not taken for a crash. A signal that is ignored, as under nohup, stays ignored. */
static int soak_open_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    sigset_t signals;

    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct sigaction action;

        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&signals, numbers[i]);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* if SIGCHLD were ignored, exit statuses would be lost */
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

static void soak_fail(struct soak *soak, const char *what, int error)
{
    soak_report_clear(&soak->report);
    (void)fprintf(stderr, "decree sim: cannot %s: %s; try fewer --jobs\n", what, strerror(error));
    soak->end = SOAK_END_ERROR;
    soak->abandon_at_ns = 0;
}

/* Gives the worker its next run: the same seed with the next kind of simulation, or else the next
 * seed. Returns false if there is none. */
static bool soak_advance(struct soak *soak, struct soak_worker *worker)
{
    if (worker->kind != 0)
        worker->kind = soak_plan_next_kind(soak->plan, worker->seed, worker->kind);
    if (worker->kind == 0 && soak->end == 0) {
        worker->seed = soak->next_seed++;
        worker->kind = soak_plan_next_kind(soak->plan, worker->seed, 0);
        assert(worker->kind != 0);
        if (worker->seed == soak->plan->last)
            soak->end = SOAK_END_SEEDS;
    }
    return worker->kind != 0;
}

static bool soak_is_possible(const struct soak *soak, const struct soak_worker *worker)
{
    struct sim_choice choice = soak_plan_choice(soak->plan, worker->seed, worker->kind);
    struct sim_options options;

    return sim_choice_options(&choice, &options) == NULL;
}

static void soak_ask(struct soak *soak, struct soak_worker *worker)
{
    int error = soak->end == SOAK_END_ERROR ? 0 : soak_worker_ask(worker, soak->plan);

    if (error != 0)
        soak_fail(soak, "start a worker", -error);
}

static void soak_employ(struct soak *soak, struct soak_worker *worker)
{
    while (soak_advance(soak, worker) && !soak_is_possible(soak, worker))
        soak->report.skipped[worker->kind]++;
    if (worker->kind != 0)
        soak_ask(soak, worker);
}

static void soak_take_result(struct soak *soak, struct soak_worker *worker)
{
    struct finding finding;
    char path[PATH_MAX];
    enum soak_outcome outcome = soak_worker_take(worker, soak->plan, &finding);

    if (outcome == SOAK_RUN_KILLED) {
        soak_ask(soak, worker);
        return;
    }
    if (outcome == SOAK_RUN_FAILED)
        soak_report_finding(&soak->report, &finding, path,
                            finding_folder_keep(soak->plan->folder, &finding, path));
    soak->report.runs[worker->kind]++;
    soak_employ(soak, worker);
}

static void soak_take_signal(struct soak *soak)
{
    struct signalfd_siginfo info;

    (void)!read(soak->signals, &info, sizeof(info));
    if (soak->abandon_at_ns != UINT64_MAX)
        return;
    soak->end = SOAK_END_SIGNAL;
    soak->abandon_at_ns = soak->report.passed_ns + SOAK_GRACE_NS;
}

static void soak_note_time(struct soak *soak)
{
    uint64_t duration_ns = soak->plan->duration_ns;

    soak->report.passed_ns = thread_now_ns() - soak->begun_ns;
    if (soak->end == 0 && duration_ns != 0 && soak->report.passed_ns >= duration_ns)
        soak->end = SOAK_END_TIME;
}

/* Waits for results and signals, and handles them. */
static void soak_turn(struct soak *soak)
{
    struct pollfd polls[SOAK_JOBS_MAX + 1];
    unsigned jobs = soak->plan->jobs;

    for (unsigned i = 0; i < jobs; i++)
        polls[i] = (struct pollfd){.fd = soak->workers[i].kind != 0 ? soak->workers[i].socket : -1,
                                   .events = POLLIN};
    polls[jobs] = (struct pollfd){.fd = soak->signals, .events = POLLIN};
    if (poll(polls, jobs + 1, SOAK_POLL_MS) < 0 && errno != EINTR)
        soak_fail(soak, "wait for the workers", errno);
    soak_note_time(soak);
    if (polls[jobs].revents != 0)
        soak_take_signal(soak);
    for (unsigned i = 0; i < jobs; i++)
        if (polls[i].revents != 0)
            soak_take_result(soak, &soak->workers[i]);
}

/* Returns the lowest seed that is not finished. */
static uint64_t soak_covered_end(const struct soak *soak)
{
    uint64_t end = soak->next_seed;

    for (unsigned i = 0; i < soak->plan->jobs; i++)
        if (soak->workers[i].kind != 0 && soak->workers[i].seed < end)
            end = soak->workers[i].seed;
    return end;
}

static void soak_loop(struct soak *soak)
{
    struct soak_report *report = &soak->report;

    for (unsigned i = 0; i < soak->plan->jobs; i++)
        soak_employ(soak, &soak->workers[i]);
    while ((report->covered_end = soak_covered_end(soak)) < soak->next_seed &&
           report->passed_ns < soak->abandon_at_ns) {
        soak_report_progress(report);
        soak_turn(soak);
    }
    for (unsigned i = 0; i < soak->plan->jobs; i++)
        soak_worker_stop(&soak->workers[i]);
}

int soak_run(const struct soak_plan *plan, bool json)
{
    struct soak soak = {.plan = plan, .next_seed = plan->first, .abandon_at_ns = UINT64_MAX};
    const char *problem = finding_folder_check(plan->folder);

    assert(plan->jobs >= 1 && plan->jobs <= SOAK_JOBS_MAX);
    if (problem != NULL) {
        (void)fprintf(stderr,
                      "decree sim: cannot keep findings in %s: %s; give another folder with "
                      "--findings\n",
                      plan->folder, problem);
        return EX_CANTCREAT;
    }
    soak.signals = soak_open_signals();
    if (soak.signals < 0) {
        (void)fprintf(stderr, "decree sim: cannot wait for signals: %s\n", strerror(errno));
        return EX_OSERR;
    }
    soak.begun_ns = thread_now_ns();
    soak_report_begin(&soak.report, plan, json);
    soak_loop(&soak);
    soak_report_end(&soak.report, soak.end);
    (void)close(soak.signals);
    if (soak.report.findings > 0)
        return EXIT_FAILED;
    return soak.end == SOAK_END_ERROR ? EX_OSERR : EXIT_OK;
}
